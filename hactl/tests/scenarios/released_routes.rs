//! The HTTP interface that clients of the last release rely on: the console routes and `--listen`.
//!
//! `routes.txt` lists servers, each after `$ ` and followed by its requests. They run in order on
//! the dump of their section, as in `commands.txt`.
//!
//! | line | meaning |
//! |---|---|
//! | `> METHOD PATH BODY` | a request; the body is JSON, or is left out |
//! | `+ NAME: VALUE` | a header of that request |
//! | `< STATUS TYPE` | the response status, and its content type where that matters |
//! | any other | a line of the body, compared as in `commands.txt` |

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use crate::released::{keeps_line, on_each_dump, pinned_lines};
use crate::site::Site;

crate::scenarios! {
    each_route_answers_as_it_did on FILE,
}

/// An event stream never ends. Every pinned line appears within this many lines.
const LINES_MAX: usize = 2_000;
const SILENCE_MAX: Duration = Duration::from_secs(90);

pub(crate) fn each_route_answers_as_it_did(site: &Site) {
    on_each_dump(site, include_str!("../released/routes.txt"), check_routes);
}

fn check_routes(site: &Site, routes: &str) {
    site.write("token", "0123456789abcdef");
    assert!(routes.matches("\n> ").count() > 2, "requests are missing");
    // That flag is a step of the changelog.
    let routes = if site.has_release() { routes.replace(" --public", "") } else { routes.to_owned() };
    for (number, server) in routes.split("\n$ ").skip(1).enumerate() {
        // The name is in the even half, like the operator's.
        let (node, mut exchanges) = (format!("server{number}0"), server.split("\n> "));
        let _server = site.start(&node, pinned_lines(exchanges.next().unwrap())[0]);
        let address = address_of(site, &node);
        for exchange in exchanges.map(pinned_lines) {
            // A server may not be ready yet, and a GET can be repeated.
            site.wait(exchange[0], || {
                let Err(difference) = compare(&address, &exchange) else { return true };
                assert!(exchange[0].starts_with("GET "), "{}\n{difference}", exchange[0]);
                site.write("difference.log", &difference);
                false
            });
        }
    }
}

/// The address that the server on `node` has printed.
fn address_of(site: &Site, node: &str) -> String {
    let find = || {
        let log = site.read(&format!("{node}.log"));
        let rest = log.split_once("http://")?.1;
        Some(rest[..rest.find(['/', '\n'])?].to_owned())
    };
    site.wait(&format!("the address of {node}"), || find().is_some());
    find().unwrap()
}

/// Sends the request of `exchange`, and reports what is missing from the response.
fn compare(address: &str, exchange: &[&str]) -> Result<(), String> {
    let (request, answer) = exchange.split_at(exchange.iter().position(|it| it.starts_with("< ")).unwrap());
    let mut lines = send(address, request).lines().map(Result::unwrap);
    let head: Vec<String> = lines.by_ref().take_while(|line| !line.is_empty()).collect();
    let kind = head.iter().find_map(|line| line.strip_prefix("content-type: ")).unwrap_or_default();
    let status = format!("< {} {kind}", &head[0][9..12]);
    if !status.starts_with(answer[0]) {
        return Err(format!("released: {}\ntoday:    {status}", answer[0]));
    }
    let (mut body, mut missing, mut last) = (lines.take(LINES_MAX), answer[1..].to_vec(), String::new());
    while let Some(released) = missing.first() {
        let Some(line) = body.next() else { return Err(format!("released: {released}\ntoday:    {last}")) };
        missing.retain(|released| !keeps_line(released, line.strip_prefix("data: ").unwrap_or(&line)));
        last = line;
    }
    Ok(())
}

/// HTTP/1.0 avoids chunked encoding.
fn send(address: &str, request: &[&str]) -> BufReader<TcpStream> {
    let mut words = request[0].splitn(3, ' ');
    let [method, path, body] = [(); 3].map(|()| words.next().unwrap_or_default());
    let mut headers: Vec<&str> = request[1..].iter().map(|line| line.strip_prefix("+ ").unwrap()).collect();
    if !headers.iter().any(|header| header.starts_with("Host:")) {
        headers.push("Host: localhost");
    }
    let (headers, length) = (headers.join("\r\n"), body.len());
    let content = format!("Content-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}");
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(SILENCE_MAX)).unwrap();
    stream.write_all(format!("{method} {path} HTTP/1.0\r\n{headers}\r\n{content}").as_bytes()).unwrap();
    BufReader::new(stream)
}
