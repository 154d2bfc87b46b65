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

use super::{Call, Fate, Rule};

/// The length of the prefix of each message: a compression flag and the size.
const PREFIX: usize = 5;

/// One input from the client.
enum Input {
    /// A message with its prefix.
    Message(Bytes),
    /// The client has finished sending.
    Finished,
    /// The client has cancelled the call.
    Cancelled,
}

/// How the gateway treats the reply.
#[derive(Clone, Debug, PartialEq)]
enum ReplyMode {
    Deliver,
    /// Delays each part of the reply.
    Delay(Duration),
    Discard,
    /// Sends a made-up reply: the message if there is one, then the status.
    Replace {
        message: Option<Bytes>,
        status: u16,
        why: &'static str,
    },
}

/// Forwards the messages of a call to the server as `rule` decides, and the reply back.
///
/// It reads the client's messages at once, so a client that cancels later cannot take them back.
pub(super) async fn forward(
    request: Request<RecvStream>,
    respond: SendResponse<Bytes>,
    server: SendRequest<Bytes>,
    rule: Rule,
) {
    let (head, body) = request.into_parts();
    let path = head.uri.path().to_owned();
    let (input, inputs) = mpsc::unbounded_channel();
    let (mode, reply_mode) = watch::channel(ReplyMode::Deliver);
    let Ok(mut server) = server.ready().await else { return };
    let duplicator = Duplicator { head: head.clone(), server: server.clone() };
    // The headers can go ahead, because the server does nothing before the first message.
    let Ok((answer, to_server)) = server.send_request(Request::from_parts(head, ()), false) else { return };
    drop(server);
    let reading = read(body, input);
    let forwarding = forward_requests(path, inputs, to_server, mode, rule, duplicator);
    tokio::join!(reading, forwarding, reply(answer, respond, reply_mode));
}

/// Sends an extra copy of a message, as a call of its own.
struct Duplicator {
    head: Parts,
    server: SendRequest<Bytes>,
}

impl Duplicator {
    /// Sends the copy, and waits until the server has answered it.
    async fn send(&self, message: Bytes) -> Result<(), h2::Error> {
        let mut server = self.server.clone().ready().await?;
        let (answer, mut body) = server.send_request(Request::from_parts(self.head.clone(), ()), false)?;
        body.send_data(message, true)?;
        drain(answer.await?.into_body()).await;
        Ok(())
    }
}

/// Splits the client's data into messages.
async fn read(mut body: RecvStream, input: mpsc::UnboundedSender<Input>) {
    let mut buffer = BytesMut::new();
    let end = loop {
        match body.data().await {
            None => break Input::Finished,
            Some(Err(_)) => break Input::Cancelled,
            Some(Ok(data)) => {
                // This only lets the client send more, so a failure does not matter.
                body.flow_control().release_capacity(data.len()).ok();
                buffer.extend_from_slice(&data);
                while let Some(length) = first_message(&buffer) {
                    input.send(Input::Message(buffer.split_to(length).freeze())).ok();
                }
            }
        }
    };
    input.send(end).ok();
}

/// The length of the first message with its prefix, if it is complete.
fn first_message(buffer: &[u8]) -> Option<usize> {
    let mut length = buffer.get(1..PREFIX)?;
    let whole = PREFIX + length.get_u32() as usize;
    (buffer.len() >= whole).then_some(whole)
}

/// Asks `rule` about each message, and sends those that pass to the server.
async fn forward_requests(
    path: String,
    mut inputs: mpsc::UnboundedReceiver<Input>,
    mut server: SendStream<Bytes>,
    mode: watch::Sender<ReplyMode>,
    rule: Rule,
    duplicator: Duplicator,
) {
    let has_token = duplicator.head.headers.contains_key("token");
    let mut is_lost = false;
    while let Some(input) = inputs.recv().await {
        // If the server is gone, this ends silently. The reply direction informs the client.
        let sent = match input {
            Input::Finished if is_lost => Ok(()),
            Input::Finished => server.send_data(Bytes::new(), true),
            Input::Cancelled => {
                server.send_reset(Reason::CANCEL);
                return;
            }
            Input::Message(message) => {
                let fate = rule(&Call { path: &path, message: &message[PREFIX..], has_token });
                match fate {
                    Fate::Pass => {}
                    Fate::LoseRequest => {
                        is_lost = true;
                        mode.send_replace(ReplyMode::Discard);
                        continue;
                    }
                    Fate::LoseReply => drop(mode.send_replace(ReplyMode::Discard)),
                    Fate::DelayReply(delay) => drop(mode.send_replace(ReplyMode::Delay(delay))),
                    Fate::Delay(delay) => tokio::time::sleep(delay).await,
                    Fate::Hold(gate) => gate.pass().await,
                    Fate::Refuse(status, why) => {
                        mode.send_replace(ReplyMode::Replace { message: None, status, why });
                        server.send_reset(Reason::CANCEL);
                        return;
                    }
                    Fate::Answer(answer) => {
                        mode.send_replace(ReplyMode::Replace { message: Some(answer), status: 0, why: "" });
                        server.send_reset(Reason::CANCEL);
                        return;
                    }
                    // If the server is gone, sending the original fails too.
                    Fate::Twice => duplicator.send(message.clone()).await.unwrap_or_default(),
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
    mut mode: watch::Receiver<ReplyMode>,
) {
    let answered = tokio::select! {
        biased;
        (message, status) = replacement(&mut mode) => {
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
    let is_delivered = should_deliver(&mut mode).await;
    let Ok(answered) = answered else {
        if is_delivered {
            respond.send_reset(Reason::CANCEL);
        }
        return wait_for_end(|cx| respond.poll_reset(cx)).await;
    };
    let (head, body) = answered.into_parts();
    if !is_delivered {
        drain(body).await;
        return wait_for_end(|cx| respond.poll_reset(cx)).await;
    }
    let is_complete = body.is_end_stream();
    if let Ok(client) = respond.send_response(Response::from_parts(head, ()), is_complete)
        && !is_complete
    {
        forward_reply_body(body, client, mode).await;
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
async fn replacement(mode: &mut watch::Receiver<ReplyMode>) -> (Option<Bytes>, HeaderMap) {
    loop {
        if let ReplyMode::Replace { message, status, why } = mode.borrow_and_update().clone() {
            return (message, trailers(status, why));
        }
        if mode.changed().await.is_err() {
            future::pending::<()>().await;
        }
    }
}

/// Forwards the data and the trailers of a reply.
async fn forward_reply_body(
    mut body: RecvStream,
    mut client: SendStream<Bytes>,
    mut mode: watch::Receiver<ReplyMode>,
) {
    loop {
        let data = tokio::select! {
            biased;
            _ = future::poll_fn(|cx| client.poll_reset(cx)) => return drain(body).await,
            (message, status) = replacement(&mut mode) => {
                if let Some(message) = message {
                    client.send_data(framed(&message), false).ok();
                }
                client.send_trailers(status).ok();
                return;
            }
            data = body.data() => data,
        };
        if !should_deliver(&mut mode).await {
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
async fn should_deliver(mode: &mut watch::Receiver<ReplyMode>) -> bool {
    let now = mode.borrow_and_update().clone();
    match now {
        ReplyMode::Deliver => true,
        ReplyMode::Delay(delay) => {
            tokio::time::sleep(delay).await;
            true
        }
        ReplyMode::Discard | ReplyMode::Replace { .. } => false,
    }
}
