//! Locks: three nodes increment one counter, and lose no update.
#![expect(clippy::print_stdout, reason = "an example prints what happens")]

use std::cell::Cell;
use std::time::Duration;

#[tokio::main]
async fn main() -> Result<(), ha::Error> {
    // With a store on the network, these would be three processes, and this a row in a database.
    let counter = Cell::new(0);
    tokio::try_join!(count("box-1", &counter), count("box-2", &counter), count("box-3", &counter))?;
    println!("counted to {}", counter.get());
    Ok(())
}

/// Increments the counter five times. Without the mutex, the nodes would overwrite each other.
async fn count(name: &str, counter: &Cell<u64>) -> Result<(), ha::Error> {
    let node = ha::builder().node(name).connect("memory:").await?;
    let mutex = node.mutex("counter")?;
    for _ in 0..5 {
        let guard = mutex.acquire().await?;
        let next = counter.get() + 1;
        tokio::time::sleep(Duration::from_millis(10)).await;
        // A real database should check the token, because a frozen holder can lose its lock.
        counter.set(next);
        println!("{name} counts {next}, token {}", guard.token());
        guard.release().await?;
    }
    node.shutdown(Duration::from_secs(5)).await
}
