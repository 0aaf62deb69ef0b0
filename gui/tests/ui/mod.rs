//! The app clicked through by accessibility label, and its pictures.

mod bad_input;
mod bench;
mod built_in;
mod by_keyboard;
mod compare;
mod dropped;
mod editing;
mod evolution;
mod experiments;
mod exports;
mod faults;
mod fresh;
mod history;
mod imported;
mod kept;
mod keys;
mod layout;
mod leaving;
mod metrics;
mod optimize;
mod panels;
mod parameters;
mod paths;
#[cfg(feature = "pictures")]
mod pictures;
mod policy;
mod quorum;
mod recovery;
mod replay;
mod risks;
mod scenario_form;
mod seeds;
