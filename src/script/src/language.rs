//! All that a script can do, and its limits.
//!
//! Rhai's standard library stays out. It can sleep, its mathematics is that of the platform, and the
//! callbacks of its arrays escape the limit of operations.

use std::sync::LazyLock;

use rhai::packages::{
    ArithmeticPackage, BasicIteratorPackage, BasicStringPackage, LogicPackage, Package,
};
use rhai::{Array, Dynamic, Engine, Map, NativeCallContext};

use crate::Replica;
use crate::invocation::Invocation;
use crate::output::{self, Unnamed};
use crate::parameter::{Declaration, GIVEN, Given, declare};
use crate::value::{Fallible, number};
use crate::window::Window;

/// Operations of one call: enough for a loop over the largest array, and over in milliseconds.
pub(crate) const OPERATIONS_MAX: u64 = 50_000;
/// Items of an array, map, text or window, with all that is nested in it. It also bounds the depth
/// of a value, and so the stack that copying it takes.
pub(crate) const ITEMS_MAX: usize = 1_000;
/// Calls within calls, and expressions within expressions. Together they fit a thread's stack.
pub(crate) const CALL_DEPTH_MAX: usize = 8;
pub(crate) const EXPRESSION_DEPTH_MAX: usize = 64;
const VARIABLES_MAX: usize = 200;

/// `**` is the platform's power. `try` could keep a value that is too large. `debug` would be a
/// second `print`. The others make code and hidden values at run time.
const DISABLED: [&str; 8] = ["**", "**=", "try", "debug", "eval", "Fn", "call", "curry"];

/// Runs the top of a script, which declares its constants.
pub(crate) static FOR_DECLARATIONS: LazyLock<Engine> = LazyLock::new(|| {
    let mut engine = engine();
    // One variable is `GIVEN`.
    engine.set_max_variables(VARIABLES_MAX + 1);
    engine.register_type_with_name::<Declaration>("parameter").register_fn("parameter", declare);
    engine.register_type_with_name::<Unnamed>("figure");
    engine.register_fn("figure", output::declare);
    engine.register_fn("figure", |help: &str| output::declare(help, "lower"));

    // A later constant sees the value of a parameter, and not its declaration.
    engine.on_var(|name, offset, context| {
        let scope = context.scope();
        let declared = scope.get(name).and_then(|value| value.read_lock::<Declaration>());
        match declared.zip(scope.get(GIVEN).and_then(|given| given.read_lock::<Given>())) {
            Some((declaration, given)) if scope.is_constant(name) == Some(true) => {
                given.value_of(name, &declaration).map(Some)
            }
            _ => look_up(name, offset, || None),
        }
    });
    engine
});

/// Runs its functions, which see those constants.
pub(crate) static FOR_DECISIONS: LazyLock<Engine> = LazyLock::new(|| {
    let mut engine = engine();
    engine.set_strict_variables(true);
    output::register(&mut engine);
    crate::control::register(&mut engine);
    engine.on_var(|name, offset, context| {
        look_up(name, offset, || Invocation::of(context.tag()).constants.get(name))
    });
    engine.register_fn("random", |context: NativeCallContext<'_>| {
        Invocation::of(context.tag().expect("every call has a tag")).uniform()
    });
    engine
        .register_type_with_name::<Replica>("replica")
        .register_get("id", |replica: &mut Replica| replica.id.index() as i64)
        .register_get("in_flight", |replica: &mut Replica| i64::from(replica.in_flight))
        .register_get("latency", |replica: &mut Replica| replica.latency.as_secs_f64())
        .register_get("same_zone", |replica: &mut Replica| replica.same_zone);
    engine
});

/// The value of a name, unless it is a local variable, which has an `offset`. A function is no value:
/// in a map, it would become a method.
fn look_up(
    name: &str,
    offset: usize,
    constant: impl FnOnce() -> Option<Dynamic>,
) -> Fallible<Option<Dynamic>> {
    if offset > 0 {
        return Ok(None);
    }
    constant().map(Some).ok_or_else(|| format!("there is no variable `{name}` here").into())
}

fn engine() -> Engine {
    let mut engine = Engine::new_raw();
    engine
        .set_max_operations(OPERATIONS_MAX)
        .set_max_array_size(ITEMS_MAX)
        .set_max_map_size(ITEMS_MAX)
        .set_max_string_size(ITEMS_MAX)
        .set_max_variables(VARIABLES_MAX)
        .set_max_call_levels(CALL_DEPTH_MAX)
        .set_max_expr_depths(EXPRESSION_DEPTH_MAX, EXPRESSION_DEPTH_MAX)
        // All trials would share the lock of that cache.
        .set_max_strings_interned(0)
        .set_allow_anonymous_fn(false)
        .set_fail_on_invalid_map_property(true);
    for symbol in DISABLED {
        engine.disable_symbol(symbol);
    }
    ArithmeticPackage::new().register_into_engine(&mut engine);
    LogicPackage::new().register_into_engine(&mut engine);
    BasicIteratorPackage::new().register_into_engine(&mut engine);
    BasicStringPackage::new().register_into_engine(&mut engine);
    add_mathematics(&mut engine);
    add_collections(&mut engine);
    add_windows(&mut engine);
    engine
}

fn add_mathematics(engine: &mut Engine) {
    let functions = [
        ("sqrt", libm::sqrt as fn(f64) -> f64),
        ("exp", libm::exp),
        ("ln", libm::log),
        ("log10", libm::log10),
        ("erfc", libm::erfc),
        ("sin", libm::sin),
        ("cos", libm::cos),
        ("floor", libm::floor),
        ("ceil", libm::ceil),
        ("round", libm::round),
        ("to_float", std::convert::identity),
    ];
    for (name, function) in functions {
        engine.register_fn(name, function);
        engine.register_fn(name, move |whole: i64| function(whole as f64));
    }
    engine.register_fn("pow", |base: Dynamic, exponent: Dynamic| -> Fallible<f64> {
        Ok(libm::pow(number(&base)?, number(&exponent)?))
    });
    engine.register_fn("to_int", |whole: i64| whole);
    engine.register_fn("to_int", |real: f64| -> Fallible<i64> {
        let fits = real.abs() < i64::MAX as f64;
        if fits { Ok(real as i64) } else { Err(format!("{real} is no whole number").into()) }
    });
}

fn add_collections(engine: &mut Engine) {
    engine
        .register_iterator::<Array>()
        .register_fn("len", |array: &mut Array| array.len() as i64)
        .register_fn("push", |array: &mut Array, item: Dynamic| array.push(item))
        .register_fn("pop", |array: &mut Array| array.pop().unwrap_or_default())
        .register_fn(
            "shift",
            |array: &mut Array| {
                if array.is_empty() { Dynamic::UNIT } else { array.remove(0) }
            },
        )
        .register_fn("sort", sort)
        .register_fn("contains", contains)
        .register_fn("len", |map: &mut Map| map.len() as i64)
        .register_fn("contains", |map: &mut Map, key: &str| map.contains_key(key))
        .register_fn("remove", |map: &mut Map, key: &str| map.remove(key).unwrap_or_default());
}

fn sort(array: &mut Array) -> Fallible<()> {
    for item in array.iter() {
        // The sign of a NaN, and so its place, depends on the processor.
        if number(item)?.is_nan() {
            return Err("NaN cannot be sorted".into());
        }
    }
    let key = |item: &Dynamic| number(item).unwrap_or_default();
    array.sort_by(|first, second| key(first).total_cmp(&key(second)));
    Ok(())
}

/// Whether an array has a text or a number.
fn contains(array: &mut Array, wanted: Dynamic) -> Fallible<bool> {
    if let Ok(wanted) = wanted.as_immutable_string_ref() {
        let mut texts = array.iter().flat_map(Dynamic::as_immutable_string_ref);
        return Ok(texts.any(|text| *text == *wanted));
    }
    let wanted = number(&wanted)?;
    Ok(array.iter().flat_map(number).any(|item| item == wanted))
}

fn add_windows(engine: &mut Engine) {
    engine
        .register_type_with_name::<Window>("window")
        .register_fn("window", |capacity: i64| -> Fallible<Window> {
            match usize::try_from(capacity) {
                Ok(capacity @ 1..=ITEMS_MAX) => Ok(Window::new(capacity)),
                _ => Err(format!("a window holds 1 to {ITEMS_MAX} samples, not {capacity}").into()),
            }
        })
        .register_fn("push", Window::push)
        .register_fn("push", |window: &mut Window, whole: i64| window.push(whole as f64))
        .register_fn("len", |window: &mut Window| window.len() as i64)
        .register_fn("mean", |window: &mut Window| window.mean())
        .register_fn("deviation", |window: &mut Window| window.deviation());
}
