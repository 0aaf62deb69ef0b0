//! The form of snapshots: numbers with 8 bytes, lengths before what has one, and a number before
//! each variant.
//!
//! The format is released, so postcard, whose lengths have a variable width, cannot replace it.

use std::collections::VecDeque;
use std::sync::Arc;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Duration, Instant};

/// What can be written to bytes and read back.
pub(super) trait Wire: Sized {
    fn put(&self, out: &mut Vec<u8>);

    /// Takes the value off the beginning of `bytes`; `None` if it is not there.
    fn take(bytes: &mut &[u8]) -> Option<Self>;
}

/// Writes the fields of a type one after the other.
macro_rules! wire {
    (struct $name:ident(u64)) => {
        impl crate::store::wire::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                crate::store::wire::Wire::put(&self.0, out);
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                crate::store::wire::Wire::take(bytes).map($name)
            }
        }
    };
    (struct $name:ident { $($field:ident),* }) => {
        impl crate::store::wire::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                let $name { $($field),* } = self;
                $(crate::store::wire::Wire::put($field, out);)*
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                Some($name { $($field: crate::store::wire::Wire::take(bytes)?),* })
            }
        }
    };
    (enum $name:ident { $($number:literal => $variant:ident { $($field:ident),* },)* }) => {
        impl crate::store::wire::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $($name::$variant { $($field),* } => {
                        out.push($number);
                        $(crate::store::wire::Wire::put($field, out);)*
                    })*
                }
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                match *bytes.split_off_first()? {
                    $($number => Some($name::$variant { $($field: crate::store::wire::Wire::take(bytes)?),* }),)*
                    _ => None,
                }
            }
        }
    };
}
pub(super) use wire;

impl Wire for u64 {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend(self.to_le_bytes());
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some(u64::from_le_bytes(bytes.split_off(..8)?.try_into().ok()?))
    }
}

impl Wire for bool {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        match *bytes.split_off_first()? {
            0 => Some(false),
            1 => Some(true),
            _ => None,
        }
    }
}

impl Wire for Instant {
    fn put(&self, out: &mut Vec<u8>) {
        self.as_nanos().put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        u64::take(bytes).map(Instant::from_nanos)
    }
}

impl Wire for Duration {
    fn put(&self, out: &mut Vec<u8>) {
        self.as_nanos().put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        u64::take(bytes).map(Duration::from_nanos)
    }
}

fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    (bytes.len() as u64).put(out);
    out.extend(bytes);
}

fn take_bytes<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(u64::take(bytes)?).ok()?;
    bytes.split_off(..length)
}

impl Wire for String {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(self.as_bytes(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        String::from_utf8(take_bytes(bytes)?.to_vec()).ok()
    }
}

impl Wire for Arc<[u8]> {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(self, out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        take_bytes(bytes).map(Arc::from)
    }
}

impl<T: Wire> Wire for Arc<T> {
    fn put(&self, out: &mut Vec<u8>) {
        (**self).put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        T::take(bytes).map(Arc::new)
    }
}

impl<T: Wire> Wire for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        if let Some(value) = self {
            value.put(out);
        }
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        if bool::take(bytes)? { T::take(bytes).map(Some) } else { Some(None) }
    }
}

impl<T: Wire, E: Wire> Wire for Result<T, E> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_ok().put(out);
        match self {
            Ok(value) => value.put(out),
            Err(error) => error.put(out),
        }
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        if bool::take(bytes)? { T::take(bytes).map(Ok) } else { E::take(bytes).map(Err) }
    }
}

impl<A: Wire, B: Wire> Wire for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some((A::take(bytes)?, B::take(bytes)?))
    }
}

/// Collections are a length and their elements.
macro_rules! collections {
    ($($collection:ty, $element:ty, [$($bounds:tt)*];)*) => {$(
        impl<$($bounds)*> Wire for $collection {
            fn put(&self, out: &mut Vec<u8>) {
                (self.len() as u64).put(out);
                for element in self {
                    element.put(out);
                }
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                (0..u64::take(bytes)?).map(|_| <$element>::take(bytes)).collect()
            }
        }
    )*};
}

collections! {
    Vec<T>, T, [T: Wire];
    VecDeque<T>, T, [T: Wire];
    SortedSet<T>, T, [T: Wire + Ord];
}

impl<K: Wire + Ord, V: Wire> Wire for SortedMap<K, V> {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u64).put(out);
        for (key, value) in self {
            key.put(out);
            value.put(out);
        }
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        (0..u64::take(bytes)?).map(|_| <(K, V)>::take(bytes)).collect()
    }
}
