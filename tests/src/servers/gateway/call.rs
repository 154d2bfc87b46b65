//! Forwards one gRPC call, unary or streaming, and its reply.

use std::future;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use h2::client::{ResponseFuture, SendRequest};
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use tokio::sync::{mpsc, watch};

use super::Rule;
use super::fate::{Call, Fate};

/// The length of the prefix of each message: a compression flag and the size.
const PREFIX: usize = 5;

/// One input from the client.
enum Said {
    /// A message with its prefix.
    Message(Bytes),
    /// The client has finished sending.
    All,
    /// The client has cancelled the call.
    GaveUp,
}

/// How the gateway treats the reply.
#[derive(Clone, Debug, PartialEq)]
enum Hearing {
    Everything,
    /// Delays each part of the reply.
    Late(Duration),
    Nothing,
    /// Sends a made-up reply: the message if there is one, then the status.
    Instead(Option<Bytes>, u16, &'static str),
}

/// Forwards the messages of a call to the server as `rule` decides, and the reply back.
///
/// It reads the client's messages at once, so a client that cancels later cannot take them back.
pub(super) async fn carry(
    request: Request<RecvStream>,
    respond: SendResponse<Bytes>,
    server: SendRequest<Bytes>,
    rule: Rule,
) {
    let (head, body) = request.into_parts();
    let path = head.uri.path().to_owned();
    let (said, to_say) = mpsc::unbounded_channel();
    let (hearing, to_hear) = watch::channel(Hearing::Everything);
    let Ok(mut server) = server.ready().await else { return };
    let again = Again { head: head.clone(), server: server.clone() };
    // The headers can go ahead, because the server does nothing before the first message.
    let Ok((answer, to_server)) = server.send_request(Request::from_parts(head, ()), false) else { return };
    drop(server);
    let listen = read(body, said);
    let speak = speak(path, to_say, to_server, hearing, rule, again);
    tokio::join!(listen, speak, reply(answer, respond, to_hear));
}

/// Sends an extra copy of a message, as a call of its own.
struct Again {
    head: Parts,
    server: SendRequest<Bytes>,
}

impl Again {
    /// Sends the copy, and waits until the server has answered it.
    async fn say(&self, message: Bytes) -> Result<(), h2::Error> {
        let mut server = self.server.clone().ready().await?;
        let (answer, mut body) = server.send_request(Request::from_parts(self.head.clone(), ()), false)?;
        body.send_data(message, true)?;
        drain(answer.await?.into_body()).await;
        Ok(())
    }
}

/// Splits the client's data into messages.
async fn read(mut body: RecvStream, said: mpsc::UnboundedSender<Said>) {
    let mut buffer = BytesMut::new();
    let end = loop {
        match body.data().await {
            None => break Said::All,
            Some(Err(_)) => break Said::GaveUp,
            Some(Ok(data)) => {
                // This only lets the client send more, so a failure does not matter.
                body.flow_control().release_capacity(data.len()).ok();
                buffer.extend_from_slice(&data);
                while let Some(length) = first_message(&buffer) {
                    said.send(Said::Message(buffer.split_to(length).freeze())).ok();
                }
            }
        }
    };
    said.send(end).ok();
}

/// The length of the first message with its prefix, if it is complete.
fn first_message(buffer: &[u8]) -> Option<usize> {
    let mut length = buffer.get(1..PREFIX)?;
    let whole = PREFIX + length.get_u32() as usize;
    (buffer.len() >= whole).then_some(whole)
}

/// Asks `rule` about each message, and sends those that pass to the server.
async fn speak(
    path: String,
    mut to_say: mpsc::UnboundedReceiver<Said>,
    mut server: SendStream<Bytes>,
    hearing: watch::Sender<Hearing>,
    rule: Rule,
    again: Again,
) {
    let mut is_lost = false;
    while let Some(said) = to_say.recv().await {
        // If the server is gone, this ends silently. The reply direction informs the client.
        let sent = match said {
            Said::All if is_lost => Ok(()),
            Said::All => server.send_data(Bytes::new(), true),
            Said::GaveUp => {
                server.send_reset(Reason::CANCEL);
                return;
            }
            Said::Message(message) => {
                let fate = rule(&Call { path: &path, message: &message[PREFIX..] });
                match fate {
                    Fate::Pass => {}
                    Fate::LoseRequest => {
                        is_lost = true;
                        hearing.send_replace(Hearing::Nothing);
                        continue;
                    }
                    Fate::LoseReply => drop(hearing.send_replace(Hearing::Nothing)),
                    Fate::DelayReply(delay) => drop(hearing.send_replace(Hearing::Late(delay))),
                    Fate::Delay(delay) => tokio::time::sleep(delay).await,
                    Fate::Hold(gate) => gate.pass().await,
                    Fate::Refuse(status, why) => {
                        hearing.send_replace(Hearing::Instead(None, status, why));
                        server.send_reset(Reason::CANCEL);
                        return;
                    }
                    Fate::Answer(answer) => {
                        hearing.send_replace(Hearing::Instead(Some(answer), 0, ""));
                        server.send_reset(Reason::CANCEL);
                        return;
                    }
                    // If the server is gone, sending the original fails too.
                    Fate::Twice => again.say(message.clone()).await.unwrap_or_default(),
                }
                server.send_data(message, false)
            }
        };
        if sent.is_err() {
            return;
        }
    }
}

/// Delivers, delays, drops or replaces the reply, as `mode` demands.
async fn reply(
    answer: ResponseFuture,
    mut respond: SendResponse<Bytes>,
    mut hearing: watch::Receiver<Hearing>,
) {
    let answered = tokio::select! {
        biased;
        (message, status) = instead(&mut hearing) => {
            let mut response = Response::new(());
            response.headers_mut().insert("content-type", HeaderValue::from_static("application/grpc"));
            if let Some(message) = message {
                if let Ok(mut client) = respond.send_response(response, false) {
                    client.send_data(framed(&message), false).ok();
                    client.send_trailers(status).ok();
                }
                return;
            }
            response.headers_mut().extend(status);
            respond.send_response(response, true).map(drop).ok();
            return;
        }
        answered = answer => answered,
    };
    let is_heard = is_to_hear(&mut hearing).await;
    let Ok(answered) = answered else {
        if is_heard {
            respond.send_reset(Reason::CANCEL);
        }
        return wait_for_end(|cx| respond.poll_reset(cx)).await;
    };
    let (head, body) = answered.into_parts();
    if !is_heard {
        drain(body).await;
        return wait_for_end(|cx| respond.poll_reset(cx)).await;
    }
    let is_all = body.is_end_stream();
    if let Ok(client) = respond.send_response(Response::from_parts(head, ()), is_all)
        && !is_all
    {
        pass_on(body, client, hearing).await;
    }
}

/// Waits until the client cancels. Until then it gets neither a reply nor an error.
async fn wait_for_end(mut poll_reset: impl FnMut(&mut Context<'_>) -> Poll<Result<Reason, h2::Error>>) {
    future::poll_fn(|cx| poll_reset(cx)).await.map(drop).ok();
}

/// Reads and discards the rest of a reply. Dropping the stream would send a reset, which could
/// overtake the request.
async fn drain(mut body: RecvStream) {
    while let Some(Ok(data)) = body.data().await {
        body.flow_control().release_capacity(data.len()).ok();
    }
}

/// Adds the gRPC prefix to a message.
fn framed(message: &[u8]) -> Bytes {
    let mut framed = BytesMut::with_capacity(PREFIX + message.len());
    framed.put_u8(0);
    framed.put_u32(u32::try_from(message.len()).unwrap_or(u32::MAX));
    framed.put_slice(message);
    framed.freeze()
}

/// The trailers that end a call with a made-up status.
fn trailers(status: u16, why: &'static str) -> HeaderMap {
    let why = HeaderValue::from_static(why);
    HeaderMap::from_iter([
        (HeaderName::from_static("grpc-status"), HeaderValue::from(status)),
        (HeaderName::from_static("grpc-message"), why),
    ])
}

/// Waits until the reply is to be replaced, and returns the made-up message and trailers. Never
/// returns otherwise.
async fn instead(hearing: &mut watch::Receiver<Hearing>) -> (Option<Bytes>, HeaderMap) {
    loop {
        if let Hearing::Instead(message, status, why) = hearing.borrow_and_update().clone() {
            return (message, trailers(status, why));
        }
        if hearing.changed().await.is_err() {
            future::pending::<()>().await;
        }
    }
}

/// Forwards the data and the trailers of a reply.
async fn pass_on(mut body: RecvStream, mut client: SendStream<Bytes>, mut hearing: watch::Receiver<Hearing>) {
    loop {
        let data = tokio::select! {
            biased;
            _ = future::poll_fn(|cx| client.poll_reset(cx)) => return drain(body).await,
            (message, status) = instead(&mut hearing) => {
                if let Some(message) = message {
                    client.send_data(framed(&message), false).ok();
                }
                client.send_trailers(status).ok();
                return;
            }
            data = body.data() => data,
        };
        if !is_to_hear(&mut hearing).await {
            drain(body).await;
            return wait_for_end(|cx| client.poll_reset(cx)).await;
        }
        match data {
            Some(Ok(data)) => {
                body.flow_control().release_capacity(data.len()).ok();
                if client.send_data(data, false).is_err() {
                    return drain(body).await;
                }
            }
            Some(Err(_)) => {
                client.send_reset(Reason::CANCEL);
                return;
            }
            None => break,
        }
    }
    let ended = match body.trailers().await {
        Ok(Some(trailers)) => client.send_trailers(trailers),
        Ok(None) => client.send_data(Bytes::new(), true),
        Err(error) => Err(error),
    };
    if ended.is_err() {
        client.send_reset(Reason::CANCEL);
    }
}

/// Whether the client gets the next part of the reply. Waits for the delay first, if there is one.
async fn is_to_hear(hearing: &mut watch::Receiver<Hearing>) -> bool {
    let now = hearing.borrow_and_update().clone();
    match now {
        Hearing::Everything => true,
        Hearing::Late(delay) => {
            tokio::time::sleep(delay).await;
            true
        }
        Hearing::Nothing | Hearing::Instead(..) => false,
    }
}
