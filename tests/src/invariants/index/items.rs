//! The items of work-sets: their states in the store, and the answers that callers received.

use super::{Holding, Mark, Numbers};
use crate::history::{Addition, Event, Settlement, Stage, Verdict};

/// A state of an item, from `mark` on.
#[derive(Debug)]
pub(crate) struct ItemState<'a> {
    pub(crate) mark: Mark,
    /// The session that committed the state, or `None` if the store itself changed the item.
    pub(crate) session: Option<&'a str>,
    pub(crate) stage: Stage,
    pub(crate) revision: u64,
}

/// A request to settle or extend a claim.
#[derive(Debug)]
pub(crate) struct Settling {
    pub(crate) grant: usize,
    pub(crate) asked: Mark,
    pub(crate) verdict: Verdict,
    pub(crate) answer: Option<(Settlement, Mark)>,
}

/// Which attempt a claim is, as its holder recorded it.
#[derive(Debug)]
pub(crate) struct Attempt {
    pub(crate) grant: usize,
    pub(crate) attempt: u64,
    pub(crate) mark: Mark,
}

#[derive(Debug)]
pub(crate) struct Item<'a> {
    pub(crate) name: &'a str,
    /// The states of the item, oldest first. The item did not exist before the first. Empty if the
    /// store recorded no states.
    pub(crate) states: Vec<ItemState<'a>>,
    /// The answers to additions that reported the item as new.
    pub(crate) begun: Vec<Mark>,
    /// The requests to remove the item.
    pub(crate) removals: Vec<Mark>,
}

impl<'a> Item<'a> {
    /// Each state with the one before it.
    pub(crate) fn steps(&self) -> impl Iterator<Item = (Option<&ItemState<'a>>, &ItemState<'a>)> {
        let before = [None].into_iter().chain(self.states.iter().map(Some));
        before.zip(&self.states)
    }

    /// The session that made the claim with this token.
    pub(crate) fn claimant(&self, token: u64) -> Option<&'a str> {
        let made = |state: &&ItemState<'_>| state.is_claim(token) && state.session.is_some();
        self.states.iter().find(made).and_then(|state| state.session)
    }
}

impl ItemState<'_> {
    /// Whether this state is the claim with this token.
    pub(crate) fn is_claim(&self, token: u64) -> bool {
        self.stage == Stage::Claimed && self.revision == token
    }
}

/// All items.
#[derive(Debug, Default)]
pub(crate) struct Items<'a> {
    pub(crate) items: Vec<Item<'a>>,
    pub(crate) settlings: Vec<Settling>,
    pub(crate) attempts: Vec<Attempt>,
    item_numbers: Numbers<&'a str>,
    settling_numbers: Numbers<(usize, u64)>,
}

impl<'a> Items<'a> {
    pub(super) fn add(
        &mut self,
        mark: Mark,
        process: usize,
        event: &'a Event,
        holding: &Holding<'_>,
    ) -> Result<(), &'static str> {
        match event {
            Event::Added { item, answer: Addition::New } => self.item(item).begun.push(mark),
            Event::Removing { item } => self.item(item).removals.push(mark),
            Event::Attempt { grant, attempt } => {
                let grant = holding.find_grant(process, *grant)?;
                self.attempts.push(Attempt { grant, attempt: *attempt, mark });
            }
            Event::Settling { grant, settlement, verdict } => {
                let grant = holding.find_grant(process, *grant)?;
                if !self.settling_numbers.number((process, *settlement)).1 {
                    return Err("the number of a settlement is used twice");
                }
                self.settlings.push(Settling { grant, asked: mark, verdict: *verdict, answer: None });
            }
            Event::Settled { settlement, answer } => {
                let number = self.settling_numbers.find(&(process, *settlement));
                let settling = &mut self.settlings[number.ok_or("an answer names an unknown settlement")?];
                if settling.answer.replace((*answer, mark)).is_some() {
                    return Err("a settlement is answered twice");
                }
            }
            Event::Filed { item, session, stage, revision } => {
                let (session, stage, revision) = (session.as_deref(), *stage, *revision);
                self.item(item).states.push(ItemState { mark, session, stage, revision });
            }
            _ => {}
        }
        Ok(())
    }

    /// The item with this name. An item that appears only in grants is not found.
    pub(crate) fn find(&self, name: &str) -> Option<&Item<'a>> {
        self.item_numbers.find(&name).map(|number| &self.items[number])
    }

    fn item(&mut self, name: &'a str) -> &mut Item<'a> {
        let (number, new) = self.item_numbers.number(name);
        if new {
            self.items.push(Item { name, states: Vec::new(), begun: Vec::new(), removals: Vec::new() });
        }
        &mut self.items[number]
    }
}
