//! The summary table of `ci` and `ci --full`.

use std::time::Duration;

#[derive(Debug)]
pub(crate) struct Table(String);

impl Table {
    pub(crate) fn new(heading: &str) -> Self {
        let mut table = Self(String::new());
        table.line(heading, "minutes", "result");
        table
    }

    pub(crate) fn add(&mut self, name: &str, took: Option<Duration>, result: &str) {
        let minutes = took.map_or("-".to_owned(), |took| format!("{:.1}", took.as_secs_f64() / 60.0));
        self.line(name, &minutes, result);
    }

    /// Adds a line below the result of the last row.
    pub(crate) fn add_remark(&mut self, remark: &str) {
        self.line("", "", remark);
    }

    pub(crate) fn add_second_tries(&mut self, tests: &[String]) {
        tests.iter().for_each(|test| self.add_remark(&format!("only at the second try: {test}")));
    }

    pub(crate) fn finish(mut self, total: Duration) -> String {
        self.add("total", Some(total), "");
        self.0
    }

    fn line(&mut self, name: &str, minutes: &str, result: &str) {
        self.0 += format!("{name:<20} {minutes:>7}  {result}").trim_end();
        self.0.push('\n');
    }
}
