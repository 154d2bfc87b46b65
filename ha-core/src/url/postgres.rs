//! Rewrites the ways in which other tools name a PostgreSQL database into a `postgres://` URL.
//!
//! There are three forms: URLs, the keywords of libpq, and the connection strings of .NET. As in
//! the parser, an error never quotes the text.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::scheme::all_schemes;

/// A string of libpq's keywords has one of these. No other store is named in that form.
const KEYWORDS: [&str; 5] = ["host", "hostaddr", "dbname", "user", "service"];

/// The other schemes that Django and Rails have for PostgreSQL.
const FRAMEWORK_SCHEMES: [&str; 7] =
    ["postgis", "pgsql", "psql", "timescale", "timescalegis", "prometheus_postgresql", "prometheus_postgis"];

/// The options whose values may contain `@` and `#`. In any other option, those are more likely the
/// rest of a password, whose beginning an error would show as the host.
#[rustfmt::skip]
const FREE_TEXTS: [&str; 15] = [
    "user", "username", "password", "dbname", "host", "passfile", "options", "application_name",
    "applicationname", "fallback_application_name", "sslrootcert", "sslcert", "sslkey", "sslcrl", "sslcrldir",
];

/// Keys, each with its escaped value.
type Options = Vec<(String, String)>;

/// Returns `None` if `text` does not name a PostgreSQL database.
pub(super) fn as_url(text: &str) -> Result<Option<String>, &'static str> {
    let before_colon = text.split(':').next().unwrap_or_default();
    if before_colon.contains('=') {
        return if is_of_dotnet(text) { of_dotnet(text).map(Some) } else { of_keywords(text) };
    }
    let Some((scheme, rest)) = text.split_once(':') else { return Ok(None) };
    let is_jdbc = scheme.eq_ignore_ascii_case("jdbc");
    let (scheme, rest) = if is_jdbc { rest.split_once(':').unwrap_or_default() } else { (scheme, rest) };
    // SQLAlchemy names its driver behind a plus sign.
    let (database, driver) = scheme.split_once('+').unwrap_or((scheme, ""));
    let is_among = |names: &[&str]| names.iter().any(|name| name.eq_ignore_ascii_case(database));
    let is_registered = || all_schemes().iter().any(|(_, rule)| rule.name.eq_ignore_ascii_case(scheme));
    let is_of_framework = is_among(&FRAMEWORK_SCHEMES) && !is_registered();
    let is_postgres = is_among(&["postgres", "postgresql"]) || is_of_framework;
    if !is_postgres || !driver.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
        return Ok(None);
    }
    let (place, query) = split_query(rest);
    let mut options = of_query(query, is_jdbc || is_of_framework || !driver.is_empty())?;
    let mut url = match place.strip_prefix("//") {
        Some(place) => format!("postgres://{}", of_place(place, &mut options)),
        None if is_jdbc => format!("postgres://localhost/{}", place.trim_start_matches('/')),
        None => format!("postgres:{place}"),
    };
    append(&mut url, &options);
    Ok(Some(url))
}

/// Splits at the `?` that begins the options. As in libpq, a password may contain that character.
fn split_query(text: &str) -> (&str, &str) {
    let Some((place, query)) = text.split_once('?') else { return (text, "") };
    let front = place.strip_prefix("//").unwrap_or("/");
    let could_be_in_password = front.contains(':') && !front.contains(['/', '@']);
    let rest_of_password = query.split_once('@').map(|(rest, _)| rest).filter(|rest| !rest.contains('/'));
    let rest_of_password = if could_be_in_password { rest_of_password } else { None };
    let Some(rest_of_password) = rest_of_password else {
        return (place, query);
    };
    // `host:5432?user=app@site` has the same shape.
    let last_option = rest_of_password.rsplit('&').next().and_then(|option| option.split_once('='));
    if last_option.is_some_and(|(key, _)| FREE_TEXTS.contains(&&*key.to_ascii_lowercase())) {
        return (place, query);
    }
    let hosts = place.len() + 1 + rest_of_password.len();
    text[hosts..].find('?').map_or((text, ""), |mark| (&text[..hosts + mark], &text[hosts + mark + 1..]))
}

fn of_query(query: &str, plus_is_space: bool) -> Result<Options, &'static str> {
    let mut options = Options::new();
    for option in query.split('&').filter(|option| !option.is_empty()) {
        let (key, value) = match option.split_once('=') {
            Some((key, value)) => (key.to_ascii_lowercase(), value),
            None if option == "ssl" => (option.to_owned(), "true"),
            None => {
                return Err("an option is not written key=value; in a password `/` is written %2F, \
                            `@` %40 and `&` %26");
            }
        };
        // Django writes a space as `+` with every scheme, and no setting begins with that sign.
        let plus_is_space = plus_is_space || (key == "options" && value.starts_with("-c+"));
        let mut value = if plus_is_space { value.replace('+', "%20") } else { value.to_owned() };
        if FREE_TEXTS.contains(&key.as_str()) {
            value = value.replace('@', "%40").replace('#', "%23");
        }
        // SQLAlchemy repeats `host` for several servers.
        match options.iter_mut().find(|(first, _)| *first == key && key == "host") {
            Some((_, hosts)) => *hosts += &format!(",{value}"),
            None => options.push((libpq_key(&key).to_owned(), value)),
        }
    }
    Ok(options)
}

/// The keyword of libpq for one of Rails or .NET.
fn libpq_key(key: &str) -> &str {
    match key {
        "username" => "user",
        "database" => "dbname",
        other => other,
    }
}

/// Rewrites `user:password@hosts/database`. What the parser has no syntax for becomes `options`.
fn of_place(place: &str, options: &mut Options) -> String {
    let (authority, path) = place.split_at(place.find('/').unwrap_or(place.len()));
    let (credentials, hosts) = authority.rsplit_once('@').unwrap_or(("", authority));
    // An empty password is none.
    let user = credentials.strip_suffix(':').filter(|user| !user.contains(':'));
    let mut front = user.unwrap_or(credentials).replace('?', "%3F").replace('#', "%23");
    if !front.is_empty() {
        front.push('@');
    }
    let mut set = |key: &str, value: String| {
        if !options.iter().any(|(given, value)| given == key && !value.is_empty()) {
            options.push((key.to_owned(), value));
        }
    };
    // Django has the folder of a socket in front of the database: `postgres:////run/postgresql/shop`.
    let socket = path.strip_prefix("//").and_then(|path| path.rsplit_once('/'));
    if let Some((folder, database)) = socket
        && hosts.is_empty()
    {
        set("host", format!("/{folder}"));
        return format!("{front}/{database}");
    }
    let (names, ports): (Vec<_>, Vec<_>) = hosts.split(',').map(name_and_port).unzip();
    // In libpq an empty name or port is the default.
    let has_gap = names.contains(&"") || hosts.split(',').any(|host| host.ends_with(':'));
    if hosts.is_empty() || !has_gap || path.starts_with("//") {
        return format!("{front}{hosts}{path}");
    }
    set("host", names.join(","));
    set("port", ports.join(","));
    format!("{front}{path}")
}

fn name_and_port(host: &str) -> (&str, &str) {
    match host.strip_prefix('[').and_then(|bracketed| bracketed.split_once(']')) {
        Some((address, port)) => (address, port.strip_prefix(':').unwrap_or(port)),
        None => host.split_once(':').unwrap_or((host, "")),
    }
}

/// Whether `text` is like `Server=db1;Database=shop`. A value of libpq may contain `;` too, but its
/// keywords are separated by spaces.
fn is_of_dotnet(text: &str) -> bool {
    let Some((first, _)) = text.split_once(';') else { return false };
    let names_server = |part: &str| part.split_once('=').is_some_and(|(key, _)| dotnet_key(key) == "host");
    let runs_on = |part: &str, keys: &dyn Fn(&str) -> bool| {
        let value = part.split_once('=').map_or(part, |(_, value)| value);
        value.split_whitespace().skip(1).any(|word| word.split_once('=').is_some_and(|(key, _)| keys(key)))
    };
    text.split(';').any(names_server)
        && !runs_on(first, &|_| true)
        && !text.split(';').any(|part| runs_on(part, &|key| KEYWORDS.contains(&key)))
}

/// Reads a connection string of Npgsql, as Azure shows it. The last value of a key counts.
fn of_dotnet(text: &str) -> Result<String, &'static str> {
    let mut options = Options::new();
    let mut rest = text;
    while !rest.is_empty() {
        let (key, behind) = rest
            .split_once('=')
            .filter(|(key, _)| !key.contains(';'))
            .ok_or("a part has no `=`; quote a password with a semicolon: \"a;b\"")?;
        let key = dotnet_key(key);
        let (value, behind) = dotnet_value(behind.trim_start())?;
        if !key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            return Err("a part does not begin with a keyword; quote a password with a semicolon: \"a;b\"");
        }
        if key == "sslmode" {
            options.retain(|(earlier, _)| earlier != "ssl" && earlier != "sslmode");
        }
        let (key, value) = match (key.as_str(), value.to_ascii_lowercase().as_str()) {
            // Like JDBC, and unlike libpq, Npgsql falls back on the authorities of the system.
            ("sslmode", "verifyfull") => ("ssl".to_owned(), "verify-full"),
            ("sslmode", "verifyca") => (key, "verify-ca"),
            _ => (key, value.as_str()),
        };
        set_keyword(&mut options, key, value)?;
        rest = behind.trim_start_matches(|c: char| c == ';' || c.is_whitespace());
    }
    let mut url = "postgres://".to_owned();
    append(&mut url, &options);
    Ok(url)
}

fn dotnet_key(key: &str) -> String {
    let key = key.to_ascii_lowercase().replace(char::is_whitespace, "");
    let known = match key.as_str() {
        "server" => "host",
        "userid" | "uid" => "user",
        "pwd" => "password",
        "timeout" => "connect_timeout",
        "rootcertificate" => "sslrootcert",
        "sslcertificate" => "sslcert",
        other => libpq_key(other),
    };
    known.to_owned()
}

/// Splits off a value, which may stand in either kind of quotes. A doubled quote is one quote.
fn dotnet_value(text: &str) -> Result<(String, &str), &'static str> {
    let Some(quote) = text.chars().next().filter(|first| ['"', '\''].contains(first)) else {
        let (value, rest) = text.split_once(';').unwrap_or((text, ""));
        return Ok((value.trim_end().to_owned(), rest));
    };
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(quoted) = rest.strip_prefix(quote) {
        let (part, behind) = quoted.split_once(quote).ok_or("a quote is not closed")?;
        parts.push(part);
        rest = behind;
    }
    if !rest.trim_start().is_empty() && !rest.trim_start().starts_with(';') {
        return Err("a quoted value is not followed by `;`");
    }
    Ok((parts.join(&quote.to_string()), rest))
}

/// Reads `host=db1 dbname='my shop'`. The last value of a keyword counts.
fn of_keywords(text: &str) -> Result<Option<String>, &'static str> {
    let names_keyword = |word: &str| KEYWORDS.contains(&word.split('=').next().unwrap_or_default());
    if !text.split_whitespace().any(names_keyword) {
        return Ok(None);
    }
    let mut options = Vec::new();
    let mut rest = text;
    while !rest.is_empty() {
        let (key, behind) =
            rest.split_once('=').ok_or("a word has no `=`; quote a value with spaces: 'a b'")?;
        let key = key.trim_end().to_ascii_lowercase();
        if !key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            return Err("a word is not a keyword; quote a value with spaces: 'a b'");
        }
        let (value, behind) = keyword_value(behind.trim_start())?;
        set_keyword(&mut options, key, &value)?;
        rest = behind.trim_start();
    }
    let mut url = "postgres://".to_owned();
    append(&mut url, &options);
    Ok(Some(url))
}

fn set_keyword(options: &mut Options, key: String, value: &str) -> Result<(), &'static str> {
    // Errors show hosts and databases, so a password must not end up in one of them.
    if key != "password" && ["password=", "pwd="].iter().any(|word| value.to_ascii_lowercase().contains(word))
    {
        return Err(
            "a value runs on into the password; separate keywords by spaces, and write an empty value as ''",
        );
    }
    options.retain(|(earlier, _)| *earlier != key);
    options.push((key, utf8_percent_encode(value, NON_ALPHANUMERIC).to_string()));
    Ok(())
}

/// Splits off a value, which may stand in single quotes. A backslash escapes the next character.
fn keyword_value(text: &str) -> Result<(String, &str), &'static str> {
    let is_quoted = text.starts_with('\'');
    let mut value = String::new();
    let mut characters = text[usize::from(is_quoted)..].chars();
    loop {
        match characters.next() {
            None if is_quoted => return Err("a quote is not closed"),
            None => break,
            Some('\'') if is_quoted => break,
            Some(blank) if blank.is_whitespace() && !is_quoted => break,
            Some('\\') => value.extend(characters.next()),
            Some(other) => value.push(other),
        }
    }
    Ok((value, characters.as_str()))
}

/// Leaves out an empty option if that means its default. The parser refuses all others, so that an
/// unset variable in a template cannot turn off TLS.
fn append(url: &mut String, options: &[(String, String)]) {
    const MAY_BE_EMPTY: [&str; 7] =
        ["host", "port", "dbname", "user", "password", "options", "application_name"];
    let is_given =
        |(key, value): &&(String, String)| !value.is_empty() || !MAY_BE_EMPTY.contains(&key.as_str());
    for (at, (key, value)) in options.iter().filter(is_given).enumerate() {
        url.extend([if at == 0 { "?" } else { "&" }, key, "=", value]);
    }
}
