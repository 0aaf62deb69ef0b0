//! Building blocks of pages.

pub mod card;
pub mod chart;
pub mod choose;
pub mod curves;
pub mod editor;
pub mod faults;
pub mod field;
pub mod graph;
pub mod keys;
pub mod lanes;
pub mod legend;
pub mod marked;
pub mod method;
pub mod parallel;
pub mod phases;
pub mod save;
pub mod scatter;
pub mod seed;
pub mod table;
pub mod time_bar;
pub mod time_charts;
pub mod topology;
pub mod zoom;
