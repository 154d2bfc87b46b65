//! The stored settings of the work-set, as a worker knows them.
//!
//! A worker watches the collection `control`, which has the settings and the latest cancellations.
//! The watch may lag. So each claim also reads the settings, and [`throttle`](super::super::claim)
//! gives its items back if they have changed.

use crate::engine::Output;
use crate::log;
use crate::names::Key;
use crate::spi::{Entry, Stamp, WatchEvent, WatchTarget};
use crate::view::View;
use crate::work_set::fields::Fields;
use crate::work_set::key_limits::KeyLimits;
use crate::work_set::settings::Settings;
use crate::work_set::state::{CONTROL_WATCH, Outputs};

#[derive(Debug)]
pub(crate) struct Control {
    key: Key,
    view: View,
    is_watched: bool,
    settings: Settings,
    /// The state of the entry that `settings` is from; `None` if there is no entry.
    stamp: Option<Stamp>,
    /// Whether that entry enables keys. It may be unreadable otherwise.
    has_keys: bool,
    key_limits: KeyLimits,
    /// See [`Fields::GENERATION`].
    generation: u64,
}

impl Control {
    /// `key` is that of the settings.
    pub(crate) fn new(key: Key) -> Self {
        Self {
            key,
            view: View::default(),
            is_watched: false,
            settings: Settings::default(),
            stamp: None,
            has_keys: false,
            key_limits: KeyLimits::default(),
            generation: 0,
        }
    }

    pub(crate) fn settings(&self) -> Settings {
        self.settings
    }

    pub(crate) fn has_keys(&self) -> bool {
        self.has_keys
    }

    pub(crate) fn key_limits(&self) -> &KeyLimits {
        &self.key_limits
    }

    pub(crate) fn generation(&self) -> u64 {
        self.generation
    }

    /// The state of the entry that the settings are from.
    pub(crate) fn stamp(&self) -> Option<&Stamp> {
        self.stamp.as_ref()
    }

    /// Whether the watch has delivered its snapshot.
    pub(crate) fn is_known(&self) -> bool {
        self.view.is_known()
    }

    pub(crate) fn get(&self, key: &Key) -> Option<&Entry> {
        self.view.get(key)
    }

    /// Starts the watch, unless it runs. A process that only adds items does not need it.
    pub(crate) fn watch(&mut self, out: &mut Outputs) {
        if !self.is_watched {
            self.is_watched = true;
            let target = WatchTarget::Collection(self.key.collection().clone());
            out.push(Output::Watch { watch_id: CONTROL_WATCH, target });
        }
    }

    pub(crate) fn on_session_down(&mut self) {
        // The settings stay in force until the next watch shows others.
        let Self {
            view,
            is_watched,
            key: _,
            settings: _,
            stamp: _,
            has_keys: _,
            key_limits: _,
            generation: _,
        } = self;
        *is_watched = false;
        view.reset();
    }

    /// Replaces the watch, because the old one may still have events from before the rollback.
    pub(crate) fn on_rollback(&mut self, out: &mut Outputs) {
        if std::mem::take(&mut self.is_watched) {
            self.view.reset();
            self.watch(out);
        }
    }

    /// Applies an event of the watch. Returns whether the settings have changed.
    pub(crate) fn apply(&mut self, event: WatchEvent) -> bool {
        self.view.apply(event);
        let entry = self.view.get(&self.key).cloned();
        self.view.is_known() && self.adopt(entry.as_ref())
    }

    /// Takes in the settings that a claim has read. Returns whether they have changed.
    ///
    /// The watch may have overtaken that answer. It would not show a lifted limit a second time.
    pub(crate) fn on_read(&mut self, entry: Option<&Entry>) -> bool {
        let was_seen =
            |entry: &Entry| self.view.is_known() && self.view.revision() >= entry.stamp().modified();
        let entry = if entry.is_some_and(was_seen) { self.view.get(&self.key) } else { entry }.cloned();
        self.adopt(entry.as_ref())
    }

    /// Takes in the entry of the settings. Returns whether it is another one than before.
    fn adopt(&mut self, entry: Option<&Entry>) -> bool {
        if entry.map(Entry::stamp) == self.stamp.as_ref() {
            return false;
        }
        self.stamp = entry.map(|entry| entry.stamp().clone());
        let fields = entry.and_then(|entry| Fields::decode(entry).ok()).unwrap_or_default();
        self.has_keys = fields.has_keys();
        self.key_limits = KeyLimits::of(&fields).unwrap_or_default();
        self.generation = fields.generation();
        self.settings = entry.map_or(Ok(Settings::default()), Settings::decode).unwrap_or_else(|error| {
            // They may have had a limit.
            log::error!(%error, "a work-set stands still");
            Settings { max_running: Some(0), ..Settings::default() }
        });
        true
    }
}

/// Whether the `entry` of the settings has a limit, or may have one.
pub(crate) fn may_limit(entry: &Entry) -> bool {
    Settings::decode(entry).map_or(true, |settings| settings.has_limit())
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::spi::{Lineage, Revision};
    use crate::testing::model_test::key;

    fn settings(modified: u64, json: &'static str) -> Entry {
        let stamp = Stamp::new(key("settings"), Revision::new(1), Revision::new(modified), Bytes::new());
        Entry::new(stamp, Bytes::from(json), None)
    }

    #[test]
    fn a_late_answer_does_not_bring_a_lifted_limit_back() {
        let (mut control, limit) = (Control::new(key("settings")), r#"{"max_running":3}"#);
        let (entries, revision) = (vec![settings(2, "{}")], Revision::new(2));
        control.apply(WatchEvent::Snapshot { entries, revision, lineage: Lineage::default() });
        assert!(!control.on_read(Some(&settings(1, limit))) && !control.settings().has_limit());
        assert!(control.on_read(Some(&settings(3, limit))) && control.settings().max_running == Some(3));
    }
}
