//! Mistakes in pushes of configuration.

use crate::scenario::errors::errors_in_addition;

#[test]
fn keys_of_a_push_that_do_not_fit_are_reported() {
    for (keys, expected) in [
        ("flaw = 'toxik'", "did you mean `toxic`"),
        ("flaw = 'out_of_range'", "sets nothing"),
        ("flaw = 'blank'\nset.retry.attempts = 3", "`set` has no effect"),
        ("errors = 0.5", "`errors` has no effect"),
        ("flaw = 'toxic'\nfactor = 0.5", "from 1"),
        ("set.retry.attempts = [3]", "`retry.attempts` cannot be set"),
        ("set.retry.jitter = nan", "`retry.jitter` cannot be set"),
        ("set.services.release = 3", "`services.release` cannot be set"),
        ("target.node = 1", "goes to all nodes"),
        ("for = '3s'", "has no duration"),
    ] {
        let error_text =
            errors_in_addition(&format!("[[fault]]\nkind = 'push'\nat = '5s'\n{keys}\n"));
        assert!(error_text.contains(expected) && error_text.contains("1 error"), "{error_text}");
    }
}
