//! Calls over gRPC: a message there and an answer back, or a stream of both, encoded by `prost`.

use std::fmt;
use std::marker::PhantomData;

use bytes::Buf;
use futures_util::Stream;
use http::uri::PathAndQuery;
use prost::Message;
use tonic::client::Grpc;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use super::budget::{self, ANSWER_BYTES_MAX};
use super::transport::without_token;

/// A message that a method of the server takes.
pub trait Method: Message + Default + 'static {
    /// What the method answers.
    type Answer: Message + Default + 'static;
    /// Where it is, such as `/etcdserverpb.KV/Txn`.
    const PATH: &'static str;
}

/// Sends `message` with the token of a login, if there is one, and waits for the answer.
///
/// A method that takes a stream gets a stream of one message.
///
/// # Errors
/// What the server answered instead, or why the connection failed.
pub async fn call<M: Method>(
    channel: &Channel,
    message: M,
    token: Option<AsciiMetadataValue>,
) -> Result<M::Answer, Status> {
    let mut client = ready(channel).await?;
    let answer = client.unary(request(message, token.clone()), path::<M>(), Prost::<M>(PhantomData)).await;
    Ok(answer.map_err(|status| without_token(token, status))?.into_inner())
}

/// Opens a stream of `messages`. Returns once the server has begun to answer, which it does after the first message.
///
/// # Errors
/// What the server answered instead, or why the connection failed.
pub async fn stream<M: Method>(
    channel: &Channel,
    messages: impl Stream<Item = M> + Send + 'static,
    token: Option<AsciiMetadataValue>,
) -> Result<Streaming<M::Answer>, Status> {
    let mut client = ready(channel).await?;
    let answers =
        client.streaming(request(messages, token.clone()), path::<M>(), Prost::<M>(PhantomData)).await;
    Ok(answers.map_err(|status| without_token(token, status))?.into_inner())
}

async fn ready(channel: &Channel) -> Result<Grpc<Channel>, Status> {
    let mut client = Grpc::new(channel.clone()).max_decoding_message_size(ANSWER_BYTES_MAX);
    match client.ready().await {
        Ok(()) => Ok(client),
        Err(error) => Err(Status::from_error(error.into())),
    }
}

fn request<T>(content: T, token: Option<AsciiMetadataValue>) -> Request<T> {
    let mut request = Request::new(content);
    let metadata = request.metadata_mut();
    // Without it a member that is cut off from the others keeps a stream open on which nothing comes.
    metadata.insert("hasleader", AsciiMetadataValue::from_static("true"));
    if let Some(token) = token {
        metadata.insert("token", token);
    }
    request
}

fn path<M: Method>() -> PathAndQuery {
    PathAndQuery::from_static(M::PATH)
}

/// Encodes messages of type `M`, and decodes their answers.
struct Prost<M>(PhantomData<M>);

impl<M> fmt::Debug for Prost<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Prost")
    }
}

impl<M: Method> Codec for Prost<M> {
    type Encode = M;
    type Decode = M::Answer;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self(PhantomData)
    }

    fn decoder(&mut self) -> Self {
        Self(PhantomData)
    }
}

impl<M: Method> Encoder for Prost<M> {
    type Item = M;
    type Error = Status;

    fn encode(&mut self, message: M, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.encode(into).map_err(|error| Status::internal(error.to_string()))
    }
}

impl<M: Method> Decoder for Prost<M> {
    type Item = M::Answer;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<M::Answer>, Status> {
        let answer = from.copy_to_bytes(from.remaining());
        budget::check(M::PATH, &answer)?;
        M::Answer::decode(answer).map(Some).map_err(|error| Status::internal(error.to_string()))
    }
}
