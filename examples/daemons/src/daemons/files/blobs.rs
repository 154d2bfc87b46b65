//! The blob folder of one host, and the copying of blobs between hosts.
//!
//! A blob is a file named `SHA256-RANDOM`. It never changes, and it gets its name only when it is
//! complete.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use axum::body::Body;
use axum::http::StatusCode;
use futures_util::{StreamExt as _, stream};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use tokio::fs::{self, File};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinSet;

use super::FILES;
use crate::daemons::api::Refusal;
use crate::service::Service;

const CHUNK_BYTES: usize = 64 * 1024;

#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    folder: PathBuf,
    remote: Option<String>,
    rsync: Vec<String>,
    max_bytes: usize,
}

impl Default for Options {
    fn default() -> Self {
        let rsync = ["rsync", "--fsync", "--timeout=10"].map(String::from).into();
        Self { folder: "files".into(), remote: None, rsync, max_bytes: 1 << 30 }
    }
}

#[derive(Debug)]
pub(super) struct Blobs {
    node: ha::Coordinator,
    options: Options,
}

/// A file that is being written. Dropping this deletes it, unless it has become a blob.
struct Partial(PathBuf);

impl Drop for Partial {
    fn drop(&mut self) {
        drop(std::fs::remove_file(&self.0));
    }
}

impl Blobs {
    pub(super) async fn open(service: &Service) -> Result<Self> {
        let mut options: Options = service.settings.table(FILES)?;
        let has_one_box = service.node.capabilities().scope != ha::spi::Scope::Hosts;
        ensure!(
            options.remote.is_some() || has_one_box,
            "set `remote` in [files], so that uploads are copied"
        );
        // rsync would mistake a relative path with a colon for a host.
        options.folder = std::path::absolute(&options.folder)?;
        let partial = options.folder.join("partial");
        drop(fs::remove_dir_all(&partial).await);
        fs::create_dir_all(&partial).await.with_context(|| format!("cannot create {}", partial.display()))?;
        Ok(Self { node: service.node.clone(), options })
    }

    pub(super) async fn list(&self) -> Result<BTreeSet<String>> {
        let (mut entries, mut names) = (fs::read_dir(&self.options.folder).await?, BTreeSet::new());
        while let Some(entry) = entries.next_entry().await? {
            names.extend(entry.file_name().into_string());
        }
        Ok(names)
    }

    pub(super) async fn read(&self, blob: &str) -> Result<Body> {
        let file =
            File::open(self.path(blob)?).await.with_context(|| format!("cannot open the blob {blob}"))?;
        Ok(Body::from_stream(stream::try_unfold(file, async |mut file| {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            file.read_buf(&mut chunk).await.map(|length| (length > 0).then_some((chunk, file)))
        })))
    }

    pub(super) async fn remove(&self, blob: &str) {
        if let Err(error) = async { anyhow::Ok(fs::remove_file(self.path(blob)?).await?) }.await {
            tracing::warn!("cannot delete the blob {blob}: {error}");
        }
    }

    /// Writes an upload to the disk, and returns the name of its blob.
    pub(super) async fn receive(&self, body: Body) -> Result<String, Refusal> {
        let (partial, most) = (self.partial(), self.options.max_bytes);
        let (mut file, mut chunks) = (File::create(&partial.0).await?, body.into_data_stream());
        let (mut hasher, mut length) = (Sha256::new(), 0);
        while let Some(chunk) = chunks.next().await.transpose()? {
            length += chunk.len();
            if length > most {
                return Err(Refusal(
                    StatusCode::PAYLOAD_TOO_LARGE,
                    anyhow!("a file has at most {most} bytes"),
                ));
            }
            hasher.update(&chunk);
            file.write_all(&chunk).await?;
        }
        file.flush().await?;
        let blob = format!("{}-{:016x}", hex(hasher), self.node.runtime().random());
        self.keep(partial, &blob).await?;
        Ok(blob)
    }

    /// Copies a blob to all other hosts, and returns as soon as one has it.
    pub(super) async fn copy_to_another_box(&self, blob: &str) -> Result<()> {
        if self.options.remote.is_none() {
            return Ok(());
        }
        let mut copies = JoinSet::new();
        for remote in self.remotes().await? {
            copies.spawn(rsync(self.options.rsync.clone(), self.path(blob)?, format!("{remote}/").into()));
        }
        let mut error = anyhow!("no other box runs `ha-files`");
        while let Some(copied) = copies.join_next().await {
            let Err(failure) = copied? else {
                copies.detach_all();
                return Ok(());
            };
            error = failure;
        }
        Err(error.context("cannot copy the file to another box"))
    }

    /// Fetches a blob from the first host that has an undamaged copy.
    pub(super) async fn fetch(&self, blob: &str) -> Result<()> {
        let mut error = anyhow!("no other box runs `ha-files`");
        for remote in self.remotes().await? {
            let (partial, from) = (self.partial(), Path::new(&remote).join(blob));
            error = match rsync(self.options.rsync.clone(), from, partial.0.clone()).await {
                Ok(()) if digest(&partial.0).await? == digest_of(blob) => {
                    return self.keep(partial, blob).await;
                }
                Ok(()) => anyhow!("the copy in {remote} is damaged"),
                Err(error) => error,
            };
        }
        Err(error)
    }

    /// The folders of the other hosts, in `rsync` syntax.
    async fn remotes(&self) -> Result<Vec<String>> {
        let Some(remote) = &self.options.remote else { return Ok(Vec::new()) };
        let view = self.node.group(FILES)?.read().await?;
        let others = view.members().filter(|member| member.node != self.node.node());
        let folder_of = |member: &ha::group::Member| {
            let (name, host) =
                (member.node.rsplit_once('/')?.0, member.address.as_ref()?.rsplit_once(':')?.0);
            Some(remote.replace("{host}", host).replace("{box}", name))
        };
        Ok(others.filter_map(folder_of).collect())
    }

    fn partial(&self) -> Partial {
        Partial(self.options.folder.join(format!("partial/{:016x}", self.node.runtime().random())))
    }

    async fn keep(&self, partial: Partial, blob: &str) -> Result<()> {
        File::open(&partial.0).await?.sync_all().await?;
        fs::rename(&partial.0, self.path(blob)?).await?;
        Ok(File::open(&self.options.folder).await?.sync_all().await?)
    }

    /// The name comes from the database, and must not escape the folder.
    fn path(&self, blob: &str) -> Result<PathBuf> {
        ensure!(blob.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-'), "{blob:?} names no blob");
        Ok(self.options.folder.join(blob))
    }
}

async fn rsync(words: Vec<String>, from: PathBuf, to: PathBuf) -> Result<()> {
    let (program, flags) = words.split_first().context("`rsync` in [files] is empty")?;
    let mut command = tokio::process::Command::new(program);
    command.args(flags).arg("--").args([from, to]).stdin(Stdio::null()).kill_on_drop(true);
    let output = command.output().await.with_context(|| format!("cannot run {program:?}"))?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        bail!("{program} has failed ({}): {}", output.status, said.lines().next().unwrap_or_default());
    }
    Ok(())
}

/// The SHA-256 in the name of a blob.
pub(super) fn digest_of(blob: &str) -> &str {
    blob.split_once('-').map_or(blob, |(digest, _)| digest)
}

async fn digest(path: &Path) -> Result<String> {
    let (mut file, mut hasher, mut chunk) = (File::open(path).await?, Sha256::new(), vec![0; CHUNK_BYTES]);
    while let length @ 1.. = file.read(&mut chunk).await? {
        hasher.update(&chunk[..length]);
    }
    Ok(hex(hasher))
}

fn hex(hasher: Sha256) -> String {
    hex::encode(hasher.finalize())
}
