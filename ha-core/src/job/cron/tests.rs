//! Tests expressions by example, and against a cron daemon that reads the clock once a minute.

use std::collections::BTreeSet;

use jiff::tz::{TimeZone, TimeZoneDatabase};

use super::{Cron, doubt, time_zone};
use crate::fuzz::Random;
use crate::time::Timestamp;

const MINUTE: u64 = 60_000;
const BERLIN: &str = "CET-1CEST,M3.5.0,M10.5.0/3";

/// Zones as rules, which need no files, and the days of 2027 on which their clocks change.
const ZONES: [(&str, [&str; 2]); 6] = [
    ("UTC0", ["2027-02-28", "2027-12-31"]),
    (BERLIN, ["2027-03-28", "2027-10-31"]),
    // New York.
    ("EST5EDT,M3.2.0,M11.1.0", ["2027-03-14", "2027-11-07"]),
    // Santiago and Havana change at midnight.
    ("<-04>4<-03>,M9.1.6/24,M4.1.6/24", ["2027-04-04", "2027-09-05"]),
    ("CST5CDT,M3.2.0/0,M11.1.0/1", ["2027-03-14", "2027-11-07"]),
    // Lord Howe changes by half an hour.
    ("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", ["2027-04-04", "2027-10-03"]),
];

fn at(text: &str) -> Timestamp {
    Timestamp::from_millis(text.parse::<jiff::Timestamp>().unwrap().as_millisecond().try_into().unwrap())
}

fn times(expression: &str, zone: &str, from: &str) -> impl Iterator<Item = Timestamp> {
    let cron = Cron::in_zone(expression, TimeZone::posix(zone).unwrap()).unwrap();
    std::iter::successors(cron.next_after(at(from)), move |time| cron.next_after(*time))
}

#[test]
fn expressions_are_read_as_people_write_them() {
    for text in ["0 0 * * *", "@daily", "\u{feff}0  0 * * *\r\n", "0 0 * * Mon, TUE", "0 0 0 * * *"] {
        let cron = Cron::parse(text, "utc\n").unwrap();
        assert_eq!(cron.latest(at("2026-05-04T00:00:00.5Z")), Some(at("2026-05-04T00:00Z")), "{text}");
        assert_eq!(cron.next_after(at("2026-05-04T00:00Z")), Some(at("2026-05-05T00:00Z")), "{text}");
    }
    assert_eq!(Cron::parse(" 0\t0  * * 1, 2\n", "Etc/UTC").unwrap().to_string(), "0 0 * * 1,2 in UTC");
}

#[test]
fn utc_needs_no_zone_files_and_other_zones_name_the_package() {
    let none = TimeZoneDatabase::none();
    assert_eq!(time_zone(&none, "utc").unwrap(), TimeZone::UTC);
    assert!(time_zone(&none, "Europe/Berlin").unwrap_err().to_string().contains("tzdata"));
}

#[test]
fn a_refusal_names_its_cause() {
    let refusal = |text, zone| Cron::parse(text, zone).unwrap_err().to_string();
    assert!(refusal("0 0 30 2 *", "UTC").contains("never fires"));
    for wrong in ["61 * * * *", "5-61 * * * *", "a * * * *", "* *", ""] {
        let message = refusal(wrong, "UTC");
        let is_raw = [".;", "Component", "CronPattern"].iter().any(|raw| message.contains(raw));
        assert!(message.contains("; write it like") && !is_raw, "{message}");
    }
    assert!(refusal("CRON_TZ=UTC 0 0 * * *", "UTC").contains("--time-zone"));
    assert!(refusal("* * * * *", "Mars/Base").contains("find time zone \"Mars/Base\""));
}

#[test]
fn an_expression_that_misleads_is_doubted() {
    let is_doubted = |text: &str| doubt(&text.split(' ').collect::<Vec<_>>()).is_some();
    assert!(
        ["*/90 * * * *", "0 */36 * * *", "*/61 * * * * *", "0 0 12 ? * 1", "0 0 */2 * 1"]
            .into_iter()
            .all(is_doubted)
    );
    assert!(
        !["*/60 */24 * * *", "0 0 12 ? * MON", "0 12 * * 1", "0 0 */2 * *", "@daily"]
            .into_iter()
            .any(is_doubted)
    );
}

#[test]
fn a_list_of_times_comes_once_in_the_nights_in_which_the_clocks_change() {
    let spring: Vec<_> = times("30 2,14 * * *", BERLIN, "2026-03-28T20:00Z").take(2).collect();
    assert_eq!(spring, [at("2026-03-29T01:00Z"), at("2026-03-29T12:30Z")]);
    let autumn: Vec<_> = times("30 2,14 * * *", BERLIN, "2026-10-24T20:00Z").take(2).collect();
    assert_eq!(autumn, [at("2026-10-25T00:30Z"), at("2026-10-25T13:30Z")]);
}

#[test]
fn a_day_that_begins_with_a_star_needs_the_weekday_too() {
    let first = |expression| times(expression, "UTC0", "2026-05-01T12:00Z").next();
    assert_eq!(first("0 0 */2 * mon"), Some(at("2026-05-11T00:00Z")));
    assert_eq!(first("0 0 1-31/2 * mon"), Some(at("2026-05-03T00:00Z")));
}

/// A field of a crontab, and the values that it stands for.
struct Field {
    text: String,
    values: BTreeSet<u64>,
}

impl Field {
    /// Lists and ranges name values up to `likely`, and steps go up to `last`.
    fn draw(random: &mut Random, first: u64, likely: u64, last: u64, stars: usize) -> Self {
        let mut value = || first + random.below((likely - first + 1) as usize) as u64;
        let (one, two) = (value(), value());
        let (low, high, step) = (one.min(two), one.max(two), 2 + random.below(3));
        let (text, values) = match random.below(5 + stars) {
            0 => (format!("{one}"), vec![one]),
            1 => (format!("{low},{high}"), vec![low, high]),
            2 => (format!("{low}-{high}"), (low..=high).collect()),
            3 => (format!("{low}-{last}/{step}"), (low..=last).step_by(step).collect()),
            4 => (format!("*/{step}"), (first..=last).step_by(step).collect()),
            _ => ("*".to_owned(), (first..=last).collect()),
        };
        Self { text, values: values.into_iter().collect() }
    }

    fn has(&self, value: i8) -> bool {
        self.values.contains(&value.try_into().unwrap())
    }

    fn is_star(&self) -> bool {
        self.text.starts_with('*')
    }
}

/// The minutes from `from` on in which a daemon would start the line.
///
/// A line with a star in its minute or hour runs whenever the clock shows its time. Any other line
/// runs once the clock has reached its time for the first time, also by jumping over it.
fn daemon(fields: &[Field; 5], zone: &TimeZone, from: u64, minutes: u64) -> Vec<Timestamp> {
    let [minute, hour, day, month, weekday] = fields;
    let instant = |minute: u64| jiff::Timestamp::from_second(i64::try_from(minute).unwrap() * 60).unwrap();
    let shown = |at: u64| at.strict_add_signed(i64::from(zone.to_offset(instant(at)).seconds()) / 60);
    let matches = |shown: u64| {
        let clock = instant(shown).to_zoned_datetime(TimeZone::UTC);
        let days = [day.has(clock.day()), weekday.has(clock.weekday().to_sunday_zero_offset())];
        let is_day = if day.is_star() || weekday.is_star() { days[0] && days[1] } else { days[0] || days[1] };
        minute.has(clock.minute()) && hour.has(clock.hour()) && month.has(clock.month()) && is_day
    };
    let mut reached = shown(from - 1);
    let runs = (from..from + minutes).filter(|now| {
        let before = reached;
        reached = reached.max(shown(*now));
        if minute.is_star() || hour.is_star() {
            matches(shown(*now))
        } else {
            (before + 1..=reached).any(matches)
        }
    });
    runs.map(|minute| Timestamp::from_millis(minute * MINUTE)).collect()
}

fn agrees_with_the_daemon(random: &mut Random) {
    const MINUTES: u64 = 2 * 24 * 60;
    let (rule, changes) = ZONES[random.below(ZONES.len())];
    let from = at(&format!("{}T00:00Z", changes[random.below(2)])).as_millis() / MINUTE - MINUTES / 2;
    let likely_hour = if random.below(4) == 0 { 23 } else { 3 };
    let fields = [(0, 59, 59, 1), (0, likely_hour, 23, 1), (1, 28, 31, 8), (1, 12, 12, 30), (0, 6, 6, 8)]
        .map(|(first, likely, last, stars)| Field::draw(random, first, likely, last, stars));
    let expression = fields.each_ref().map(|field| field.text.as_str()).join(" ");
    let zone = TimeZone::posix(rule).unwrap();
    let expected = daemon(&fields, &zone, from, MINUTES);
    let cron = Cron::in_zone(&expression, zone).unwrap();
    let first = cron.next_after(Timestamp::from_millis(from * MINUTE - 1));
    let found = std::iter::successors(first, |time| cron.next_after(*time));
    let found: Vec<_> = found.take_while(|time| time.as_millis() < (from + MINUTES) * MINUTE).collect();
    assert_eq!(found, expected, "{expression} in {rule}");
    for minute in (from..from + MINUTES).skip(random.below(7)).step_by(7) {
        let now = Timestamp::from_millis(minute * MINUTE + 30_000);
        let (before, after) = expected.split_at(expected.partition_point(|time| *time <= now));
        assert!(
            before.is_empty() || cron.latest(now) == before.last().copied(),
            "{expression} in {rule} until {now}"
        );
        assert!(
            after.is_empty() || cron.next_after(now) == after.first().copied(),
            "{expression} in {rule} after {now}"
        );
    }
}

#[test]
fn schedules_agree_with_a_daemon_that_looks_once_a_minute() {
    for seed in 0..600 {
        agrees_with_the_daemon(&mut Random(seed));
    }
}
