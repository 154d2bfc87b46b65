use crate::failure::Failure;
use crate::stage::{self, Stage};
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{examples, python, setup, sim, soak, suite, verify};

const BEFORE_VERIFY: &[Stage] = &[Stage::new("setup", 3, setup::run)];
pub(crate) const AFTER_VERIFY: &[Stage] = &[
    Stage::new("python", 1, python::run),
    Stage::new("fuzz", 1, soak::fuzz_stage).beside_others(),
    Stage::new("sim", 10, sim::stage).beside_others(),
    Stage::new("examples", 3, examples::run),
    Stage::new("hactl", 6, suite::hactl),
    Stage::new("local", 3, suite::local),
    Stage::new("etcd", 7, suite::etcd),
    Stage::new("zk", 7, suite::zk),
    Stage::new("redis", 10, suite::redis),
];

/// All checks, with what they need fetched first; ends with minutes per stage.
pub(crate) fn run(workspace: &Workspace, names: &[&str]) -> Result<(), Failure> {
    let stages = [BEFORE_VERIFY, verify::STAGES, AFTER_VERIFY].concat();
    let chosen = stage::select(&stages, names)?;
    if missing_is_a_failure() {
        println!("HA_TEST_REQUIRE=1: what a test needs and does not find is a failure");
    }
    let report = stage::run(workspace, &chosen);
    println!("\n{}", report.table());
    report.into_result("ci")?;
    println!("passed: {}", if names.is_empty() { "ci".to_owned() } else { names.join(", ") });
    Ok(())
}
