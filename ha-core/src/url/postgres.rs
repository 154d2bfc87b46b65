//! Rewrites the ways in which other tools name a PostgreSQL database into a `postgres://` URL.
//!
//! As in the parser, an error never quotes the text.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

/// A string of libpq's keywords has one of these. No other store is named in that form.
const KEYWORDS: [&str; 5] = ["host", "hostaddr", "dbname", "user", "service"];

/// Returns `None` if `text` does not name a PostgreSQL database.
pub(super) fn as_url(text: &str) -> Result<Option<String>, &'static str> {
    let before_colon = text.split(':').next().unwrap_or_default();
    if before_colon.contains('=') {
        return of_keywords(text);
    }
    let Some((scheme, rest)) = text.split_once(':') else { return Ok(None) };
    let is_jdbc = scheme.eq_ignore_ascii_case("jdbc");
    let (scheme, rest) = if is_jdbc { rest.split_once(':').unwrap_or_default() } else { (scheme, rest) };
    // SQLAlchemy names its driver behind a plus sign.
    let (database, driver) = scheme.split_once('+').unwrap_or((scheme, ""));
    let is_postgres = ["postgres", "postgresql"].iter().any(|name| name.eq_ignore_ascii_case(database));
    if !is_postgres || !driver.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
        return Ok(None);
    }
    let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
    let mut url = if is_jdbc && !place.starts_with("//") {
        format!("postgres://localhost/{}", place.trim_start_matches('/'))
    } else {
        format!("postgres:{}", without_empty_password(place))
    };
    let mut options: Vec<(String, String)> = Vec::new();
    for option in query.split('&').filter(|option| !option.is_empty()) {
        let (key, value) = match option.split_once('=') {
            Some((key, value)) => (key.to_ascii_lowercase(), value),
            None if option == "ssl" => (option.to_owned(), "true"),
            None => return Err("an option is not written key=value"),
        };
        let mut value =
            if is_jdbc || !driver.is_empty() { value.replace('+', "%20") } else { value.to_owned() };
        if key == "user" || key == "password" {
            value = value.replace('@', "%40");
        }
        // SQLAlchemy repeats `host` for several servers.
        match options.iter_mut().find(|(first, _)| *first == key && key == "host") {
            Some((_, hosts)) => *hosts += &format!(",{value}"),
            None => options.push((key, value)),
        }
    }
    append(&mut url, &options);
    Ok(Some(url))
}

fn without_empty_password(place: &str) -> String {
    match place.split_once(":@") {
        Some((user, hosts)) if !user.contains([':', '@']) => format!("{user}@{hosts}"),
        _ => place.to_owned(),
    }
}

/// Reads `host=db1 dbname='my shop'`. The last value of a keyword counts.
fn of_keywords(text: &str) -> Result<Option<String>, &'static str> {
    let names_keyword = |word: &str| KEYWORDS.contains(&word.split('=').next().unwrap_or_default());
    if !text.split_whitespace().any(names_keyword) {
        return Ok(None);
    }
    let (mut options, mut rest) = (Vec::new(), text);
    while !rest.is_empty() {
        let (key, behind) =
            rest.split_once('=').ok_or("a word has no `=`; quote a value with spaces: 'a b'")?;
        let key = key.trim_end().to_ascii_lowercase();
        if !key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            return Err("a word is not a keyword; quote a value with spaces: 'a b'");
        }
        let (value, behind) = keyword_value(behind.trim_start())?;
        // Errors show hosts and databases, so a password must not end up in one of them.
        if key != "password"
            && ["password=", "pwd="].iter().any(|word| value.to_ascii_lowercase().contains(word))
        {
            return Err(
                "a value runs on into the password; separate keywords by spaces, and write an empty value as ''",
            );
        }
        options.retain(|(earlier, _)| *earlier != key);
        options.push((key, utf8_percent_encode(&value, NON_ALPHANUMERIC).to_string()));
        rest = behind.trim_start();
    }
    let mut url = "postgres://".to_owned();
    append(&mut url, &options);
    Ok(Some(url))
}

/// Splits off a value, which may stand in single quotes. A backslash escapes the next character.
fn keyword_value(text: &str) -> Result<(String, &str), &'static str> {
    let is_quoted = text.starts_with('\'');
    let (mut value, mut characters) = (String::new(), text[usize::from(is_quoted)..].chars());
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
