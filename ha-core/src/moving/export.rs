//! Writes a namespace to a [file](super::file): a backup, or the first half of a [move](super::protocol).

use std::io::Write;

use super::census::Census;
use super::checks::{self, Obstacles};
use super::file::{self, End, FileWriter, Header};
use super::ledger::{Namespace, ancestors};
use super::link::Access;
use super::read::{Batch, Reader};
use super::run::Run;
use super::scan::Scan;
use super::source::Source;
use super::{Endpoint, Progress, Summary, live};
use crate::error::{Error, ErrorKind};
use crate::session::format::{Closure, Retirement};
use crate::time::Timestamp;
use crate::token::Token;

/// Exports a namespace that is in use.
pub(super) async fn of_open(run: &Run<'_>, from: &Endpoint, file: impl Write) -> Result<Summary, Error> {
    let link = run.retry_step(|| run.connect(from, Access::Read)).await?;
    link.flush().await?;
    // What a call-off has left of a copy may be the last one. Its lists need not match its items.
    let namespace = Namespace::read(&link).await?;
    let is_rest = matches!(namespace.closed, Some(Closure::CalledOff { .. }))
        && Scan::new(&link).next().await?.is_some();
    let is_frozen = !is_rest && link.freeze().await?;
    let source =
        if is_rest { Source { run, link: &link, namespace } } else { Source::read(run, &link).await? };
    check_earlier(&source, from)?;
    let mut output = Output::begin(run, file, header(&source, None, Vec::new()))?;
    let mut reader = source.reader(Scan::by_age(&link)).await?;
    if is_frozen {
        output.write_all(&mut reader).await?;
    } else {
        live::write(&source, from, &mut reader, &mut output).await?;
    }
    output.end(link.revision().max(reader.largest_step).saturating_add(source.namespace.token_base))
}

/// Retires and seals the source. Returns the id of the move.
pub(super) async fn retire(run: &Run<'_>, from: &Endpoint) -> Result<String, Error> {
    let link = run.connect_source(from).await?;
    let mut source = Source::read(run, &link).await?;
    check_earlier(&source, from)?;
    let refusal = link.refusal(ErrorKind::InUse, "retire");
    let id = match source.namespace.retirement() {
        Some(Retirement { to: Some(to), .. }) => {
            return Err(
                refusal.because(format_args!("a move to {to} has retired it; export it without retiring"))
            );
        }
        Some(Retirement { id, .. }) => id.clone(),
        None if run.claim().is_some_and(|claim| claim.is_confirmed) => {
            return Err(refusal.because("another command has reopened it"));
        }
        None => {
            let mut obstacles = Obstacles::default();
            checks::of_source(&source, &mut obstacles).await?;
            obstacles.into_result()?;
            link.prepare().await?;
            run.id.clone()
        }
    };
    run.begin_claim(&id);
    source.retire(&id, None).await?;
    run.confirm_claim();
    source.seal(None).await.map(|()| id)
}

/// Exports the namespace that the move `id` has retired.
pub(super) async fn of_retired(
    run: &Run<'_>,
    from: &Endpoint,
    id: String,
    file: impl Write,
) -> Result<Summary, Error> {
    let link = run.retry_step(|| run.connect_source(from)).await?;
    let mut source = Source::read(run, &link).await?;
    if !source.namespace.retirement().is_some_and(|it| it.id == id && it.is_sealed) {
        return Err(link.changed());
    }
    let mut output = Output::begin(run, file, header(&source, Some(id), ancestors(&link).await?))?;
    let mut reader = source.reader(Scan::by_age(&link)).await?;
    output.write_all(&mut reader).await?;
    if source.has_stragglers().await? {
        return source.unseal().await.and(Err(link.changed()));
    }
    source.confirm().await?;
    let last_token = source.last_token(&reader);
    Ok(Summary { last_token: Some(Token::new(last_token)), ..output.end(last_token)? })
}

/// Fails if the export is to replace that of another namespace.
fn check_earlier(source: &Source<'_>, from: &Endpoint) -> Result<(), Error> {
    let Some(earlier) = &source.run.mover.earlier else { return Ok(()) };
    let namespace = &source.namespace;
    let is_same = match earlier.birth {
        Some(birth) => namespace.identity() == Some(birth),
        // An earlier release has written it. A record that is younger than the file follows a loss of data.
        None => {
            [&from.name, &from.name_before_login].contains(&&earlier.from)
                && namespace.birth.is_none()
                && namespace.created() <= earlier.last_token.as_u64()
        }
    };
    if is_same && earlier.namespace == source.run.mover.namespace.as_str() {
        return Ok(());
    }
    Err(source.link.refusal(ErrorKind::InUse, "export the namespace of").because(format_args!(
        "the file has {} entries of the namespace {:?} on {}, from {}, and this is another namespace, or one \
         that was emptied since; restore it from the file, or move the file away to begin a new one",
        earlier.entries, earlier.namespace, earlier.from, earlier.time
    )))
}

fn header(source: &Source<'_>, retired_by: Option<String>, ancestors: Vec<String>) -> Header {
    let namespace = source.run.mover.namespace.to_string();
    let time = Timestamp::of(source.run.runtime.wall_clock());
    let from = source.link.name.clone();
    Header {
        version: file::VERSION,
        namespace,
        from,
        time,
        retired_by,
        ancestors,
        birth: source.namespace.identity(),
    }
}

/// A file that counts its entries, and reports them.
pub(super) struct Output<'a, W: Write> {
    run: &'a Run<'a>,
    file: FileWriter<W>,
    census: Census,
}

impl<'a, W: Write> Output<'a, W> {
    fn begin(run: &'a Run<'a>, file: W, header: Header) -> Result<Self, Error> {
        Ok(Self { run, file: FileWriter::begin(file, header)?, census: Census::default() })
    }

    pub(super) fn write(&mut self, batch: &Batch) -> Result<(), Error> {
        self.file.write(batch)?;
        self.census.add(batch);
        self.run.report(&Progress::Copying { entries: self.census.summary.entries, total: 0 });
        Ok(())
    }

    pub(super) async fn write_all(&mut self, reader: &mut Reader<'_>) -> Result<(), Error> {
        while let Some(batch) = reader.next().await? {
            self.write(&batch)?;
        }
        Ok(())
    }

    fn end(self, last_token: u64) -> Result<Summary, Error> {
        let summary = self.census.summary;
        self.file.end(End { entries: summary.entries, last_token }).map(|()| summary)
    }
}
