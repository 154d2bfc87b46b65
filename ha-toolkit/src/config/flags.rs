//! Reading a [`Config`] from the command line.

use ha_core::{Error, ErrorKind};

use super::{Config, SETTINGS, SWITCHES};

impl Config {
    /// Overrides the settings with command-line flags, and returns the remaining arguments.
    ///
    /// Each field has a flag, such as `--url URL` or `--connect-timeout=5s`. The password has none,
    /// because every user of a machine can read command lines. Everything after `--` is returned.
    /// `--exclusive-identity` and `--crash-detection` need no value, and `=false` undoes them.
    ///
    /// ```
    /// # fn main() -> Result<(), ha::Error> {
    /// let arguments = ["--node", "box-1", "--verbose", "--ttl=5s"].map(String::from);
    /// let (config, others) = ha::Config::from_env()?.with_flags(arguments)?;
    /// assert_eq!(config.node.as_deref(), Some("box-1"));
    /// assert_eq!(others, ["--verbose"]);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// `InvalidInput`, naming the flag, for a value that is missing or cannot be used.
    pub fn with_flags(
        mut self,
        arguments: impl IntoIterator<Item = String>,
    ) -> Result<(Self, Vec<String>), Error> {
        let mut arguments = arguments.into_iter();
        let mut others = Vec::new();
        while let Some(argument) = arguments.next() {
            if argument == "--" {
                others.push(argument);
                break;
            }
            let (flag, value) = argument.split_once('=').map_or((&*argument, None), |(a, b)| (a, Some(b)));
            let is_named = |field: &&str| flag.strip_prefix("--") == Some(&field.replace('_', "-"));
            let Some(field) = SETTINGS.into_iter().map(|(field, _)| field).find(is_named) else {
                others.push(argument);
                continue;
            };
            let refuse =
                |why: &str| Error::new(ErrorKind::InvalidInput, "use the flag").on(flag).because(why);
            if field == "password" {
                return Err(refuse("other users could read it; use --password-file"));
            }
            let value = value.or(SWITCHES.contains(&field).then_some("true"));
            let next = || arguments.next().filter(|value| !value.starts_with("--"));
            let value = value.map(str::to_owned).or_else(next).ok_or_else(|| refuse("it needs a value"))?;
            self.set(field, &value).map_err(|reason| refuse(&reason))?;
        }
        others.extend(arguments);
        Ok((self, others))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn read(line: &str) -> Result<(Config, Vec<String>), Error> {
        let file: Config = serde_json::from_str(r#"{ "node": "old", "namespace": "kept" }"#).unwrap();
        file.with_flags(line.split(' ').map(String::from))
    }

    #[test]
    fn flags_win_and_other_arguments_keep_their_order() {
        let (config, others) = read("a --node new --b=1 --connect-timeout=3s -- --ttl 1s").unwrap();
        assert_eq!((config.node.as_deref(), config.namespace.as_deref()), (Some("new"), Some("kept")));
        assert_eq!((config.connect_timeout, config.ttl), (Some(Duration::from_secs(3)), None));
        assert_eq!(others, ["a", "--b=1", "--", "--ttl", "1s"]);
    }

    #[test]
    fn a_switch_takes_no_argument_for_its_value() {
        let (config, others) = read("--exclusive-identity a").unwrap();
        assert!(config.exclusive_identity && others == ["a"]);
        assert!(read("--crash-detection a").unwrap().0.crash_detection && !config.crash_detection);
        assert!(!read("--exclusive-identity --exclusive-identity=false").unwrap().0.exclusive_identity);
    }

    #[test]
    fn a_refusal_names_the_flag_and_shows_no_password() {
        for (line, flag) in [("--ttl soon", "--ttl"), ("--node --ttl 1s", "--node"), ("--url", "--url")] {
            assert_eq!(read(line).unwrap_err().subject(), flag);
        }
        let refusal = read("--password=hunter2").unwrap_err().to_string();
        assert!(refusal.contains("--password-file") && !refusal.contains("hunter2"), "{refusal}");
    }
}
