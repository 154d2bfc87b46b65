//! Compares the toolkit with other libraries that do the same work on the same server.
//!
//! The speed of a virtual machine drifts within seconds. So the contenders take turns in short rounds,
//! and a [`ratio`] compares each round with its neighbour. A peer in another language runs as a
//! [`Script`].

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use super::{Failure, median};

/// How many rounds count, unless they are so short that more are needed.
pub const ROUNDS: usize = 9;

/// Runs the round with this number, and returns its figure.
type Round<'a> = Box<dyn FnMut(usize) -> Result<f64, Failure> + 'a>;

/// One library, or one way to use it.
pub struct Contender<'a> {
    name: &'static str,
    round: Round<'a>,
    target: Option<&'static str>,
}

impl<'a> Contender<'a> {
    /// A contender whose `round` gets the number of the round, and returns the measured figure.
    pub fn new(name: &'static str, round: impl FnMut(usize) -> Result<f64, Failure> + 'a) -> Self {
        Self { name, round: Box::new(round), target: None }
    }

    /// Sets the target of its ratio to the peer, such as `>= 3`.
    #[must_use]
    pub fn target(self, target: &'static str) -> Self {
        Self { target: Some(target), ..self }
    }
}

impl std::fmt::Debug for Contender<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Contender").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Lets the `contenders` take turns at one `work`. Returns the figures of each, round by round.
///
/// Round 0 warms up caches and compilers, and does not count. Each round begins with another
/// contender.
///
/// # Errors
/// The first failure of a round.
pub fn take_turns(work: &str, contenders: &mut [Contender<'_>]) -> Result<Vec<Vec<f64>>, Failure> {
    take_turns_for(ROUNDS, work, contenders)
}

/// Like [`take_turns`], with this many `rounds` that count.
///
/// # Errors
/// The first failure of a round.
pub fn take_turns_for(
    rounds: usize,
    work: &str,
    contenders: &mut [Contender<'_>],
) -> Result<Vec<Vec<f64>>, Failure> {
    let mut figures = vec![Vec::new(); contenders.len()];
    for round in 0..=rounds {
        for turn in 0..contenders.len() {
            let index = (round + turn) % contenders.len();
            let contender = &mut contenders[index];
            let figure = (contender.round)(round)
                .map_err(|failure| format!("{work}, round {round} of {}: {failure}", contender.name))?;
            figures[index].extend((round > 0).then_some(figure));
        }
    }
    Ok(figures)
}

/// The median of the ratios of `ours` to `theirs`, round by round.
#[must_use]
pub fn ratio(ours: &[f64], theirs: &[f64]) -> f64 {
    median(ours.iter().zip(theirs).map(|(ours, theirs)| ours / theirs).collect())
}

/// Lets `peer` and `ours` [take turns](take_turns). Prints their medians in `unit`, and the ratios.
///
/// # Errors
/// The first failure of a round.
pub fn compare<'a>(
    work: &str,
    unit: &str,
    peer: Contender<'a>,
    ours: impl IntoIterator<Item = Contender<'a>>,
) -> Result<(), Failure> {
    let mut all: Vec<_> = [peer].into_iter().chain(ours).collect();
    let mut figures = take_turns(work, &mut all)?;
    for (Contender { name, .. }, figures) in all.iter().zip(&figures) {
        println!("{work}, {name}: median {:.0} {unit} of {figures:.0?}", median(figures.clone()));
    }
    let (peer, baseline) = (all.remove(0), figures.remove(0));
    for (Contender { name, target, .. }, figures) in all.into_iter().zip(figures) {
        let (name, ratio) = (format!("{work}_{name}_to_{}", peer.name), ratio(&figures, &baseline));
        match target {
            Some(target) => println!("figure {name} {ratio:.2} ratio target {target}"),
            None => println!("{name}: {ratio:.2} ratio"),
        }
    }
    Ok(())
}

/// A process that answers each line of its input with a line, such as the figure of a round.
///
/// It lives through all rounds, as a service would. It is killed when this value is dropped.
#[derive(Debug)]
pub struct Script {
    process: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Script {
    /// Starts `command`. Its standard error goes where ours goes.
    ///
    /// # Errors
    /// If the program cannot be started.
    pub fn start(command: &mut Command) -> Result<Self, Failure> {
        let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut process =
            started.map_err(|error| format!("start {}: {error}", command.get_program().display()))?;
        let (input, output) =
            process.stdin.take().zip(process.stdout.take()).ok_or("the script has no pipes")?;
        Ok(Self { process, input, output: BufReader::new(output) })
    }

    /// Runs the round with this number, and returns its figure.
    ///
    /// # Errors
    /// If the process has ended, or prints something else than a number.
    pub fn round(&mut self, number: usize) -> Result<f64, Failure> {
        self.send(&number.to_string())?;
        let line = self.receive()?;
        line.parse().map_err(|error| format!("the script printed {line:?}: {error}").into())
    }

    /// Writes one line to the script, and does not wait for its answer.
    ///
    /// # Errors
    /// If the process has ended.
    pub fn send(&mut self, line: &str) -> Result<(), Failure> {
        Ok(self.input.write_all(format!("{line}\n").as_bytes())?)
    }

    /// Waits for the next line that the script prints.
    ///
    /// # Errors
    /// If the process has ended.
    pub fn receive(&mut self) -> Result<String, Failure> {
        let mut line = String::new();
        if self.output.read_line(&mut line)? == 0 {
            return Err("the script has ended".into());
        }
        Ok(line.trim().to_owned())
    }

    /// The id of the process.
    #[must_use]
    pub fn process_id(&self) -> u32 {
        self.process.id()
    }
}

impl Drop for Script {
    fn drop(&mut self) {
        // It may have ended by itself.
        drop((self.process.kill(), self.process.wait()));
    }
}
