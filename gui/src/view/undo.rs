//! Undo and redo of the edits of scenario and stack.

use super::draft::Draft;

/// Edits that can be undone; older ones are forgotten.
const STEPS_MAX: usize = 200;

/// The texts of the scenario and of the stack.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Texts {
    /// The scenario.
    pub scenario: String,
    /// The stack.
    pub stack: String,
}

/// Earlier and later states of the texts.
#[derive(Clone, Debug, Default)]
pub struct Undo {
    earlier: Vec<Texts>,
    later: Vec<Texts>,
    /// The text in which the last edit was typed. What is typed in one go is one step.
    typing: Option<Draft>,
}

impl Undo {
    /// Notes the texts as they are before an edit. `typing` is the text whose editor makes it.
    pub fn record(&mut self, before: Texts, typing: Option<Draft>) {
        self.later.clear();
        if typing.is_none() || typing != self.typing {
            self.earlier.push(before);
        }
        self.typing = typing;
        if self.earlier.len() > STEPS_MAX {
            self.earlier.remove(0);
        }
    }

    /// The texts before the last edit, if there was one.
    pub fn undo(&mut self, present: Texts) -> Option<Texts> {
        let earlier = self.earlier.pop()?;
        self.later.push(present);
        self.typing = None;
        Some(earlier)
    }

    /// The texts after the edit that was undone last, if there was one.
    pub fn redo(&mut self, present: Texts) -> Option<Texts> {
        let later = self.later.pop()?;
        self.earlier.push(present);
        Some(later)
    }

    /// Another stack has taken the place of the last one. Edits of the scenario can still be undone.
    pub fn replace_stack(&mut self, present: &Texts) {
        for states in [&mut self.earlier, &mut self.later] {
            states.iter_mut().for_each(|texts| texts.stack.clone_from(&present.stack));
            states.dedup();
            states.pop_if(|last| last == present);
        }
        self.typing = None;
    }

    /// Whether there is an edit to undo.
    pub fn can_undo(&self) -> bool {
        !self.earlier.is_empty()
    }

    /// Whether there is one to redo.
    pub fn can_redo(&self) -> bool {
        !self.later.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(scenario: &str) -> Texts {
        Texts { scenario: scenario.to_owned(), stack: String::new() }
    }

    #[test]
    fn typing_is_one_step_and_a_new_edit_ends_redo() {
        let mut undo = Undo::default();
        undo.record(texts("a"), None);
        undo.record(texts("b"), Some(Draft::Scenario));
        undo.record(texts("bc"), Some(Draft::Scenario));
        assert_eq!(undo.undo(texts("bcd")), Some(texts("b")));
        assert_eq!(undo.redo(texts("b")), Some(texts("bcd")));
        assert_eq!(undo.undo(texts("bcd")), Some(texts("b")));
        assert_eq!(undo.undo(texts("b")), Some(texts("a")));
        assert_eq!(undo.undo(texts("a")), None);
        undo.record(texts("a"), None);
        assert!(!undo.can_redo());
    }
}
