-- The records of the platform, for SQLite and PostgreSQL. `node` and `token` name the last writer
-- of a row. Times are milliseconds since 1970. Each `seq` grows in the order of commits.

-- The largest token that has written under each name, and the writes that came with a smaller one.
CREATE TABLE IF NOT EXISTS fences (name TEXT PRIMARY KEY, token BIGINT NOT NULL);
CREATE TABLE IF NOT EXISTS refusals (
    name TEXT NOT NULL, what TEXT NOT NULL, highest BIGINT NOT NULL,
    node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL
);

-- The records that a daemon still has to work on. `token` belongs to the latest claim that started
-- a command.
CREATE TABLE IF NOT EXISTS queue (
    seq SERIAL_KEY, kind TEXT NOT NULL, id TEXT NOT NULL,
    offered BIGINT NOT NULL DEFAULT 0, token BIGINT NOT NULL DEFAULT 0, UNIQUE (kind, id)
);
CREATE INDEX IF NOT EXISTS queue_by_offer ON queue (kind, offered, seq);

-- The progress of each timer and each sensor, and the id of the last deleted event.
CREATE TABLE IF NOT EXISTS cursors (
    name TEXT PRIMARY KEY, value TEXT NOT NULL, node TEXT NOT NULL, token BIGINT NOT NULL
);

CREATE TABLE IF NOT EXISTS triggers (
    seq SERIAL_KEY, id TEXT NOT NULL UNIQUE, kind TEXT NOT NULL, payload TEXT NOT NULL,
    node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL,
    evaluated_by TEXT NOT NULL DEFAULT '', evaluated_token BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX IF NOT EXISTS triggers_by_age ON triggers (at);

CREATE TABLE IF NOT EXISTS rules (
    name TEXT PRIMARY KEY, kind TEXT NOT NULL, body TEXT NOT NULL,
    node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL
);
CREATE INDEX IF NOT EXISTS rules_by_kind ON rules (kind);

-- One row. A trigger raises it with each change of `rules`, also with that of an older daemon or of
-- an administrator. It jumps to the current time, so no version repeats after a backup is restored.
CREATE TABLE IF NOT EXISTS rules_version (version BIGINT NOT NULL);
INSERT INTO rules_version SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM rules_version);

CREATE TABLE IF NOT EXISTS executions (
    seq SERIAL_KEY, id TEXT NOT NULL UNIQUE, action TEXT NOT NULL, input TEXT NOT NULL,
    notify TEXT NOT NULL, state TEXT NOT NULL DEFAULT 'requested', result TEXT NOT NULL DEFAULT 'null',
    attempts BIGINT NOT NULL DEFAULT 0, ended BIGINT NOT NULL DEFAULT 0,
    node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL
);
CREATE INDEX IF NOT EXISTS executions_by_end ON executions (ended);

CREATE TABLE IF NOT EXISTS notifications (
    id TEXT PRIMARY KEY, hook TEXT NOT NULL, body TEXT NOT NULL, state TEXT NOT NULL DEFAULT 'pending',
    reason TEXT NOT NULL DEFAULT '', node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL
);
CREATE INDEX IF NOT EXISTS notifications_by_age ON notifications (at);

CREATE TABLE IF NOT EXISTS datastore (
    name TEXT PRIMARY KEY, value TEXT NOT NULL, node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL
);

CREATE TABLE IF NOT EXISTS events (
    seq SERIAL_KEY, kind TEXT NOT NULL, body TEXT NOT NULL,
    node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL
);
CREATE INDEX IF NOT EXISTS events_by_age ON events (at);

-- The runs of periodic jobs.
CREATE TABLE IF NOT EXISTS runs (
    job TEXT NOT NULL, due BIGINT NOT NULL, node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL,
    PRIMARY KEY (job, due)
);

-- The uploads. `replaced` is the time at which one was replaced or deleted, and 0 while it is current.
-- An upload that has not been acknowledged counts as replaced from its start.
CREATE TABLE IF NOT EXISTS files (
    blob TEXT PRIMARY KEY, name TEXT NOT NULL, replaced BIGINT NOT NULL DEFAULT 0,
    node TEXT NOT NULL, token BIGINT NOT NULL, at BIGINT NOT NULL
);
CREATE UNIQUE INDEX IF NOT EXISTS files_by_name ON files (name) WHERE replaced = 0;
