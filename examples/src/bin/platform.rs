//! The binary `platform`: runs the chaos rig. `--help` lists its options.

use std::io::{IsTerminal, Write};
use std::process::ExitCode;

use ha_examples::platform::{self, Command, Failure};

fn main() -> ExitCode {
    match perform() {
        Ok(code) => code,
        Err(failure) => {
            // Standard error may be closed. The exit code reports the failure too.
            drop(writeln!(std::io::stderr(), "platform: {failure}"));
            ExitCode::from(2)
        }
    }
}

/// Runs the command line. The exit code is 1 if the verification failed.
fn perform() -> Result<ExitCode, Failure> {
    let mut output = std::io::stdout();
    let colour = output.is_terminal() && std::env::var_os("NO_COLOR").is_none();
    let arguments = std::env::args_os().skip(1).map(|argument| argument.to_string_lossy().into_owned());
    let (text, passed) = match platform::parse(arguments)? {
        Command::Run(options) => {
            let verdict = platform::run(&options, colour, Box::new(output))?;
            return Ok(ExitCode::from(u8::from(!verdict.passed())));
        }
        Command::Act(arguments) => return Ok(platform::act(&arguments)),
        Command::Verify { folder, json } => {
            let verdict = platform::verify(&folder);
            (platform::show(&verdict, json, colour), verdict.passed())
        }
        _ => (platform::HELP.to_owned(), true),
    };
    // A closed pipe, as with `| head`, is not a failure.
    drop(writeln!(output, "{text}"));
    Ok(ExitCode::from(u8::from(!passed)))
}
