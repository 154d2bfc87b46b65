//! A sentinel and a proxy with one defect each, which the checker must detect.

use anyhow::Result;
use ha::Coordinator;
use ha_postgres::plan::{self, PLAN, Plan, Reports, State};
use ha_postgres::sentinel::{self, Decision};
use tokio::net::{TcpListener, TcpStream};

use crate::clients::PROXY;

/// Runs the broken variant that `arguments` select, instead of the real program.
pub(crate) async fn run(arguments: impl Iterator<Item = String>) -> Result<()> {
    let (mut store, part) = ha::Config::default().with_flags(arguments)?;
    store.connect_timeout = Some(std::time::Duration::from_secs(120));
    let node = store.connect().await?;
    if part == ["sentinel"] {
        sentinel::run(&node, promote_the_shortest_log).await
    } else {
        never_cut(&node).await
    }
}

fn promote_the_shortest_log(plan: &Plan, reports: &Reports) -> Decision {
    match sentinel::decide(plan, reports) {
        Decision::Write(next) if next.term > plan.term => {
            let positions = plan.candidates.iter().filter_map(|host| match reports[host].state {
                State::Halted(position) => Some((position, host)),
                _ => None,
            });
            let (fork, worst) = positions.min().unwrap();
            let standbys = plan.candidates.iter().filter(|host| *host != worst).cloned().collect();
            Decision::Write(Plan {
                primary: worst.clone(),
                address: reports[worst].address,
                fork,
                standbys,
                ..next
            })
        }
        decision => decision,
    }
}

/// Routes each new client to the right primary, but never disconnects it.
async fn never_cut(node: &Coordinator) -> Result<()> {
    let listener = TcpListener::bind(PROXY).await?;
    loop {
        let ((mut client, _), plans) = (listener.accept().await?, plan::plans(node)?);
        tokio::spawn(async move {
            let mut server = TcpStream::connect(plans.get(PLAN).await.ok()??.value().route()?).await.ok()?;
            tokio::io::copy_bidirectional(&mut client, &mut server).await.ok()
        });
    }
}
