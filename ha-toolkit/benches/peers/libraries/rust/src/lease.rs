//! kube-leader-election. As in its examples, it asks for the Lease three times in each ttl.

use std::time::Duration;

use kube::Client;
use kube::config::Kubeconfig;
use kube_leader_election::{LeaseLock, LeaseLockParams, LeaseLockResult};
use tokio::sync::oneshot;

use crate::Failure;

pub(crate) async fn serve(kubeconfig: &str, ttl: Duration) -> Result<(), Failure> {
    let (client, mut held) = (Client::try_from(Kubeconfig::read_from(kubeconfig)?)?, None);
    for line in std::io::stdin().lines() {
        let line = line?;
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["connect"] => drop(client.apiserver_version().await?),
            ["acquire", name] => {
                let holder_id = format!("node-{}", std::process::id());
                let params = LeaseLockParams { holder_id, lease_name: name.to_owned(), lease_ttl: ttl };
                let lease = LeaseLock::new(client.clone(), "default", params);
                while !matches!(lease.try_acquire_or_renew().await?, LeaseLockResult::Acquired(_)) {
                    tokio::time::sleep(ttl / 3).await;
                }
                let (stop, stopped) = oneshot::channel();
                held = Some((stop, tokio::spawn(hold(lease, ttl, stopped))));
            }
            ["stop"] => {
                if let Some((stop, holding)) = held.take() {
                    drop(stop);
                    holding.await??;
                }
            }
            _ => return Err(format!("unknown command {line:?}").into()),
        }
        println!("ok");
    }
    Ok(())
}

async fn hold(lease: LeaseLock, ttl: Duration, mut stopped: oneshot::Receiver<()>) -> Result<(), Failure> {
    while tokio::time::timeout(ttl / 3, &mut stopped).await.is_err() {
        lease.try_acquire_or_renew().await?;
    }
    Ok(lease.step_down().await?)
}
