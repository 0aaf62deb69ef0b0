//! Containers for state that is touched on every call or heartbeat, or kept for every pair of
//! nodes.

mod id_map;
mod narrow_vec;
mod sorted_window;
mod vec_map;

pub(crate) use id_map::IdMap;
pub(crate) use narrow_vec::NarrowVec;
pub(crate) use sorted_window::SortedWindow;
pub(crate) use vec_map::VecMap;
