//! Consensus, and changes of the configuration at run time.

use super::words::*;

pub(super) static ROWS: &[Setting] = &[
    plain("rollout.abreast").unit(Of("nodes")),
    plain("rollout.harm").unit(Share),
    plain("rollout.loss").unit(Share),
    plain("rollout.tolerance").unit(Share),
    plain("optimizer.change").unit(Share),
    plain("optimizer.gain").unit(Share),
    plain("optimizer.step").unit(Share),
];
