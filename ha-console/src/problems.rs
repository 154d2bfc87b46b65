//! The list of problems that the page shows.
//!
//! Each [check](crate::check) replaces the list with that of `hactl status --check`. Checks of a large
//! namespace are rare, so a reader that sees the problems of an object change corrects the list at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ha_core::inspect::{Kind, Problem};

/// The object that has a problem. The namespace has no kind.
pub(crate) type Subject = (Option<Kind>, Arc<str>);

#[derive(Debug, Default)]
pub(crate) struct ProblemList {
    listed: BTreeMap<Subject, Vec<Problem>>,
    /// The objects that have changed since the last check began. It may have read them before that.
    corrected: BTreeSet<Subject>,
}

impl ProblemList {
    pub(crate) fn subjects(&self) -> impl Iterator<Item = &Subject> {
        self.listed.keys()
    }

    pub(crate) fn of(&self, subject: &Subject) -> &[Problem] {
        self.listed.get(subject).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn begin_check(&mut self) {
        self.corrected.clear();
    }

    /// Takes the result of a check. Returns the subjects whose problems have changed.
    pub(crate) fn finish_check(&mut self, problems: Vec<Problem>) -> Vec<Subject> {
        let mut found: BTreeMap<_, _> = self.subjects().map(|it| (it.clone(), Vec::new())).collect();
        for problem in problems {
            found.entry((problem.kind, problem.name.as_str().into())).or_default().push(problem);
        }
        let mut changed = Vec::new();
        for (subject, problems) in found {
            if !self.corrected.contains(&subject) && self.of(&subject) != problems {
                self.put(subject.clone(), problems);
                changed.push(subject);
            }
        }
        changed
    }

    /// Takes the new problems of an object that a reader has seen change.
    pub(crate) fn correct(&mut self, subject: Subject, problems: Vec<Problem>) {
        self.corrected.insert(subject.clone());
        self.put(subject, problems);
    }

    fn put(&mut self, subject: Subject, problems: Vec<Problem>) {
        if problems.is_empty() {
            self.listed.remove(&subject);
        } else {
            self.listed.insert(subject, problems);
        }
    }
}

#[cfg(test)]
mod tests {
    use ha_core::{Error, ErrorKind};

    use super::*;

    fn problem(name: &str) -> Problem {
        Problem::of_error(Kind::Lock, name, &Error::new(ErrorKind::Corrupt, "read")).unwrap()
    }

    fn subject(name: &str) -> Subject {
        (Some(Kind::Lock), name.into())
    }

    fn names(list: &ProblemList) -> Vec<&str> {
        list.subjects().map(|(_, name)| &**name).collect()
    }

    #[test]
    fn a_check_replaces_the_list_and_names_what_has_changed() {
        let mut list = ProblemList::default();
        list.finish_check(vec![problem("a"), problem("b")]);
        assert_eq!(list.finish_check(vec![problem("b"), problem("c")]), [subject("a"), subject("c")]);
        assert_eq!(names(&list), ["b", "c"]);
    }

    #[test]
    fn a_correction_outlasts_only_the_check_that_was_under_way() {
        let mut list = ProblemList::default();
        list.begin_check();
        list.correct(subject("solved"), Vec::new());
        list.correct(subject("new"), vec![problem("new")]);
        list.finish_check(vec![problem("solved")]);
        assert_eq!(names(&list), ["new"]);
        list.begin_check();
        list.finish_check(vec![problem("solved")]);
        assert_eq!(names(&list), ["solved"]);
    }
}
