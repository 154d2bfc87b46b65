//! The Rust column of `interfaces.py`. It is in this package so that it is built as the wheel is.
//!
//! The arguments are a URL, a work, a name and a count. It prints how many seconds the work took.
#![expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
#![expect(clippy::print_stdout, reason = "the caller reads the result")]

use std::error::Error;
use std::time::{Duration, Instant};

use ha::Coordinator;
use ha::group::Profile;
use ha::job::Schedule;
use ha::work_set::{Item, OnDeadLetter};

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

const HANDLERS: usize = 8;
const KEYS: u32 = 10;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [url, work, name, count] = &arguments[..] else {
        return Err("run `cargo xtask bench interfaces`".into());
    };
    let count = count.parse()?;
    let node = ha::builder().connect(url).await?;
    let time = match work.as_str() {
        "partitions" => partitions(&node, name, count).await?,
        "items" | "keys" | "tolerance" => items(&node, work, name, count).await?,
        _ => calls(&node, work, name, count).await?,
    };
    println!("{}", time.as_secs_f64());
    Ok(node.shutdown(Duration::from_secs(10)).await?)
}

async fn calls(node: &Coordinator, work: &str, name: &str, count: u32) -> Result<Duration> {
    let values = node.store().documents(name)?;
    let queue = node.work_set(name)?;
    let registry = node.registry(name)?;
    let rate = node.rate_limit(name, "1000000/s".parse()?)?;
    let hourly = Schedule::every(Duration::from_secs(3_600))?;
    let start = Instant::now();
    for number in 0..count {
        let new = format!("{name}-{number}");
        match work {
            "mutex" => node.mutex(&new)?.acquire().await?.release().await?,
            "read" => node.rw_lock(&new)?.read().await?.release().await?,
            "permit" => node.semaphore(&new, 3)?.acquire().await?.release().await?,
            "slot" => node.slots(&new, 3)?.acquire().await?.release().await?,
            "election" => node.election(&new)?.campaign().await?.resign().await?,
            "group" => node.group(&new)?.join(Profile::new()).await?.leave().await?,
            "job" => node.job(&new, hourly.clone())?.next().await?.finish().await?,
            "rate" => rate.acquire().await?,
            "put" => values.put(&new, &number).await?,
            "publish" => registry.publish(&new, "10.0.0.1:80").await?,
            "add" => _ = queue.add(&new, &number).await?,
            _ => return Err(format!("there is no work {work:?}").into()),
        }
    }
    Ok(start.elapsed())
}

async fn partitions(node: &Coordinator, name: &str, count: u32) -> Result<Duration> {
    let start = Instant::now();
    let mut ownership = node.partitions(name, count)?.join().await?;
    let mut owned = Vec::new();
    for _ in 0..count {
        owned.push(ownership.next().await.ok_or("the node has stopped")?);
    }
    Ok(start.elapsed())
}

async fn items(node: &Coordinator, work: &str, name: &str, count: u32) -> Result<Duration> {
    let queue = node.work_set::<u32>(name)?;
    if work == "keys" {
        queue.enable_keys(OnDeadLetter::Block).await?;
        queue.set_default_key_limit(2).await?;
    }
    if work == "tolerance" {
        queue.set_outage_tolerance(Some(Duration::from_secs(60))).await?;
    }
    let item = |number: u32| {
        let item = Item::new(number.to_string(), number);
        if work == "keys" { item.key((number % KEYS).to_string()) } else { item }
    };
    queue.add_all((0..count).map(item)).await?;
    let (handled, mut each) = tokio::sync::mpsc::unbounded_channel();
    let runner = queue.run_with(HANDLERS, handled, |handled, _| async move { Ok(handled.send(())?) });
    let all = async {
        for _ in 0..count {
            each.recv().await;
        }
    };
    let start = Instant::now();
    tokio::select! {
        ended = runner => ended?,
        () = all => {}
    }
    Ok(start.elapsed())
}
