use super::*;

fn read_in(variables: &[(&str, &str)], url: &str) -> Result<PostgresConfig, Error> {
    let variable =
        |name: &str| variables.iter().find(|(it, _)| *it == name).map(|(_, value)| (*value).into());
    PostgresConfig::new(
        &StoreUrl::parse(url)?,
        &Environment { variable: &variable, home: None, user: || None },
    )
}

fn read(url: &str) -> Result<PostgresConfig, Error> {
    read_in(&[], url)
}

/// The user, the password, the endpoints, the database and the mode of TLS.
fn summary(config: &PostgresConfig) -> String {
    let Login { user, password, database, .. } = &config.login;
    let endpoints: Vec<_> = config.endpoints.iter().map(Endpoint::to_string).collect();
    let parts = [
        user.as_deref(),
        password.as_ref().map(|password| str::from_utf8(&password.bytes).unwrap()),
        Some(&endpoints.join(",")),
        database.as_deref(),
    ];
    format!("{} {:?}", parts.map(|part| part.unwrap_or("-")).join(" "), config.tls.mode)
}

#[test]
fn hosts_and_ports_are_read_as_libpq_reads_them() {
    for (url, expected) in [
        ("postgresql://a,[::1]:6432/db", "a:5432 [::1]:6432"),
        ("postgres://%2Frun%2Fpg:5433", "/run/pg/.s.PGSQL.5433"),
        ("postgres:///db?host=a,/run&port=1,2", "a:1 /run/.s.PGSQL.2"),
        ("postgres://a:7?host=b,c", "b:7 c:7"),
        ("postgres://a,b?hostaddr=10.0.0.1,::1&port=,7", "10.0.0.1:5432 [::1]:7"),
        (
            "host=a,,b hostaddr=,,::1",
            "a:5432 /var/run/postgresql/.s.PGSQL.5432 /tmp/.s.PGSQL.5432 [::1]:5432",
        ),
        ("postgres://:7", "/var/run/postgresql/.s.PGSQL.7 /tmp/.s.PGSQL.7"),
        ("postgres://", "/var/run/postgresql/.s.PGSQL.5432 /tmp/.s.PGSQL.5432"),
    ] {
        let endpoints: Vec<_> = read(url).unwrap().endpoints.iter().map(Endpoint::to_string).collect();
        assert_eq!(endpoints.join(" "), expected, "{url}");
    }
}

#[test]
fn the_forms_of_other_clients_are_read() {
    for (url, expected) in [
        (
            "host=db port = 6432 dbname='my shop' user=app password='a\\'b c'\n",
            "app a'b c db:6432 my shop Prefer",
        ),
        ("dbname=a host=::1 password='' sslmode=require dbname=b", "- - [::1]:5432 b Require"),
        ("postgresql+psycopg2://app:@db/shop?client_encoding=utf8&", "app - db:5432 shop Prefer"),
        ("postgresql+psycopg://app:p@/shop?host=a:1&host=b:2", "app p a:1,b:2 shop Prefer"),
        ("postgresql+asyncpg://app@db/shop?ssl=require", "app - db:5432 shop Require"),
        (
            "jdbc:postgresql://db/shop?user=app@site&password=a+b&ssl=true",
            "app@site a b db:5432 shop VerifyFull",
        ),
        ("jdbc:postgresql://db/shop?ssl&sslMode=require&currentSchema=x", "- - db:5432 shop Require"),
        ("jdbc:postgresql:shop?ApplicationName=a&targetServerType=primary", "- - localhost:5432 shop Prefer"),
        ("postgresql://app:p@db/shop?schema=public&connection_limit=5", "app p db:5432 shop Prefer"),
        ("postgresql://db/shop?sslmode=require&sslaccept=strict", "- - db:5432 shop VerifyFull"),
    ] {
        assert_eq!(summary(&read(url).unwrap()), expected, "{url}");
    }
    let prisma =
        read("postgres://db?pgbouncer=true&pool_timeout=2&keepalives=1&sslcert=ca.pem&sslaccept=strict");
    let prisma = prisma.unwrap();
    assert_eq!((prisma.listens, prisma.ignored), (false, vec!["pool_timeout", "keepalives"]));
    assert_eq!(prisma.tls.ca.unwrap().path, Path::new("ca.pem"));
    let rails = read("postgres://db?pool=5&timeout=5000&prepared_statements=false").unwrap();
    assert_eq!(
        (rails.prepares, rails.timeout, rails.ignored),
        (Some(false), TIMEOUT, vec!["pool", "timeout"])
    );
}

#[test]
fn the_url_comes_before_the_service_file_and_that_before_the_variables() {
    let file = std::env::temp_dir().join(format!("ha-pg-service-{}", std::process::id()));
    std::fs::write(
        &file,
        "\u{feff}[shop]\r\n# a note\r\nhost=named\r\nuser = clerk\r\n[other]\r\nport=9\r\n",
    )
    .unwrap();
    let variables = [
        ("PGHOST", "far\n"),
        ("PGPORT", "7"),
        ("PGUSER", "u"),
        ("PGPASSWORD", "p\n"),
        ("PGDATABASE", "d"),
        ("PGSSLMODE", "disable"),
        ("PGOPTIONS", ""),
        ("PGSERVICEFILE", file.to_str().unwrap()),
    ];
    for (url, expected) in [
        ("postgres://", "u p far:7 d Disable"),
        ("postgres://a:b@h/x?sslmode=require", "a b h:7 x Require"),
        ("jdbc:postgresql://h:1/x?ssl=true", "u p h:1 x VerifyFull"),
        ("postgres://a,b/x?sslaccept=strict", "u p a:5432,b:5432 x VerifyFull"),
        ("service=shop user=me", "me p named:7 d Disable"),
    ] {
        assert_eq!(summary(&read_in(&variables, url).unwrap()), expected, "{url}");
    }
    assert!(read_in(&variables, "service=nowhere").unwrap_err().to_string().contains("PGSERVICEFILE"));
    std::fs::remove_file(file).unwrap();
    assert_eq!(
        summary(&read_in(&[("PGHOSTADDR", "10.0.0.9")], "postgres://h").unwrap()),
        "- - h:5432 - Prefer"
    );
    for name in ["PGSSLCRL", "PGREQUIREAUTH", "PGSSLMODE", "PGPORT"] {
        let error = read_in(&[(name, "trustno1")], "postgres://h").unwrap_err().to_string();
        assert!(error.contains(name) && !error.contains("trustno1"), "{error}");
    }
}

#[test]
fn a_bad_option_is_named_and_no_secret_is_shown() {
    for (query, advice) in [
        ("schema=a;drop", "\"schema\""),
        ("schema=a%22b", "\"schema\""),
        ("port=1,2", "one for each host"),
        ("host=db;trustno1", "hosts or folders"),
        ("sslmode=", "no value"),
        ("hostaddr=name", "IP address"),
        ("failover=yes", "async or sync or none"),
        ("sslmode=on", "verify-full"),
        ("sslmode=verify-ca", "sslrootcert=FILE"),
        ("sslrootcert=system&sslmode=require", "needs verify-full"),
        ("target_session_attrs=standby", "read-write"),
        ("targetServerType=secondary", "primary"),
        ("connect_timeout=1s", "seconds"),
        ("timeout=0s", "above zero"),
        ("sslmod=require", "unknown option"),
        ("sslcrl=revoked.pem", "needs authorities"),
        ("timeout=5", "needs a unit"),
        ("sslpassword=trustno1", "weaken security"),
        ("sslfactory=org.postgresql.ssl.NonValidatingFactory", "weaken security"),
        ("ssl_max_protocol_version=TLSv1.1", "TLSv1.2"),
        ("gssencmode=require", "disable"),
        ("sslcertmode=require", "allow or disable"),
    ] {
        let error = read(&format!("postgres://app:trustno1@h/db?{query}")).unwrap_err();
        let text = format!("{error} {error:?}");
        assert!(text.contains(advice) && !text.contains("trustno1"), "{text}");
    }
    for text in
        ["postgres://h?user=app&password=trustno1", "host=h password='trustno1", "host=h password=a trustno1"]
    {
        assert!(!format!("{:?}", read(text)).contains("trustno1"), "{text}");
    }
}

#[test]
fn a_password_that_runs_into_another_value_is_refused() {
    for text in
        ["dbname=a;username=app;Password=trustno1", "host= password=trustno1", "dbname=a,pwd=trustno1"]
    {
        let error = read(text).unwrap_err().to_string();
        assert!(error.contains("runs on") && !error.contains("trustno1"), "{error}");
    }
    let options = read("postgresql+psycopg2://h?options=-c+a%3Db").unwrap().login.options;
    assert_eq!(options.unwrap(), "-c a=b");
}
