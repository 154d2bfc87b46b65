-- The tables. All text is binary, so no collation applies. Times are microseconds since 1970 on the
-- server's clock. A `place` is a namespace and the segments of a collection, each followed by FF.

-- One row, which names the server that the data is known to be complete on: see `hatk_witness_v2`.
create table if not exists hatk_store (
    id tinyint not null primary key,
    format int not null,
    server varbinary(1024) not null,
    started bigint not null,
    installed bigint not null,
    -- When that server took the store over. The first server of a new store starts no hold.
    claimed bigint not null,
    is_first boolean not null,
    -- How often another server has taken over. A former primary that returns has a lower count.
    promotions bigint not null
) engine = InnoDB row_format = dynamic;

-- One row, which names the server that may serve sessions: see `primary.rs`. A takeover alone does not
-- change it.
create table if not exists hatk_primary (
    id tinyint not null primary key,
    -- A random number that tells this store from others.
    origin bigint not null,
    server varbinary(200) not null,
    cluster varbinary(200) not null,
    -- The `claimed` of the store that this row holds for.
    claimed bigint not null,
    -- Whether the set-up has been safe at some time.
    is_accepted boolean not null
) engine = InnoDB row_format = dynamic;

-- The head row of a namespace. Its lock orders the commits.
create table if not exists hatk_space (
    space varbinary(200) not null primary key,
    revision bigint not null,
    generation bigint not null,
    -- The `claimed` of the store when this generation began.
    claimed bigint not null,
    hold_until bigint not null,
    longest_ttl bigint not null,
    -- No session runs out before this time.
    due bigint not null,
    -- The log lacks the changes up to this revision.
    pruned bigint not null,
    -- The first revision. A process that knows only earlier ones has seen a store that is gone.
    origin bigint not null
) engine = InnoDB row_format = dynamic;

create table if not exists hatk_session (
    space varbinary(200) not null,
    id bigint not null,
    node varbinary(200) not null,
    ttl bigint not null,
    deadline bigint not null,
    epoch bigint not null,
    primary key (space, id)
) engine = InnoDB row_format = dynamic;

create table if not exists hatk_entry (
    place varbinary(1005) not null,
    name varbinary(200) not null,
    created bigint not null,
    modified bigint not null,
    owner bigint,
    value mediumblob not null,
    primary key (place, name),
    key by_age (place, created, name),
    key by_owner (owner)
) engine = InnoDB row_format = dynamic;

-- The log that watches poll. It names the entries that the latest commits have written or deleted.
create table if not exists hatk_change (
    space varbinary(200) not null,
    revision bigint not null,
    place varbinary(1005) not null,
    name varbinary(200) not null,
    created bigint not null,
    primary key (space, revision, place, name)
) engine = InnoDB row_format = dynamic;

-- The latest call that has written something, for each operation slot of a session.
create table if not exists hatk_receipt (
    session bigint not null,
    slot int not null,
    number bigint not null,
    revision bigint not null,
    -- A bit for each transaction of the call that was not applied.
    refused_parts bigint not null,
    primary key (session, slot)
) engine = InnoDB row_format = dynamic;
