//! The app clicked through by accessibility label, and its pictures.

mod bad_input;
mod bench;
mod built_in;
mod by_keyboard;
mod charts;
mod controller;
mod dropped;
mod editing;
mod evolution;
mod experiments;
mod exports;
mod faults;
mod fresh;
mod imported;
mod kept;
mod keys;
mod learning;
mod leaving;
mod metrics;
mod optimize;
mod parameters;
mod paths;
#[cfg(feature = "pictures")]
mod pictures;
mod policy;
mod quorum;
mod recovery;
mod replay;
mod results;
mod risks;
mod saved;
mod scenario_form;
mod search_page;
mod seeds;
mod simulate;
