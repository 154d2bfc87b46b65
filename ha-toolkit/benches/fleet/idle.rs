//! The idle nodes: this program, started again. Each node has its own session, thread and connection.

use std::any::Any;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use ha::election::Observation;
use ha::group::Profile;
use ha_conformance::figures::{Failure, failed};

/// The lock that waiters never get.
pub(crate) const LOCK: &str = "held";

/// In the environment of a child: its first node, the one behind its last, and the URL.
const NODES: &str = "HA_BENCH_NODES";

#[derive(Default)]
pub(crate) struct Fleet {
    children: Vec<Child>,
    size: usize,
}

impl Fleet {
    pub(crate) fn size(&self) -> usize {
        self.size
    }

    pub(crate) fn processes(&self) -> Vec<u32> {
        self.children.iter().map(Child::id).collect()
    }

    /// Returns when the nodes are there.
    pub(crate) fn grow(&mut self, url: &str, size: usize, each_a_process: bool) -> Result<(), Failure> {
        while self.size < size {
            let end = if each_a_process { self.size + 1 } else { size };
            let mut command = Command::new(std::env::current_exe()?);
            command
                .env(NODES, format!("{} {end} {url}", self.size))
                .stdin(Stdio::piped())
                .stdout(Stdio::piped());
            let mut child = command.spawn()?;
            let output = child.stdout.take();
            self.children.push(child);
            output
                .and_then(|it| BufReader::new(it).lines().next())
                .ok_or_else(|| failed("start idle nodes"))??;
            self.size = end;
        }
        Ok(())
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        for child in &mut self.children {
            drop(child.kill().and_then(|()| child.wait()));
        }
    }
}

/// What this process has to do if it is a child.
pub(crate) fn as_child() -> Option<impl Future<Output = Result<(), Failure>>> {
    let order = std::env::var(NODES).ok()?;
    Some(async move {
        let [first, end, url] = order.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            return Err(failed("read the order"));
        };
        let mut nodes = Vec::new();
        for number in first.parse()?..end.parse()? {
            nodes.push(node(url, number).await?);
        }
        println!("ready");
        // The input is closed when the parent is gone.
        tokio::task::spawn_blocking(|| std::io::stdin().read_line(&mut String::new())).await??;
        Ok(())
    })
}

async fn node(url: &str, number: usize) -> Result<Box<dyn Any>, Failure> {
    let builder = ha::builder().node(format!("idle-{number}")).connect_timeout(Duration::from_secs(60));
    Ok(match number % 3 {
        0 => {
            let node = builder.observer().connect(url).await?;
            let mut observer = node.election("quiet")?.observe();
            while observer.current() != Observation::Vacant {
                observer.next().await.ok_or_else(|| failed("observe"))?;
            }
            Box::new((observer, node))
        }
        1 => {
            let node = builder.connect(url).await?;
            Box::new((node.group("idle")?.join(Profile::new()).await?, node))
        }
        _ => {
            let node = builder.connect(url).await?;
            let lock = node.mutex(LOCK)?;
            Box::new((tokio::spawn(async move { lock.acquire().await }), node))
        }
    })
}
