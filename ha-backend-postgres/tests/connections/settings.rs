//! The table of connection settings. [`comparison`](crate::comparison) runs it.
//!
//! | placeholder | meaning |
//! |---|---|
//! | `{ip}`, `{socket}` | the server, whose certificate names `db.test`. Nothing listens on its port 1 |
//! | `{tls12}`, `{hung}` | a server without TLS 1.3; a port that accepts and never answers |
//! | `{files}`, `{home}` | the folder of certificates and revocation lists; the home folder |
//! | `{me}` | the user of this process |
//!
//! The roles `app` and `secure` need no password, but the second needs TLS. `certified` needs a
//! certificate, and the others a password.

use std::fmt;

use Outcome::{Both, Neither, OnlyOurs, OnlyPsql};

/// Which client connects. The text is what the server sees, or a part of the backend's error.
#[derive(Clone, Debug)]
pub(crate) enum Outcome<T = String> {
    Both(T),
    Neither(T),
    OnlyPsql(T),
    OnlyOurs(T),
}

#[derive(Clone)]
pub(crate) struct Row {
    pub(crate) url: String,
    pub(crate) variables: Vec<(&'static str, &'static str)>,
    /// Files in the home folder, with their modes. They are written in Latin-1, or copied from `<name`.
    pub(crate) files: Vec<(&'static str, String, u32)>,
    pub(crate) outcome: Outcome,
    /// The first version of `psql` that knows the setting.
    pub(crate) since: u32,
}

const APP: Outcome<&str> = Both("app app TLSv1.3");
const CLERK: Outcome<&str> = Both("clerk app TLSv1.3");
const FOREIGN: Outcome<&str> = OnlyOurs("clerk app TLSv1.3");
const REVOKED: Outcome<&str> = Neither("a revocation list names");

const VERIFIED: &str = "host=db.test hostaddr={ip} user=app sslmode=verify-full";
const SHOP: &str = "host={ip}\nuser=app\ndbname=app\n";

pub(crate) fn table() -> Vec<Row> {
    [hosts(), urls(), other_clients(), certificates(), revocation(), passwords(), services(), security()]
        .concat()
}

#[rustfmt::skip]
fn hosts() -> Vec<Row> {
    vec![
        row("postgres://app@{ip}:1,{ip}/app", APP),
        row("postgres://app@{hung},{ip}/app?connect_timeout=3", APP),
        row("postgres://app@{ip}:1,{ip}:1/app", Neither("is the server running")),
        row("postgres://app@{ip},{ip}/app", APP),
        row("postgres://app@{ip}:/app", APP),
        row("postgres://app@:5432/app?host={socket}", Both("app app socket")),
        row("postgres://app@:1/app?host={socket}", Neither(".s.PGSQL.1")),
        row("host={home},{socket} user=app", Both("app app socket")),
        row("host=db.test,{ip} hostaddr={ip}, port=1, user=app", APP),
        row("host={ip},{ip} port=1,2,3 user=app", Neither("one for each host")),
        row("user=app", APP).with("PGHOST", "{ip},{ip}").with("PGPORT", "1,5432"),
        row("postgres://app@{ip}/app?target_session_attrs=read-write", APP),
        row("postgres://app@{ip}/app?target_session_attrs=standby", Neither("target_session_attrs")),
    ]
}

#[rustfmt::skip]
fn urls() -> Vec<Row> {
    vec![
        row("postgres://odd:a?b#c:d@{ip}/app?sslmode=disable", Both("odd app plain")),
        row("postgres://odd:a?b#c:d@{ip}?dbname=app", Both("odd app TLSv1.3")),
        row("postgres://{ip}/app?user=odd&password=a?b#c:d", Both("odd app TLSv1.3")),
        row("postgres://clerk:a?trustno1@{ip}/app", Neither("the password is from the url")),
        row("postgres://app@{ip}/app?application_name=worker@host", Both("app app TLSv1.3 worker@host")),
        row("postgres://@{ip}/other", Both("app other TLSv1.3")).with("PGUSER", "app"),
        row("host={ip} user=app options='-c application_name=set'", Both("app app TLSv1.3 set")).with("PGAPPNAME", "set"),
        row("host={ip} user=app options='-c no_such=1'", Neither("correct `options`")),
        row("host={ip} user=app options='-c work_mem=much'", Neither("correct `options`")),
        row("host={ip} user=app options='-c log_statement=all'", Neither("correct `options`")),
        row("host={ip} user=app options='-c port=1'", Neither("correct `options`")),
        row("host={ip} user=app", Neither("PGOPTIONS")).with("PGOPTIONS", "work_mem=1"),
        row("host={ip} user=app no_such=1", Neither("unknown option \"no_such\"")),
        row("host={ip} user=app keepalives=1 keepalives_idle=9 keepalives_interval=9 keepalives_count=9 \
             tcp_user_timeout=0 client_encoding=utf8 sslcompression=0 sslsni=0 krbsrvname=x gsslib=gssapi", APP),
        row("host={ip} user=app load_balance_hosts=random gssdelegation=0 min_protocol_version=3.0 \
             max_protocol_version=3.0 sslnegotiation=postgres sslkeylogfile={home}/keys", APP).since(18),
    ]
}

#[rustfmt::skip]
fn other_clients() -> Vec<Row> {
    vec![
        // Rails
        row("postgresql://clerk:right@{ip}/app?pool=5&encoding=unicode&prepared_statements=false&timeout=5000", FOREIGN),
        row("postgis://{ip}?username=clerk&password=right&database=app&schema_search_path=a,b&reconnect=true", FOREIGN),
        // Django
        row("postgres://clerk:right@{ip}/app?conn_max_age=600&CONN_HEALTH_CHECKS=True&atomic_requests=1", FOREIGN),
        row("postgis://clerk:right@{ip}/app?options=-c+search_path%3Dgis", FOREIGN),
        row("psql://clerk:right@/{socket}/app", OnlyOurs("clerk app socket")),
        row("pgsql://clerk:right@{ip}/app?assume_role=app", Neither("assume_role")),
        // Go and Node.js
        row("postgres://clerk:right@{ip}/app?search_path=shop&TimeZone=Asia/Tokyo", FOREIGN),
        row("host={ip} user=clerk password=right dbname=app TimeZone=UTC", FOREIGN),
        row("postgres://clerk:right@{ip}/app?sslmode=no-verify", FOREIGN).file(".postgresql/root.crt", "<stranger.crt"),
        // .NET
        row("Server={ip};Database=app;Port=5432;User Id=clerk;Password=right;Ssl Mode=Require;", FOREIGN),
        row("Host={ip};Username=app;SSL Mode=VerifyFull;Root Certificate={files}/root.crt", Neither("names this host")),
        row("Host={ip};Username=app;Check Certificate Revocation=true", Neither("checkcertificaterevocation")),
    ]
}

#[rustfmt::skip]
fn certificates() -> Vec<Row> {
    let certified = Both("certified app TLSv1.3");
    vec![
        row(VERIFIED, APP).file(".postgresql/root.crt", "<root.crt"),
        row(VERIFIED, Neither("check sslrootcert")).file(".postgresql/root.crt", "<stranger.crt"),
        row("host={ip} user=app", OnlyPsql("check sslrootcert")).file(".postgresql/root.crt", "<stranger.crt"),
        row("host={ip} user=app sslnegotiation=direct", Neither("check sslrootcert")).file(".postgresql/root.crt", "<stranger.crt"),
        row("host={socket} user=app sslmode=verify-full sslcrl={home}/none", Both("app app socket")),
        row("host={ip} user=app sslmode=require", OnlyPsql("PGSSLROOTCERT")).with("PGSSLROOTCERT", "{home}/none"),
        row("postgres://app@{ip}/app?sslmode=disable&requiressl=1", APP),
        row("host={ip} user=app", APP).with("PGSSLCERT", "{home}/none.crt"),
        row("host={ip} user=app", APP).with("PGSSLCERT", "{home}/none.crt").with("PGSSLKEY", "{home}/none.key"),
        row("host={ip} user=app schema=ha", OnlyOurs("app app TLSv1.3")).with("PGSSLCERT", "{home}/none.crt"),
        row("host={ip} user=app", APP).file(".postgresql/postgresql.key", "<client.key"),
        row("host={ip} user=app sslmode=require", Neither("PGSSLCERT")).with("PGSSLCERT", "{files}/client.crt"),
        row("host={ip} user=certified dbname=app", certified.clone())
            .file(".postgresql/postgresql.crt", "<client.crt").file(".postgresql/postgresql.key", "<client.key"),
        // Kubernetes mounts secrets like this.
        row("host={ip} user=certified dbname=app sslcert={files}/client.crt", OnlyOurs("certified app TLSv1.3"))
            .public_file(".postgresql/postgresql.key", "<client.key"),
        row("host={ip} user=certified dbname=app sslcert={files}/client.crt sslkey={files}/client.key", certified),
    ]
}

#[rustfmt::skip]
fn revocation() -> Vec<Row> {
    let trusting = |more: &str, outcome| row(&format!("{VERIFIED} {more}"), outcome).file(".postgresql/root.crt", "<root.crt");
    let any_name = "host={ip} user=app sslrootcert={files}/root.crt";
    vec![
        trusting("", APP).file(".postgresql/root.crl", "<clean.crl"),
        trusting("", REVOKED).file(".postgresql/root.crl", "<revoked.crl"),
        trusting("sslcrl={files}/clean.crl", APP).file(".postgresql/root.crl", "<revoked.crl"),
        trusting("sslcrldir={files}/clean", APP).file(".postgresql/root.crl", "<revoked.crl"),
        trusting("sslcrl={files}/revoked-later.crl", REVOKED),
        trusting("sslcrl={files}/revoked-issuer.crl", REVOKED),
        trusting("sslcrl={files}/revoked-issuer.crl sslrootcert={files}/bundle.crt", REVOKED),
        trusting("sslcrl={files}/clean.crl sslrootcert={files}/bundle.crt", APP),
        trusting("sslcrl={files}/partial.crl", Neither("a list of each authority")),
        trusting("sslcrl={files}/expired.crl", Neither("get a current list")),
        trusting("sslcrl={files}/renewed.crl", APP),
        trusting("sslcrl={files}/forged.crl", Neither("TLS handshake")),
        trusting("sslcrl={files}/clean.crl host=other.test", Neither("names this host")),
        trusting("sslcrldir={files}", Neither("openssl rehash")),
        row(&format!("{any_name} sslmode=verify-ca sslcrl={{files}}/clean.crl"), APP),
        row(&format!("{any_name} sslmode=verify-ca sslcrl={{files}}/revoked.crl"), REVOKED),
        row(&format!("{any_name} sslmode=require"), REVOKED).file(".postgresql/root.crl", "<revoked.crl"),
        row("host={ip} user=app sslmode=require", APP).file(".postgresql/root.crl", "<revoked.crl"),
        // A list that cannot be applied is never skipped.
        trusting("sslcrl={files}/version-1.crl", OnlyPsql("crlnumber")),
        trusting("sslcrl={home}/none.crl", OnlyPsql("sslcrl")),
        trusting("", OnlyPsql("root.crl")).file(".postgresql/root.crl", "no list"),
        row("host={ip} user=app sslmode=require sslcrl={files}/revoked.crl", OnlyPsql("sslcrl")),
    ]
}

#[rustfmt::skip]
fn passwords() -> Vec<Row> {
    let with = |text: &str, outcome| row("postgres://clerk@{ip}/app", outcome).file(".pgpass", text);
    let mine = row("postgres://{ip}/app", Both("{me} app TLSv1.3")).file(".pgpass", "*:*:*:stale:a\n*:*:*:{me}:mine\n");
    vec![
        mine.clone(),
        mine.with("USER", "stale").with("LOGNAME", "stale"),
        with("# Prüfung\r\n{ip}:5432:other:clerk:a\r\n{ip}:5432:app:clerk:right\r\n", CLERK),
        with("\\*:*:*:*:a\n*:1:*:*:b\n*:*:*:clerk\n*:*:*:clerk:right:a note", CLERK),
        with("\n*:*:*:*:trustno1\n*:*:*:clerk:right\n", Neither("line 2 of {home}/.pgpass")),
        with("*:*:*:*:\n*:*:*:*:right\n", Neither("password missing")),
        with("*:*:*:*:right\n", Neither("the variable PGPASSWORD")).with("PGPASSWORD", "trustno1"),
        with("*:*:*:*:right\n", CLERK).with("PGPASSWORD", ""),
        with("*:*:*:*:a\n", CLERK).with("PGPASSFILE", "{home}/named").file("named", "*:*:*:*:right"),
        row("postgres://clerk@{ip}/app", Neither("password missing")).public_file(".pgpass", "*:*:*:*:right\n"),
        row("postgres://clerk:@{ip}/app", CLERK).file(".pgpass", "*:*:*:*:right\n"),
        row("postgres://latin@{ip}/app", Both("latin app TLSv1.3")).file(".pgpass", "*:*:*:*:Prüfung\n"),
        row("postgres://odd@{ip}/app", Both("odd app TLSv1.3")).file(".pgpass", "*:*:*:odd:a?b#c\\:d\n"),
        row("host=a.test,b.test hostaddr={ip},{ip} port=1,5432 user=clerk dbname=app", CLERK)
            .file(".pgpass", "a.test:*:*:*:a\nb.test:*:*:*:right\n"),
        row("host={socket} user=clerk dbname=app", Both("clerk app socket"))
            .file(".pgpass", "localhost:*:*:*:a\n{socket}:*:*:*:right\n"),
    ]
}

#[rustfmt::skip]
fn services() -> Vec<Row> {
    // The file of the system names another database.
    let system = |outcome| row("service=shop", outcome).file("pg_service.conf", "[shop]\nhost={ip}\nuser=app\ndbname=other\n");
    let own = |text: &str, outcome| system(outcome).file(".pg_service.conf", &text.replace("{shop}", SHOP));
    let other = Both("app other TLSv1.3");
    vec![
        own("# geändert\r\n[shop]\r\n{shop}", APP),
        own("[shopping]\nport=1\n  [shop] # live\n{shop}dbname=other\n[later]\nport=1\n", APP),
        own("[office]\nno option\n", other.clone()),
        own("[shop]\n{shop}", APP).with("PGDATABASE", "other"),
        own("[shop]\n{shop}", other).with("PGSERVICEFILE", "{home}/pg_service.conf"),
        own("[shop]\n{shop}", Neither("{home}/none")).with("PGSERVICEFILE", "{home}/none"),
        own("[shop]\nuser=clerk\npassword=\n{shop}", CLERK).file(".pgpass", "*:*:*:*:right\n").with("PGPASSWORD", "a"),
        own("[shop]\nuser=latin\npassword=Prüfung\n{shop}", Both("latin app TLSv1.3")),
        own("[shop]\ndbname=\nport=\nsslrootcert=\nrequirepeer=\n{shop}", APP).with("PGDATABASE", "other"),
        own("[shop]\nsslmode=\n{shop}", Neither("line 2 of")),
        own("[shop]\n{shop}trustno1\n", Neither("line 5 of")),
        own("[shop]\n{shop}service=office\n", Neither("nested")),
        system(Neither("its service is in neither")).at("service=office"),
        system(APP).at("dbname=app").with("PGSERVICE", "shop"),
    ]
}

/// Each security setting of libpq, from the URL, from its variable and from a service file. The
/// error `{name}` is the name of the option or of the variable.
#[rustfmt::skip]
fn security() -> Vec<Row> {
    let (app, socket) = ("host={ip} user=app", "host={socket} user=app");
    let required = "host={ip} user=app sslmode=require";
    let verified = &format!("{VERIFIED} sslrootcert={{files}}/root.crt");
    let with_key = "host={ip} user=certified dbname=app sslkey={files}/client.key";
    let with_certificate = "host={ip} user=certified dbname=app sslcert={files}/client.crt";
    let with_both = &format!("{with_key} sslcert={{files}}/client.crt");
    let (certified, named) = (Both("certified app TLSv1.3"), "{name}");
    let settings = [
        (15, "host={ip} user=secure dbname=app", "sslmode", "PGSSLMODE", "disable", Neither("pg_hba.conf")),
        (15, app, "sslmode", "PGSSLMODE", "verify-full", Neither(named)),
        (15, required, "sslrootcert", "PGSSLROOTCERT", "{files}/stranger.crt", Neither("check sslrootcert")),
        (15, verified, "sslcrl", "PGSSLCRL", "{files}/revoked.crl", REVOKED),
        (15, verified, "sslcrldir", "PGSSLCRLDIR", "{files}/revoked", REVOKED),
        (15, with_key, "sslcert", "PGSSLCERT", "{files}/client.crt", certified.clone()),
        (15, with_certificate, "sslkey", "PGSSLKEY", "{files}/client.key", certified),
        (15, with_both, "sslpassword", "", "trustno1", OnlyPsql(named)),
        (16, with_both, "sslcertmode", "PGSSLCERTMODE", "disable", Neither("client certificate")),
        (16, with_both, "sslcertmode", "PGSSLCERTMODE", "require", OnlyPsql(named)),
        (15, app, "ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION", "TLSv1.2", Both("app app TLSv1.2")),
        (15, "host={tls12} user=app sslmode=require", "ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", "TLSv1.3",
         Neither("also in the server")),
        (17, "host={ip} user=app sslmode=disable", "sslnegotiation", "PGSSLNEGOTIATION", "direct", Neither(named)),
        (15, app, "channel_binding", "PGCHANNELBINDING", "require", Neither("scram-sha-256")),
        (15, socket, "gssencmode", "PGGSSENCMODE", "require", Neither(named)),
        (15, socket, "requirepeer", "PGREQUIREPEER", "stranger", Neither(named)),
        (16, app, "require_auth", "PGREQUIREAUTH", "scram-sha-256", Neither("require_auth does not allow")),
        (18, app, "oauth_issuer", "", "issuer", OnlyPsql(named)),
    ];
    let mut rows = Vec::new();
    for (since, url, key, variable, value, outcome) in settings {
        let by = |url: &str, name: &str| Row { outcome: outcome.map(|text| text.replace(named, name)), since, ..row(url, APP) };
        rows.push(by(&format!("{url} {key}={value}"), key));
        rows.push(by(&format!("{url} service=s"), key).file(".pg_service.conf", &format!("[s]\n{key}={value}\n")));
        rows.extend((!variable.is_empty()).then(|| by(url, variable).with(variable, value)));
    }
    rows
}

fn row(url: &str, outcome: Outcome<&str>) -> Row {
    let outcome = outcome.map(str::to_owned);
    Row { url: url.to_owned(), variables: Vec::new(), files: Vec::new(), outcome, since: 0 }
}

impl Row {
    fn at(self, url: &str) -> Self {
        Self { url: url.to_owned(), ..self }
    }

    fn since(self, since: u32) -> Self {
        Self { since, ..self }
    }

    fn with(mut self, variable: &'static str, value: &'static str) -> Self {
        self.variables.push((variable, value));
        self
    }

    fn file(mut self, name: &'static str, text: &str) -> Self {
        self.files.push((name, text.to_owned(), 0o600));
        self
    }

    fn public_file(mut self, name: &'static str, text: &str) -> Self {
        self.files.push((name, text.to_owned(), 0o644));
        self
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} with {:?} and {:?}: expected {:?}", self.url, self.variables, self.files, self.outcome)
    }
}

impl Outcome<&str> {
    fn map(&self, convert: impl Fn(&str) -> String) -> Outcome {
        match self {
            Both(text) => Both(convert(text)),
            Neither(text) => Neither(convert(text)),
            OnlyPsql(text) => OnlyPsql(convert(text)),
            OnlyOurs(text) => OnlyOurs(convert(text)),
        }
    }
}
