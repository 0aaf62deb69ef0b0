//! Puts calls back into a row that only a coarse clock makes overlap.
//!
//! OpenTelemetry's SDK for Node.js cuts each start to a whole millisecond, and keeps the exact
//! duration. A call may so seem to begin up to 1 ms before the last one has ended. Calls that
//! would form a row if each began less than 1 ms later cannot be told from one, and are taken for it.

use super::visits::Visit;
use crate::traces::is_multiple;

/// In ns.
const MILLISECOND: u64 = 1_000_000;

/// By how many ns a span with this start may have begun later.
///
/// One start in a thousand of an exact clock is whole too. That does no harm, since the majority of
/// the requests decides on the order of their calls.
pub(super) fn uncertainty(start: u64) -> u64 {
    if is_multiple(start, MILLISECOND) { MILLISECOND } else { 0 }
}

/// Sorts the calls of a request by their offsets, after it has delayed each to the end of the one
/// before it wherever the clock allows that.
pub(super) fn line_up(calls: &mut [Visit]) {
    // Of calls with one start, only a short one can have come before another.
    calls.sort_by_key(|call| (call.is_async, call.offset, call.duration >= uncertainty(call.sent)));
    let awaited = calls.partition_point(|call| !call.is_async);

    let mut busy_until = 0;
    for together in calls[..awaited].chunk_by_mut(|call, next| call.offset == next.offset) {
        let stated = together[0].offset;
        let latest = stated.saturating_add(uncertainty(together[0].sent));
        let mut offset = if busy_until <= latest { busy_until.max(stated) } else { stated };
        let before_last: u64 = together.iter().rev().skip(1).map(|call| call.duration).sum();
        let is_row = offset.saturating_add(before_last) < latest;
        for call in together {
            call.offset = offset;
            let end = offset.saturating_add(call.duration);
            busy_until = busy_until.max(end);
            if is_row {
                offset = end;
            }
        }
    }
    calls.sort_by_key(|call| call.offset);
}
