//! The requests for one report.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;

use tokio::sync::OnceCell;

use super::{AsOf, Holder, Paged, ProcessInfo, Report};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::runtime::BoxFuture;
use crate::session::commands::{self, Command};
use crate::session::crashes::{CrashRecord, crashes};
use crate::session::{Client, Kind, Shared, registration};
use crate::spi::{CollectionPage, Entry, Page, Risk, StoreCondition};
use crate::time::Timestamp;
use crate::token::Token;

/// How many reads a report has under way. It leaves most of the throttle to the recipes.
const AT_ONCE: usize = 32;

/// Reads for one report, and records the newest revision that it has seen.
pub(crate) struct Reading {
    client: Arc<Client>,
    began: Timestamp,
    revision: AtomicU64,
    token_base: AtomicU64,
    commands: OnceCell<Vec<Command>>,
    crashes: OnceCell<Vec<CrashRecord>>,
    processes: OnceCell<Vec<ProcessInfo>>,
    second_store: Option<Box<Self>>,
}

impl Reading {
    pub(crate) fn begin(shared: &Arc<Shared>) -> Self {
        Self {
            client: Client::of(shared),
            began: shared.timestamp(),
            revision: AtomicU64::new(0),
            token_base: AtomicU64::new(0),
            commands: OnceCell::new(),
            crashes: OnceCell::new(),
            processes: OnceCell::new(),
            second_store: None,
        }
    }

    /// Also reads the elections on two stores from the `second` one.
    pub(crate) fn with_second_store(self, second: Option<&Arc<Shared>>) -> Self {
        Self { second_store: second.map(Self::begin).map(Box::new), ..self }
    }

    pub(crate) fn second_store(&self) -> Option<&Self> {
        self.second_store.as_deref()
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        self.client.shared()
    }

    pub(crate) fn began(&self) -> Timestamp {
        self.began
    }

    pub(crate) async fn page(&self, collection: &Collection, page: Page) -> Result<Paged<Entry>, Error> {
        self.token_base
            .fetch_max(self.shared().life().map_or(0, |life| life.token_base()), Ordering::Relaxed);
        let listing = self.client.list(collection.clone(), page).await?;
        self.revision.fetch_max(listing.revision().as_u64(), Ordering::Relaxed);
        let last = if listing.has_more() { listing.entries().last() } else { None };
        Ok(Paged { next: last.map(|last| last.key().name().to_string()), items: listing.into_entries() })
    }

    pub(crate) async fn one(&self, key: &Key) -> Result<Option<Entry>, Error> {
        Ok(self.page(key.collection(), Page::only(key.name().clone())).await?.items.pop())
    }

    pub(crate) async fn all(&self, collection: &Collection) -> Result<Vec<Entry>, Error> {
        let mut entries = Vec::new();
        let mut page = Page::by_name(Page::MAX_LIMIT);
        loop {
            let Paged { items, next } = self.page(collection, page).await?;
            entries.extend(items);
            let Some(last) = next else { return Ok(entries) };
            page = Page::after(Name::internal(last), Page::MAX_LIMIT);
        }
    }

    /// Reads the names of `page`, and moves it on; `None` at the end.
    pub(crate) async fn names(&self, page: &mut Option<CollectionPage>) -> Result<Option<Vec<Name>>, Error> {
        let Some(asked) = page.clone() else { return Ok(None) };
        if !self.shared().capabilities().lists_collections {
            return Err(Error::new(ErrorKind::Unsupported, "list names")
                .because("this backend cannot list collections; inspect each recipe by name"));
        }
        let names = self.client.collections(asked.clone()).await?;
        self.revision.fetch_max(names.revision().as_u64(), Ordering::Relaxed);
        *page = names.next().map(|cursor| asked.clone().from(cursor.clone()));
        let mut names = names.into_names();
        if asked.prefix().first().is_some_and(|kind| kind.as_str() == Kind::WorkSet.segment()) {
            // The `ha.add` of earlier releases accepts such a name, which no process can open.
            names.retain(|name| !name.as_str().starts_with(Name::RESERVED_PREFIX));
        }
        Ok(Some(names))
    }

    pub(crate) async fn commands(&self) -> Result<&[Command], Error> {
        let read =
            async { Ok(self.all(&commands::collection()).await?.iter().filter_map(Command::of).collect()) };
        self.commands.get_or_try_init(|| read).await.map(Vec::as_slice)
    }

    pub(crate) async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        self.client.condition().await
    }

    pub(crate) async fn risks(&self) -> Result<Vec<Risk>, Error> {
        self.client.risks().await
    }

    /// The reported crashes, the oldest first.
    pub(crate) async fn crashes(&self) -> Result<&[CrashRecord], Error> {
        let read = async {
            let mut records: Vec<_> =
                self.all(&crashes()).await?.iter().filter_map(CrashRecord::of).collect();
            records.sort_by_key(|record| record.revision);
            Ok(records)
        };
        self.crashes.get_or_try_init(|| read).await.map(Vec::as_slice)
    }

    /// The process that has the name `node`.
    pub(crate) async fn process(&self, node: &Name) -> Result<Option<ProcessInfo>, Error> {
        Ok(ProcessInfo::of(node, &self.all(registration::key(node).collection()).await?))
    }

    /// The processes of all nodes.
    pub(crate) async fn processes(&self) -> Result<&[ProcessInfo], Error> {
        let read = async {
            let mut processes = Vec::new();
            let mut page = Kind::Node.first_page();
            while let Some(nodes) = self.names(&mut page).await? {
                processes
                    .extend(each(&nodes, |node| Box::pin(self.process(node))).await?.into_iter().flatten());
            }
            Ok(processes)
        };
        self.processes.get_or_try_init(|| Box::pin(read)).await.map(Vec::as_slice)
    }

    /// The process that has `session`, as far as the backend can tell.
    pub(crate) async fn process_of(&self, session: &str) -> Result<Option<&ProcessInfo>, Error> {
        if !self.shared().capabilities().lists_collections {
            return Ok(None);
        }
        Ok(self.processes().await?.iter().find(|process| process.session == session))
    }

    /// The token that a revision, or the number of a step, stands for.
    pub(crate) fn token(&self, number: u64) -> Token {
        Token::new(number.saturating_add(self.token_base.load(Ordering::Relaxed)))
    }

    pub(crate) fn holder(
        &self,
        entry: Entry,
        node: String,
        since: Option<Timestamp>,
        note: Option<String>,
    ) -> Holder {
        let session = entry.owner().map(ToString::to_string).unwrap_or_default();
        Holder {
            node,
            session,
            token: self.token(entry.created().as_u64()),
            since,
            note,
            stamp: entry.stamp().clone(),
        }
    }

    pub(crate) fn report<T>(&self, found: T) -> Report<T> {
        let revision = self.revision.load(Ordering::Relaxed);
        let generation = self.shared().lineage().generation();
        Report {
            format: 1,
            as_of: AsOf { time: self.began, revision, generation },
            found,
            wishes: Vec::new(),
            problems: Vec::new(),
        }
    }

    /// The report on one thing, with the commands that concern it.
    pub(crate) async fn report_on<T>(&self, kind: Kind, name: &Name, found: T) -> Result<Report<T>, Error> {
        let commands = self.commands().await?.iter().filter(|command| command.concerns(kind, name.as_str()));
        Ok(Report { wishes: commands.cloned().collect(), ..self.report(found) })
    }
}

/// Reads something for each of `inputs`, several at a time. The results have the same order.
pub(crate) async fn each<'a, I, T>(
    inputs: &'a [I],
    read: impl Fn(&'a I) -> BoxFuture<'a, Result<T, Error>>,
) -> Result<Vec<T>, Error> {
    let mut results = Vec::with_capacity(inputs.len());
    for batch in inputs.chunks(AT_ONCE) {
        let mut reads: Vec<_> = batch.iter().map(|input| (read(input), Poll::Pending)).collect();
        poll_fn(|cx| {
            for (read, result) in reads.iter_mut().filter(|(_, result)| result.is_pending()) {
                *result = read.as_mut().poll(cx);
            }
            if reads.iter().all(|(_, result)| result.is_ready()) { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        for (_, result) in reads {
            if let Poll::Ready(result) = result {
                results.push(result?);
            }
        }
    }
    Ok(results)
}
