//! Compares the problems that `inspect` reports with the truth.

use super::{BAD_PARTITIONS_BLAME_NOBODY, HEALTH_IS_NO_PROBLEM, WAITING_WORK_IS_A_PROBLEM};
use ha_core::inspect::{Cause, Problem, Severity};
use ha_core::{Coordinator, Error};

use super::scene::{Recipe, Scene, Sickness};
use super::{NAME, Node};

/// The first node, as a message names it.
const SICK_NODE: &str = "n0";

impl Node {
    pub(super) async fn judge_problems(&self, node: &Coordinator) -> Result<(), Error> {
        let scene = self.scene();
        if matches!(scene.sickness, Sickness::Restarts { .. } | Sickness::UsesUpBudget) {
            return Ok(());
        }
        self.sleep_until(Scene::SICK_AT / 2).await;
        let mut names_sick_node = Vec::new();
        while self.now() < scene.recovers_at() {
            let problems = self.inspect(node).await?;
            // A tracker with a small share is named after its first trial.
            if self.now() > Scene::NOTICED_AT * 2 {
                names_sick_node.push(problems.iter().any(|problem| problem.message.contains(SICK_NODE)));
            }
        }
        // A problem may lapse for a moment, while a partition moves for its trial.
        let is_named =
            2 * names_sick_node.iter().filter(|is_named| **is_named).count() > names_sick_node.len();
        let is_held_back =
            (scene.share_max().is_some() && scene.recipe != Recipe::Job) || scene.sickness == Sickness::Exits;
        if is_held_back && !is_named {
            self.truth().violation(format!(
                "{WAITING_WORK_IS_A_PROBLEM}: no problem names the node that fails everything"
            ));
        }
        loop {
            self.inspect(node).await?;
        }
    }

    /// Reads the problems after a pause, and checks them in both directions.
    async fn inspect(&self, node: &Coordinator) -> Result<Vec<Problem>, Error> {
        let scene = self.scene();
        // Failing leaders follow each other within milliseconds, which only frequent looks meet.
        let is_fleeting = (scene.recipe, scene.sickness) == (Recipe::Election, Sickness::AllFail);
        self.sleep(if is_fleeting { self.millis(1, 30) } else { self.millis(100, 2_000) }).await;
        let began = self.now();
        let cutoff = scene.recipe.stated_time().and_then(|stated| began.checked_sub(stated));
        let waiting = || cutoff.map(|cutoff| self.truth().waiting_since(cutoff)).unwrap_or_default();
        let before = waiting();
        let mut problems = node.inspect().problems().await?.found.problems;
        problems.retain(|problem| problem.severity > Severity::Notice);

        for work in waiting().into_iter().filter(|work| before.contains(work)) {
            let is_at_fault =
                work.is_on_sick_node && !matches!(scene.sickness, Sickness::AllFail | Sickness::BadPartition);
            let fits = |problem: &Problem| {
                problem.name == NAME && (!is_at_fault || problem.message.contains(SICK_NODE))
            };
            // Work that has recovered counts its failures anew.
            if !problems.iter().any(fits) && self.now() < scene.recovers_at() {
                self.truth().violation(format!(
                    "{WAITING_WORK_IS_A_PROBLEM}: {work:?} is not among {problems:?}, at {began:?}"
                ));
            }
        }
        if let Some(problem) = problems.iter().find(|problem| problem.cause == Cause::HeldBack)
            && scene.sickness == Sickness::BadPartition
            && (Scene::NOTICED_AT..scene.recovers_at()).contains(&began)
        {
            self.truth().violation(format!("{BAD_PARTITIONS_BLAME_NOBODY}: {problem}, at {began:?}"));
        }
        let is_harmless =
            matches!(scene.sickness, Sickness::None | Sickness::OtherSettings | Sickness::LongProfile);
        let is_well = is_harmless || self.now() < Scene::SICK_AT || began >= scene.is_well_at();
        // Dead letters stay.
        let has_traces = scene.sickness == Sickness::AllFail && scene.recipe == Recipe::Items;
        if let Some(problem) = problems.first()
            && is_well
            && !has_traces
        {
            self.truth().violation(format!("{HEALTH_IS_NO_PROBLEM}: {problem}, at {began:?}"));
        }
        Ok(problems)
    }
}
