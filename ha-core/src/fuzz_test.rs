//! Fuzz targets for what people pass as text: URLs, durations, fences and cron expressions.

use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use crate::fence::Condition;
use crate::spi::{Collection, Guard, Name, Revision, Stamp};
use crate::{Error, ErrorKind, Fence, Secret, StoreUrl, fuzz, setting};

const URLS: &[&str] = &[
    "memory:name",
    "local:///var/lib/a%20b.db?timeout=500ms",
    "etcds://app:s%40crt@h1:2379,[::1]:2379,127.0.0.1?ca=/etc/ca.pem&hold=1m30s",
    "zk://app@h1:2181,h2/a/b",
    "redis://:secret@h:6379/2",
    "redis+sentinel://h1,h2:26380/main?db=2",
    "rediss+cluster://h1,h2",
    "postgis://app:a?b#c@h1:,[::1]:5433/shop?application_name=a@b",
    "Server=h1;User Id=app;Password='a;''b';Ssl Mode=VerifyFull",
    "redis+unix://app:secret@/run/redis.sock",
];

fn assert_is_a_refusal_in_one_line(error: &Error) {
    assert_eq!(error.kind(), ErrorKind::InvalidInput);
    assert!(!format!("{error} {error:?}").contains(char::is_control), "{error:#?}");
}

#[test]
fn a_mutated_url_is_refused_or_shown_as_the_same_store() {
    fuzz::run(|random| {
        let valid = random.pick(URLS);
        StoreUrl::parse(valid).unwrap();
        let text = random.mutate_text(valid);
        let url = match StoreUrl::parse(&text) {
            Ok(url) => url,
            Err(error) => return assert_is_a_refusal_in_one_line(&error),
        };
        let again = StoreUrl::parse(&url.to_string()).unwrap_or_else(|error| panic!("{text:?}: {error}"));
        assert_eq!((again.scheme(), again.hosts(), again.path()), (url.scheme(), url.hosts(), url.path()));
    });
}

#[test]
fn any_escaped_secret_is_read_back_and_not_shown() {
    fuzz::run(|random| {
        let secret = random.text();
        let escaped = utf8_percent_encode(&secret, NON_ALPHANUMERIC);
        let url = StoreUrl::parse(&format!("redis://app:{escaped}@h?key={escaped}")).unwrap();
        assert_eq!((url.password().map(Secret::expose), url.option("key")), (Some(&*secret), Some(&*secret)));
        assert_eq!(url.to_string(), "redis://app:***@h?key=***");
    });
}

#[test]
fn a_duration_is_the_sum_of_its_parts_and_a_mutated_one_is_read_or_refused() {
    let units = [("d", 86_400_000), ("hours", 3_600_000), ("m", 60_000), ("Sec", 1_000), ("ms", 1)];
    fuzz::run(|random| {
        let (mut text, mut sum) = (String::new(), Duration::ZERO);
        let first = random.below(units.len());
        let mut chosen = units.into_iter().skip(first).step_by(1 + random.below(4)).peekable();
        while let Some((unit, millis)) = chosen.next() {
            let has_fraction = chosen.peek().is_none() && unit != "d" && random.flag();
            let whole = random.below(1_000);
            let part = if has_fraction { random.below(1_000) } else { 0 };
            let number = if part == 0 { whole.to_string() } else { format!("{whole}.{part:03}") };
            text += &[&*number, random.pick(&["", " "]), unit, random.pick(&["", " "])].concat();
            sum += Duration::from_micros((whole * 1_000 + part) as u64 * millis);
        }
        assert_eq!(setting::duration(&text).unwrap(), sum, "{text}");
        if let Err(error) = setting::duration(&random.mutate_text(&text)) {
            assert_is_a_refusal_in_one_line(&error);
        }
    });
}

#[test]
fn a_fence_is_read_back_and_a_mutated_one_is_refused_or_guards_something() {
    let guard = |random: &mut fuzz::Random| {
        let key = Collection::parse(&["lock", &random.text()]).unwrap().key(Name::internal(random.text()));
        let (created, modified) = (Revision::new(random.number()), Revision::new(random.number()));
        let stamp = Stamp::new(key, created, modified, random.bytes().into());
        if random.flag() {
            return Condition::Term(stamp);
        }
        Condition::Guard(if random.flag() { Guard::Held(stamp) } else { Guard::Unchanged(stamp) })
    };
    fuzz::run(|random| {
        let fence = Fence(vec![guard(random)]).and(Fence(random.list(3, guard)));
        assert_eq!(fence.to_string().parse::<Fence>().unwrap(), fence);
        match random.mutate_text(&fence.to_string()).parse::<Fence>() {
            Ok(mutated) => assert!(!mutated.0.is_empty()),
            Err(error) => assert_is_a_refusal_in_one_line(&error),
        }
    });
}

#[test]
#[cfg(feature = "cron")]
fn a_mutated_cron_expression_is_refused_or_its_next_time_is_later() {
    let now = crate::Timestamp::from_millis(1_800_000_000_000);
    fuzz::run(|random| {
        let valid = random.pick(&["30 2 * * mon-fri", "*/15 0-6,22 1 jan-jun *", "5 4 3 L * *", "@daily"]);
        let text = random.mutate_text(valid);
        match crate::job::Schedule::cron(&text, "UTC") {
            Ok(schedule) => assert!(schedule.next_after(now).is_none_or(|next| next > now), "{text:?}"),
            Err(error) => assert_is_a_refusal_in_one_line(&error),
        }
    });
}
