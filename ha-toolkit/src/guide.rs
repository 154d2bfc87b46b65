//! The released paths of links to the manual. They have no items.

pub use ha_core::guide::*;

macro_rules! empty {
    ($($module:ident)*) => {$(pub mod $module {})*};
}

empty! {
    one_job each_webhook_once effects_once spread_sensors follow_settings testing coming_from
}
