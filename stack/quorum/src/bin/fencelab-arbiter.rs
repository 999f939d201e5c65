//! The arbiter on TCP.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use clap::Parser;
use fencelab_quorum::arbiter::Arbiter;
use fencelab_quorum::qnet::{Message, PORT};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::timeout;

const CONNECTIONS_MAX: usize = 1000;
/// This is longer than the longest heartbeat.
const SILENCE_MAX: Duration = Duration::from_secs(300);

/// Give a vote to one partition of each cluster. fencelab-qdevice and corosync-qdevice can ask for it.
#[derive(Parser)]
#[command(name = "fencelab-arbiter", version)]
struct Options {
    /// The address to listen on. There is no TLS and no login, so only the clusters should be able to reach it.
    #[arg(long, value_name = "ADDRESS:PORT", default_value_t = ([127, 0, 0, 1], PORT).into())]
    listen: SocketAddr,
}

fn main() -> ExitCode {
    let options = Options::parse();
    fencelab_host::daemon("arbiter", || serve(options.listen))
}

#[tokio::main(flavor = "current_thread")]
async fn serve(address: SocketAddr) -> anyhow::Result<()> {
    let listener = TcpListener::bind(address).await.with_context(|| format!("cannot listen on {address}"))?;
    tracing::info!("Listening on {}", listener.local_addr()?);
    let (mut arbiter, started, mut ticks) =
        (Arbiter::default(), Instant::now(), tokio::time::interval(Duration::from_millis(100)));
    let (mut connections, mut last, (inbox, mut received)) = (HashMap::new(), 0, channel(64));
    loop {
        tokio::select! {
            Ok((stream, peer)) = listener.accept(), if connections.len() < CONNECTIONS_MAX => {
                last += 1;
                tracing::info!("Connection {last} comes from {peer}");
                let (outbox, queued) = channel(64);
                connections.insert(last, outbox);
                tokio::spawn(relay(last, stream, inbox.clone(), queued));
            }
            Some((id, message)) = received.recv() => match message {
                Some(message) => arbiter.receive(started.elapsed(), id, &message),
                None => arbiter.close(id),
            },
            _ = ticks.tick() => arbiter.tick(started.elapsed()),
        }
        for (id, message) in arbiter.outbox.drain(..) {
            if connections
                .get(&id)
                .zip(message)
                .is_none_or(|(outbox, message)| outbox.try_send(message).is_err())
            {
                connections.remove(&id);
            }
        }
    }
}

async fn relay(
    id: u64,
    mut stream: TcpStream,
    inbox: Sender<(u64, Option<Message>)>,
    mut queued: Receiver<Message>,
) {
    let _ = stream.set_nodelay(true);
    let mut bytes = Vec::new();
    let reason = loop {
        let step = async {
            tokio::select! {
                read = stream.read_buf(&mut bytes) => ensure!(read? > 0, "the node has closed it"),
                next = queued.recv() => stream.write_all(&next.context("the node was silent or refused")?.encode()).await?,
            }
            while let Some(message) = Message::take(&mut bytes)? {
                inbox.send((id, Some(message))).await?;
            }
            Ok(())
        };
        if let Err(error) = timeout(SILENCE_MAX, step).await.context("the node is silent").flatten() {
            break error;
        }
    };
    tracing::info!("Connection {id} has ended: {reason}");
    let _ = inbox.send((id, None)).await;
}
