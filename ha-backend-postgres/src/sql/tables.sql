-- The store of the high-availability toolkit. It needs no superuser and no extension.
-- Run all of this in one transaction.

do $$
begin
    if to_regnamespace('ha') is null then
        create schema ha;
    elsif exists (select from pg_class where relnamespace = to_regnamespace('ha'))
       or exists (select from pg_proc where pronamespace = to_regnamespace('ha')) then
        raise duplicate_schema using message = 'the schema is not empty',
            hint = 'Name another one with schema= in the url, or leave that option out.';
    end if;
end $$;

-- Without a cache, its values follow the order of the calls.
create sequence ha.revision cache 1;
-- Setting it always writes WAL, and leaves no dead row.
create sequence ha.barrier;

-- The row with the empty name stands for the namespaces that the store does not know yet.
create table ha.namespace (
    space      bytea primary key,
    generation bigint not null,
    hold_until timestamptz not null,
    longest    interval not null,    -- the longest ttl that a forgotten holder can have
    due        timestamptz not null  -- no session runs out before
);

-- A row proves that the server has forgotten nothing of a namespace. A crash, a promotion and a
-- physical restore empty the table. A restart changes `started`. A restored dump writes the row in
-- another transaction than `born`. `home` combines the file of `ha.entry` with the version of the
-- database's row in the catalog. It changes when the table is truncated, and when the database is
-- copied or renamed.
create unlogged table ha.witness (
    space   bytea primary key,
    started timestamptz not null,
    home    oid not null,
    born    xid8 not null
);

-- A session is over when its row is gone. No index has the deadline, so a renewal writes none.
create table ha.session (
    id       bigint primary key,
    space    bytea not null,
    node     bytea not null,
    ttl      interval not null,
    deadline timestamptz not null,
    epoch    bigint not null default 0
) with (fillfactor = 30);
create index on ha.session (space);

-- The marks of applied commits. They are inserted and never updated: behind an old snapshot, each
-- update of one row would pass all its earlier versions.
create table ha.receipt (
    session   bigint,
    operation bigint,
    revision  bigint not null,
    primary key (session, operation)
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);

-- A place is the namespace and the segments of a collection, each followed by the byte FF. A batch
-- updates all items of a page at once. With room for that, it writes no index.
create table ha.entry (
    place    bytea,
    name     bytea,
    created  bigint not null,
    modified bigint not null,
    owner    bigint,
    value    bytea not null,
    primary key (place, name)
) with (fillfactor = 50, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
-- Every row qualifies. The condition keeps the planner from using this index to find a name.
create index on ha.entry (place, created, name) where created > 0;
create index on ha.entry (owner) where owner is not null;

-- One connection that follows watches. With a positive id it listens on the channel `ha_<id>`.
create unlogged table ha.watcher (
    id       bigint primary key,
    space    bytea not null,
    session  bigint,
    deadline timestamptz not null
);
create index on ha.watcher (space);

-- The empty name stands for all entries of the place.
create unlogged table ha.watch (
    watcher bigint,
    id      bigint,
    place   bytea not null,
    name    bytea not null,
    primary key (watcher, id)
);
create index on ha.watch (place, name);

-- The changes that a watcher has not fetched yet. `sender` is the transaction that made one.
create unlogged table ha.mail (
    watcher  bigint not null,
    sender   bigint not null,
    watch    bigint not null,
    place    bytea not null,
    name     bytea not null,
    created  bigint not null,
    revision bigint not null
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);
create index on ha.mail (watcher, sender);

-- The items that transactions of users have added, until a process admits them to their work-set.
create table ha.outbox (
    work_set bytea,
    position bigint generated always as identity,
    id       bytea,
    payload  bytea not null,
    added    timestamptz not null default clock_timestamp(),
    primary key (id, work_set, position)
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);
-- As above, the condition keeps the planner from using this index to find an id.
create index on ha.outbox (work_set, position) where position > 0;

-- The open items whose effects a transaction of a user has committed.
create table ha.completed (
    place  bytea,
    name   bytea,
    result jsonb not null,
    primary key (place, name)
);

-- One condition of a fence. Without `modified` the entry may have any value.
create type ha.guard as (place bytea, name bytea, created bigint, modified bigint);

-- A row lives within one transaction, and makes its COMMIT check the guards again. `gates` has their
-- fence locks.
create unlogged table ha.pending (guards ha.guard[] not null, gates bigint[] not null, result jsonb)
with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);

-- What every call says about its sender.
create type ha.caller as (
    space      bytea,
    session    bigint,   -- null for an observer
    generation bigint,   -- the newest that the process has seen
    revision   bigint,   -- the same
    hold       bigint,   -- the longest ttl that the process knows, in microseconds
    barrier    int,      -- what the answer waits for; bits 1: the disk, 2: a standby, 4: as `replication` says
    lane       bigint,   -- one for each kind of connection of a process
    work_sets  bytea[]   -- those whose outbox is to be admitted first
);
