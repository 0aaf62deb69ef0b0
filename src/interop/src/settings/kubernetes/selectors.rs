//! Label selectors with expressions.

use super::directory::{Labels, read_labels, selects};
use crate::document::Node;
use crate::error::BadInput;

/// Whether a selector matches some labels. An empty one matches all, and a missing one none.
pub(super) fn matches(selector: Option<Node<'_>>, labels: &Labels) -> Result<bool, BadInput> {
    let Some(selector) = selector else { return Ok(false) };
    let mut is_match = selects(&read_labels(selector, &["matchLabels"])?, labels);
    for expression in selector.list_at(&["matchExpressions"])? {
        let text = |key| expression.get(key).and_then(Node::as_str);
        let label = text("key").and_then(|key| labels.get(key));
        let values = expression.list_at(&["values"])?;
        let is_listed =
            label.is_some_and(|label| values.iter().any(|value| value.as_str() == Some(label)));
        is_match &= match text("operator") {
            Some("In") => is_listed,
            Some("NotIn") => !is_listed,
            Some("Exists") => label.is_some(),
            Some("DoesNotExist") => label.is_none(),
            _ => {
                return Err(expression.error(
                    "this expression has no known `operator`",
                    "write In, NotIn, Exists or DoesNotExist",
                ));
            }
        };
    }
    Ok(is_match)
}
