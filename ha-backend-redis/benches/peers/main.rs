//! The toolkit beside other libraries on one Redis server: see [`ha_conformance::figures::peers`].
//!
//! `cargo xtask bench peers` installs them, and names their folder in `HA_BENCH_NPM`.
#![expect(clippy::print_stdout, reason = "figures are printed")]

mod items;

use std::path::Path;
use std::process::ExitCode;

use ha_conformance::figures::Failure;
use ha_conformance::servers::redis::Redis;

fn main() -> ExitCode {
    let Some(packages) = std::env::var_os("HA_BENCH_NPM") else {
        println!("no figures beside peers: `cargo xtask bench peers` installs and measures them");
        return ExitCode::SUCCESS;
    };
    match measure(Path::new(&packages)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            println!("{failure}");
            ExitCode::FAILURE
        }
    }
}

fn measure(packages: &Path) -> Result<(), Failure> {
    let redis = Redis::builder().without_persistence().start().map_err(|missing| missing.to_string())?;
    items::compare(redis.server(0).address(), packages)
}
