//! Stores a [file](super::file): the restore of a backup, or the second half of a [move](super::protocol).

use std::io::{self, BufRead, Read, Seek};
use std::sync::Mutex;

use serde::Serialize;

use super::census::Census;
use super::checks::{self, Obstacles};
use super::file::{self, FileReader, Header};
use super::ledger::{Arrival, Copying, Namespace, Purpose};
use super::link::Access;
use super::read::Reader;
use super::run::Run;
use super::target::{Incoming, Status, Target};
use super::write::Writer;
use super::{Endpoint, Progress, Summary};
use crate::error::{Error, ErrorKind};
use crate::setting::decoded;
use crate::sync::lock;
use crate::time::Timestamp;
use crate::token::Token;

/// A larger base would leave the tokens no room in a signed column.
pub(super) const TOKEN_BASE_MAX: u64 = 1 << 62;

const IMPORT_INTO: &str = "import into";

/// The options of [`Mover::import_with`](super::Mover::import_with). Start from the default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ImportOptions {
    /// A number above all tokens of the source, whose nodes have stopped. A backup needs it, unless it
    /// replaces its own source.
    pub token_base: Option<u64>,
    /// The namespace that the file has, if that is not the one of the mover.
    pub from_namespace: Option<String>,
    /// Deletes the data of the target. The import first closes the target and waits until its nodes have
    /// stopped, and the tokens continue above theirs.
    pub replace: bool,
}

/// What a whole export has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ExportInfo {
    /// The name of its namespace.
    pub namespace: String,
    /// The name of its store.
    pub from: String,
    /// When the export began.
    pub time: Timestamp,
    /// Whether it has retired its source. If not, it is a backup.
    pub has_retired: bool,
    /// The number of entries.
    pub entries: u64,
    /// How many of them are the items of work-sets.
    pub items: u64,
    /// The size of their names and values.
    pub bytes: u64,
    /// The largest token that the source had reached.
    pub last_token: Token,
    #[serde(skip)]
    pub(super) birth: Option<u64>,
}

/// Reads a whole export, as an import does before it changes anything. It blocks, and needs no store.
///
/// # Errors
/// `Corrupt` for a damaged or truncated file, `Incompatible` for one of a later release, and `InvalidInput`
/// if it cannot be read.
pub fn check_export(mut file: impl BufRead) -> Result<ExportInfo, Error> {
    let Contents { header, census, last_token, .. } = Contents::read(&mut file, |_| {})?;
    let Header { namespace, from, time, retired_by, birth, .. } = header;
    let Summary { entries, items, bytes, .. } = census.summary;
    let has_retired = retired_by.is_some();
    Ok(ExportInfo {
        namespace,
        from,
        time,
        has_retired,
        entries,
        items,
        bytes,
        last_token: Token::new(last_token),
        birth,
    })
}

/// What a reading of a whole file has found.
struct Contents {
    header: Header,
    sha1: String,
    census: Census,
    last_token: u64,
}

impl Contents {
    fn read(file: &mut impl BufRead, report: impl Fn(u64)) -> Result<Self, Error> {
        let file = &mut decoded(file);
        let mut reader = FileReader::begin(file)?;
        let mut census = Census::default();
        while let Some(batch) = reader.next(file)? {
            census.add(&batch);
            report(census.summary.entries);
        }
        let (end, sha1) = reader.end.expect("a reader returns no batch only at the end of its file");
        Ok(Self { header: reader.header, sha1, census, last_token: end.last_token })
    }
}

/// A file that is whole, and may be imported.
pub(super) struct Import<R> {
    file: Mutex<R>,
    contents: Contents,
    options: ImportOptions,
}

impl<R: BufRead + Seek> Import<R> {
    pub(super) fn check(
        run: &Run<'_>,
        mut file: R,
        options: &ImportOptions,
        to: &Endpoint,
    ) -> Result<Self, Error> {
        rewind(&mut file)?;
        let contents = Contents::read(&mut file, |entries| run.report(&Progress::Checking { entries }))?;
        let Contents { header: Header { namespace, from, retired_by, .. }, last_token, .. } = &contents;
        let own = run.mover.namespace.as_str();
        let expected = options.from_namespace.as_deref().unwrap_or(own);
        let replaces_source =
            options.replace && namespace == own && [&to.name, &to.name_before_login].contains(&from);
        let reason = match options.token_base {
            _ if namespace != expected => format!(
                "the file has the namespace {namespace:?}, not {expected:?}; name that, or to import it under \
                 another name, say so (in hactl: --from-namespace)"
            ),
            None if retired_by.is_none() && !replaces_source => format!(
                "the export did not retire {from}, which may still grant; stop its nodes, and give a token base \
                 above all its tokens, which had reached {last_token} (in hactl: --source-stopped --token-base BASE)"
            ),
            Some(base) if !(*last_token..=TOKEN_BASE_MAX).contains(&base) => format!(
                "the token base must be between {last_token}, which the source had reached, and {TOKEN_BASE_MAX}"
            ),
            _ => return Ok(Self { file: Mutex::new(file), contents, options: options.clone() }),
        };
        Err(Error::new(ErrorKind::InvalidInput, "import").because(reason))
    }

    pub(super) async fn store(&self, run: &Run<'_>, to: &Endpoint) -> Result<Summary, Error> {
        let Contents { header, sha1, census, .. } = &self.contents;
        let link = run.connect(to, Access::Write).await?;
        let (namespace, has_record) = if self.options.replace {
            Namespace::read_damaged(&link).await?
        } else {
            (Namespace::read(&link).await?, true)
        };
        let mut target = Target { run, link: &link, namespace, copying: Copying::read(&link).await? };
        let from = format!("an export of {}", header.from);
        let (id, purpose) = match target.lost_claim().await? {
            Some(claim) if claim.may_be_done => {
                target.close_for_good(from, sha1.clone()).await?;
                return Err(link.refusal(ErrorKind::InUse, IMPORT_INTO).because(
                    "it has lost its data, and may have granted before; import the file again, with a token base \
                     above those grants",
                ));
            }
            Some(claim) if !self.options.replace => (claim.id, Purpose::Refill),
            _ => {
                let id = self.find_move(&target).await?;
                match target.status(&id).await? {
                    Status::Done(arrival) => return self.repeat(&mut target, &id, &arrival).await,
                    Status::CalledOff => {
                        let refusal = link.refusal(ErrorKind::InUse, IMPORT_INTO);
                        return Err(refusal.because("that import was called off"));
                    }
                    Status::Pending => {}
                    Status::Unknown => self.prepare(&target, has_record).await?,
                }
                (id, if self.options.replace { Purpose::Replace } else { Purpose::Fill })
            }
        };
        let incoming = Incoming { id: id.clone(), from, origin: sha1.clone(), last_token: self.last_token() };
        target.claim(incoming, purpose, census.summary.entries).await?;
        self.copy(&mut target).await?;

        run.report(&Progress::Verifying);
        link.page_size.expect_values_up_to(census.largest_value());
        if Reader::of_copy(&link).count().await?.digest != census.digest {
            return Err(target.discard_copy().await);
        }
        target.namespace.birth = header.birth.or(target.namespace.birth);
        target.decide(&id, &census.summary, self.last_token(), header.ancestors.clone()).await
    }

    /// Returns the id of this import. Each restore of a backup, and each replacement, is a move of its own.
    async fn find_move(&self, target: &Target<'_>) -> Result<String, Error> {
        let Contents { header, sha1, .. } = &self.contents;
        let retired_by = if self.options.replace { None } else { header.retired_by.as_deref() };
        if let Some(id) = retired_by.or_else(|| target.arriving_from(sha1)) {
            return Ok(id.to_owned());
        }
        let mut id = target.run.claim().map(|claim| claim.id);
        if id.is_none() && !self.options.replace && target.namespace.closed.is_none() {
            let done = Arrival::latest(target.link).await?.filter(|arrival| arrival.origin == *sha1);
            id = done.and_then(|mut arrival| arrival.moves.pop());
        }
        Ok(id.unwrap_or_else(|| target.run.id.clone()))
    }

    /// Does all that can refuse or delay a new import before it closes the target.
    async fn prepare(&self, target: &Target<'_>, has_record: bool) -> Result<(), Error> {
        let Contents { header, census, last_token, .. } = &self.contents;
        let mut obstacles = Obstacles::default();
        if self.options.replace {
            let has_bound = self.options.token_base.is_some() || header.retired_by.is_some();
            if !(has_bound || (has_record && knows_tokens(target, *last_token).await?)) {
                return Err(target.link.refusal(ErrorKind::InvalidInput, IMPORT_INTO).because(format_args!(
                    "it no longer knows how far its tokens had got; give a token base above all of them, which \
                     had reached {last_token} at the export (in hactl: --source-stopped --token-base BASE)"
                )));
            }
            obstacles.note(target.check_closure(&header.ancestors).await)?;
            obstacles.note(target.link.check_rights().await)?;
        } else {
            target.check_unused(&header.ancestors, &mut obstacles).await?;
        }
        checks::of_room(target, census, &mut obstacles).await?;
        obstacles.into_result().map_err(|error| self.offer_replacement(error))?;
        target.link.prepare().await
    }

    /// Ends an import that is decided. A later command must not pass for a restore that it has not made.
    async fn repeat(&self, target: &mut Target<'_>, id: &str, arrival: &Arrival) -> Result<Summary, Error> {
        let summary = target.open(id, arrival).await?;
        if !summary.was_done {
            return Ok(summary);
        }
        let has_data = Reader::of_copy(target.link).count().await?.digest == self.contents.census.digest;
        if has_data && arrival.last_token >= self.last_token() {
            return Ok(summary);
        }
        let refusal = target.link.refusal(ErrorKind::InUse, IMPORT_INTO);
        let refusal = refusal.because("it has got this file before, and has other data or tokens by now");
        let refusal = self.offer_replacement(refusal);
        if self.contents.header.retired_by.is_none() {
            return Err(refusal);
        }
        // A script repeats the import of a move until it succeeds, and the nodes may have started by then.
        target.run.caution(format_args!("nothing was restored: {}", refusal.reason()));
        Ok(summary)
    }

    fn offer_replacement(&self, error: Error) -> Error {
        if self.options.replace || error.kind() != ErrorKind::InUse {
            return error;
        }
        let reason =
            format!("{}; to lose what it has, replace the namespace (in hactl: --replace)", error.reason());
        error.because(reason)
    }

    async fn copy(&self, target: &mut Target<'_>) -> Result<(), Error> {
        rewind(&mut *lock(&self.file))?;
        let file = &mut decoded(Locking(&self.file));
        let mut reader = FileReader::begin(file)?;
        let mut writer = Writer::begin(target, self.contents.sha1.clone()).await?;
        while let Some(batch) = reader.next(file)? {
            writer.write(batch).await?;
        }
        writer.commit().await
    }

    fn last_token(&self) -> u64 {
        self.options.token_base.unwrap_or(self.contents.last_token)
    }
}

/// Locks the file for each read, so that a reader can be kept across an await.
struct Locking<'a, R>(&'a Mutex<R>);

impl<R: Read> Read for Locking<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        lock(self.0).read(buffer)
    }
}

/// Whether the tokens of `target` have continued without a break since they were at `last_token`.
async fn knows_tokens(target: &Target<'_>, last_token: u64) -> Result<bool, Error> {
    // A record that is younger than the backup, and that no import has written, follows a loss of data.
    if target.namespace.created() > last_token && Arrival::latest(target.link).await?.is_none() {
        return Ok(false);
    }
    if target.last_token().await? < last_token {
        // Some stores show their present revision only to a writer.
        checks::probe(target, 1, bytes::Bytes::from_static(b"x")).await?;
    }
    Ok(target.last_token().await? >= last_token)
}

fn rewind(file: &mut impl Seek) -> Result<(), Error> {
    file.rewind().map_err(file::failed("read the export from its start"))
}
