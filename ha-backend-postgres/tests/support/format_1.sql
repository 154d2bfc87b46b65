-- The store of the high-availability toolkit. It needs no superuser and no extension.
-- Run all of this in one transaction.

do $$
begin
    if to_regnamespace('ha') is null then
        create schema ha;
    elsif exists (select from pg_class where relnamespace = to_regnamespace('ha'))
       or exists (select from pg_proc where pronamespace = to_regnamespace('ha')) then
        raise duplicate_schema using message = 'the schema is not empty';
    end if;
end $$;

-- The formats that this schema serves. A later release adds routines, and its format here.
create function ha.formats() returns int[] language sql immutable as $$ select array[1] $$;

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
-- physical restore empty the table. A restart changes `started`. A restored dump changes `home`,
-- or writes the row in another transaction than `born`.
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

-- A place is the namespace and the segments of a collection, each followed by the byte FF.
create table ha.entry (
    place    bytea,
    name     bytea,
    created  bigint not null,
    modified bigint not null,
    owner    bigint,
    value    bytea not null,
    primary key (place, name)
) with (fillfactor = 80, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 5000);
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

-- What every call says about its sender.
create type ha.caller as (
    space      bytea,
    session    bigint,   -- null for an observer
    generation bigint,   -- the newest that the process has seen
    revision   bigint,   -- the same
    hold       bigint,   -- the longest ttl that the process knows, in microseconds
    barrier    int,      -- the answer waits for 0: nothing, 1: the disk, 2: a standby too
    lane       bigint,   -- one for each kind of connection of a process
    work_sets  bytea[]   -- those whose outbox is to be admitted first
);

-- What a call knows about the store. `generation` is null without a valid witness.
create type ha.state as (
    generation bigint,
    hold_until timestamptz,
    due        timestamptz,
    deadline   timestamptz,  -- null unless the caller has a living session
    epoch      bigint
);

-- What all calls share: locks, rollbacks, expiry, and the way out.
--
-- A call is a procedure with up to three transactions:
--
-- 1. It decides under advisory locks, and commits without waiting for the disk.
-- 2. It rings the watchers. NOTIFY takes a lock of the whole server, so no flush may follow here.
-- 3. It passes the barrier: it waits, without those locks, until all earlier WAL is durable.
--
-- A procedure answers after its last commit, so a client that stops reading holds no lock.

create function ha.span(micros bigint) returns interval language sql immutable as $$
    select micros * interval '1 microsecond'
$$;

create function ha.micros(span interval) returns bigint language sql immutable as $$
    select (date_part('epoch', span) * 1e6)::bigint
$$;

create function ha.hash(bytes bytea) returns int language sql immutable as $$
    select hashtext(encode(bytes, 'hex'))
$$;

-- Locks are taken in this order: the namespace, recipes, gates. The lock of a namespace has the
-- number 0. A recipe is the first two segments of a collection, and shares one of 256 locks.
-- Commits of one recipe become visible in the order of their revisions. Other commits commute.
create function ha.recipe_lock(recipe bytea) returns int language sql immutable as $$
    select 1 + (ha.hash(recipe) & 255)
$$;

-- Transactions of users hold the gates of an entry and of its owner shared while they commit. Row
-- locks alone are not fair: shared ones that overlap would keep a release out for ever.
create function ha.gate(place bytea, name bytea) returns bigint language sql immutable as $$
    select hashtextextended(encode(place || name, 'hex'), 0)
$$;

-- Begins a deciding transaction. `mode` is that of the lock of the namespace.
create function ha.prepare(space bytea, mode text) returns void language plpgsql as $$
begin
    -- A cached plan outlives the time in which a table was small, so each has to use its index.
    perform set_config('synchronous_commit', 'off', true), set_config('lock_timeout', '2s', true),
        set_config('plan_cache_mode', 'force_generic_plan', true), set_config('jit', 'off', true),
        set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
        set_config('enable_sort', 'off', true),
        case mode
            when 'shared' then pg_advisory_xact_lock_shared(ha.hash(space), 0)
            when 'exclusive' then pg_advisory_xact_lock(ha.hash(space), 0)
        end;
end $$;

create view ha.trusted as
    select n.* from ha.namespace n join ha.witness w using (space)
    where w.started = pg_postmaster_start_time() and w.home = 'ha.entry'::regclass::oid
      and w.xmin = w.born::xid;

create function ha.look(c ha.caller) returns ha.state language plpgsql as $$
declare state ha.state;
begin
    select n.generation, n.hold_until, n.due, s.deadline, s.epoch into state
    from ha.trusted n left join ha.session s on s.id = c.session
    where n.space = c.space and n.generation >= c.generation
      and (select last_value from ha.revision) >= c.revision;
    return state;
end $$;

-- Whether the namespace needs a new generation, or a session may have run out.
create function ha.is_due(state ha.state, for_others bool) returns bool language sql as $$
    select state.generation is null or (for_others and state.due < clock_timestamp())
        or (state.deadline < clock_timestamp() and state.hold_until < clock_timestamp()) is true
$$;

-- Begins a generation of one namespace, and writes its witness.
create function ha.certify(named bytea, until timestamptz, ttl interval) returns void
language plpgsql as $$
begin
    insert into ha.namespace as n values (named, nextval('ha.revision'), until, ttl, '-infinity')
    on conflict (space) do update set generation = excluded.generation, longest = ttl,
        hold_until = greatest(n.hold_until, until), due = excluded.due;
    delete from ha.witness where space = named;
    insert into ha.witness
    values (named, pg_postmaster_start_time(), 'ha.entry'::regclass, pg_current_xact_id());
end $$;

-- Ends the watchers that have run out, those of a session, or all. Returns them, to be rung.
create function ha.dismiss(named bytea, before timestamptz, of_session bigint) returns bigint[]
language plpgsql as $$
declare gone bigint[];
begin
    with deleted as (
        delete from ha.watcher where space = named and (deadline < before or session = of_session)
        returning id
    ) select array_agg(id) into gone from deleted;
    delete from ha.watch where watcher = any (gone);
    delete from ha.mail where watcher = any (gone);
    return gone;
end $$;

-- The server may have forgotten grants. Nothing is granted until their holders have given up, and
-- revisions go on above the forgotten ones.
create function ha.begin_generation(c ha.caller) returns bigint[] language plpgsql as $$
declare
    ttl interval := ha.span(c.hold);
    longest interval := (select n.longest from ha.namespace n where space = c.space);
    until timestamptz := clock_timestamp() + greatest(longest, ttl);
begin
    perform pg_advisory_xact_lock(ha.hash(''), 0);
    if c.revision > (select last_value from ha.revision) then
        delete from ha.witness;
    end if;
    if not exists (select from ha.trusted where space = '') then
        -- The margin exceeds what other calls draw meanwhile, so the sequence never goes back.
        perform setval('ha.revision', greatest(greatest(last_value, c.revision) + 100000,
            ha.micros(clock_timestamp() - to_timestamp(0)))) from ha.revision;
        perform ha.certify('', clock_timestamp() + ttl, ttl);
    end if;
    if longest is null and c.generation = 0 then
        -- The namespace is new, unless the store has forgotten it as a whole.
        until := (select hold_until from ha.namespace where space = '');
    end if;
    perform ha.certify(c.space, until,
        (select coalesce(max(s.ttl), '0') from ha.session s where space = c.space));
    return ha.dismiss(c.space, 'infinity', null);
end $$;

-- Writes the mail of one change. Returns the watchers to be rung.
create function ha.tell(at_place bytea, named bytea, born bigint, changed bigint) returns bigint[]
language plpgsql as $$
declare bells bigint[];
begin
    with sent as (
        insert into ha.mail
        select watcher, pg_current_xact_id()::text::bigint, id, at_place, named, born, changed
        from ha.watch where place = at_place and name = any (array[named, ''])
        returning watcher
    ) select array_agg(watcher) into bells from sent;
    return bells;
end $$;

-- Ends a session, and deletes its entries at one revision. The namespace is locked exclusively.
create function ha.finish(named bytea, ended bigint) returns bigint[] language plpgsql as $$
declare bells bigint[]; e record; changed bigint;
begin
    delete from ha.session where id = ended and space = named;
    if not found then return null; end if;
    perform pg_advisory_xact_lock(ended);
    -- Its own watches end, and do not show these deletions.
    bells := ha.dismiss(named, '-infinity', ended);
    changed := nextval('ha.revision');
    for e in delete from ha.entry where owner = ended returning place, name, created loop
        bells := bells || ha.tell(e.place, e.name, e.created, changed);
    end loop;
    delete from ha.receipt where session = ended;
    return bells;
end $$;

-- Does what is due. The namespace is locked exclusively.
create function ha.tend(c ha.caller) returns bigint[] language plpgsql as $$
declare state ha.state := ha.look(c); bells bigint[]; ended bigint; retry timestamptz;
begin
    if not ha.is_due(state, true) then return null; end if;
    if state.generation is null then
        bells := ha.begin_generation(c);
        state := ha.look(c);
    end if;
    perform set_config('lock_timeout', '500ms', true);
    for ended in
        select id from ha.session
        where space = c.space and greatest(deadline, state.hold_until) < clock_timestamp() for update
    loop
        begin
            bells := bells || ha.finish(c.space, ended);
        exception when lock_not_available or deadlock_detected then
            -- A transaction of a user is committing under its fence. The others get a turn.
            retry := clock_timestamp() + interval '500ms';
        end;
    end loop;
    -- Watchers run out too, so the next look is never far.
    update ha.namespace set due = least(clock_timestamp() + interval '30s', (
        select min(greatest(deadline, state.hold_until, retry)) from ha.session where space = c.space))
    where space = c.space;
    return bells || ha.dismiss(c.space, clock_timestamp(), null);
end $$;

-- Does what is due, and returns in a transaction that holds the lock of the namespace in `mode`.
--
-- It admits the outboxes of the caller's work-sets for a quarter of a second. If rows are left
-- then, it still admits those with the `ids` that the call is going to read.
create procedure ha.enter(c ha.caller, mode text, inout state ha.state, inout bells bigint[],
    ids bytea[] default '{}') language plpgsql as $$
declare base bytea; only_ids bytea[]; has_more bool;
begin
    if current_setting('transaction_isolation') <> 'read committed' then
        commit;
        set transaction isolation level read committed;
    end if;
    perform ha.prepare(c.space, mode);
    state := ha.look(c);
    if ha.is_due(state, mode <> 'none') then
        commit and chain;
        perform ha.prepare(c.space, 'exclusive');
        bells := ha.tend(c);
        commit and chain;
        perform ha.prepare(c.space, mode);
        state := ha.look(c);
    end if;
    foreach base in array c.work_sets loop
        has_more := exists (select from ha.outbox where work_set = base and position > 0);
        only_ids := null;
        while has_more and state.generation is not null loop
            select bells || rung, is_full into bells, has_more from ha.admit(c.space, base, only_ids);
            commit and chain;
            perform ha.prepare(c.space, mode);
            state := ha.look(c);
            only_ids := case when clock_timestamp() > statement_timestamp() + '250ms' then ids end;
        end loop;
    end loop;
    if state.generation is null then
        raise serialization_failure using message = 'the store went back during the call';
    end if;
end $$;

create function ha.is_lost(c ha.caller, state ha.state) returns bool language sql immutable as $$
    select c.session is not null and state.deadline is null
$$;

-- Commits, rings, and passes the barrier. It puts the state of the store in front of `numbers`:
-- whether the session is lost, its epoch, the generation, the revision, and the microseconds until
-- the hold ends and until a session can run out.
create procedure ha.leave(c ha.caller, state ha.state, bells bigint[], inout numbers bigint[])
language plpgsql as $$
declare clock timestamptz := clock_timestamp();
begin
    numbers := array[ha.is_lost(c, state)::int, coalesce(state.epoch, 0), state.generation,
        (select last_value from ha.revision),
        ha.micros(greatest(state.hold_until, clock) - clock),
        ha.micros(greatest(state.due, clock) - clock)] || numbers;
    commit and chain;
    -- A full queue would fail the call. Watchers that hear no bell find their mail by polling.
    if 0 < any (bells) and pg_notification_queue_usage() < 0.45 then
        perform set_config('synchronous_commit', 'off', true), pg_notify('ha_' || bell, '')
        from unnest(bells) bell where bell > 0;
        commit and chain;
    end if;
    if c.barrier = 0 then return; end if;
    if c.barrier = 2 and current_setting('synchronous_standby_names') = '' then
        raise 'the server has no synchronous standby' using errcode = 'HA002';
    end if;
    -- A cancelled wait for a standby is only a warning, which has to reach the client.
    perform set_config('client_min_messages', 'warning', true), set_config('lock_timeout', '2s', true),
        set_config('synchronous_commit', case
            when setting in ('on', 'remote_apply') then setting
            when c.barrier = 2 then 'on'
            when setting = 'off' then 'local'
            else setting
        end, true)
    from current_setting('synchronous_commit') setting;
    -- That wait outlives its client. With this lock, the client's retries do not use up the
    -- connections of the server while a standby is missing.
    perform pg_advisory_xact_lock(c.lane), setval('ha.barrier', 1);
    commit;
end $$;

-- The life of a session. Each procedure answers with `numbers` and `entries`.

-- Opens the session `id`. Without one it shows that an observer can work.
create procedure ha.open(c ha.caller, id bigint, node bytea, micros bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; ttl interval := ha.span(micros);
begin
    call ha.enter(c, 'shared', state, bells);
    if id is not null then
        insert into ha.session values (id, c.space, node, ttl, clock_timestamp() + ttl);
        update ha.namespace set longest = greatest(longest, ttl), due = least(due, clock_timestamp() + ttl)
        where space = c.space and (longest < ttl or due > clock_timestamp() + ttl);
    end if;
    call ha.leave(c, state, bells, numbers);
end $$;

-- It locks only the row of the session, so it waits for no commit. It also deletes the receipts
-- that the process needs no more.
create procedure ha.renew(c ha.caller, needless_from bigint, needed_from bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'none', state, bells);
    update ha.session set deadline = greatest(deadline, clock_timestamp() + ttl) where id = c.session
    returning deadline into state.deadline;
    delete from ha.receipt
    where session = c.session and operation >= needless_from and operation < needed_from;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Ends the caller's session, or another one.
create procedure ha.end_session(c ha.caller, ended bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'exclusive', state, bells);
    if not ha.is_lost(c, state) then
        bells := bells || ha.finish(c.space, ended);
    end if;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Leaves the epoch `stale`. The lock waits for the commits that were admitted in it.
create procedure ha.fence(c ha.caller, stale bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'exclusive', state, bells);
    update ha.session set epoch = greatest(epoch, stale + 1) where id = c.session
    returning epoch into state.epoch;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Answers with the revision at which an operation was applied, if it was.
create procedure ha.find(c ha.caller, sought bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'shared', state, bells);
    numbers := array(select revision from ha.receipt where session = c.session and operation = sought);
    call ha.leave(c, state, bells, numbers);
end $$;

-- Commits, pages and watches.

-- An entry as `keys.rs` reads it. `tag` says which page or watch it belongs to.
create function ha.pack(tag bigint, created bigint, modified bigint, owner bigint, name bytea, value bytea)
returns bytea language sql immutable as $$
    select int8send(tag) || int8send(created) || int8send(modified) || int8send(coalesce(owner, 0))
        || int2send(length(name)::int2) || name || value
$$;

-- Reads the pages with the numbers `wanted`, which are their tags. A sort is n: by name after the
-- page's name, 1: only that name, o: oldest first, y: youngest first. The caller knows that no
-- entry is older than the page's `low`, so the scan passes no dead rows there.
create function ha.pages(wanted int[], places bytea[], sorts "char"[], names bytea[],
    lows bigint[], highs bigint[], limits int[]) returns bytea[] language plpgsql as $$
declare entries bytea[];
begin
    if 'y' = any (sorts) then entries := array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and created > 0 and created between lows[page] and highs[page]
            order by created desc, name desc limit limits[page]) one
        where sorts[page] = 'y');
    end if;
    if 'o' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and created > 0 and created >= lows[page]
            order by created, name limit limits[page]) one
        where sorts[page] = 'o');
    end if;
    if 'n' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and name > names[page] order by name limit limits[page]) one
        where sorts[page] = 'n');
    end if;
    if '1' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and name = names[page] limit 1) one
        where sorts[page] = '1');
    end if;
    return entries;
end $$;

-- Writes the steps from `first` to `last`, each at the revision of its transaction. It skips those
-- whose transaction has none. Returns the watchers to be rung.
--
-- A subquery finds each row. The plan of a join would suit the size that the table once had.
create function ha.apply(session bigint, first int, last int, txns int[], revisions bigint[],
    kinds "char"[], places bytea[], names bytea[], contents bytea[]) returns bigint[]
language plpgsql as $$
declare bells bigint[]; changed int[]; has_items bool;
begin
    if kinds[first:last] && '{U,D}' then
        select array_agg(step), bool_or(places[step] like '%\377item\377'), count(pg_advisory_xact_lock(gate))
        into changed, has_items
        from (select step, ha.gate(places[step], names[step]) gate from generate_series(first, last) step
              where kinds[step] in ('U', 'D') and revisions[txns[step]] is not null order by gate) gates;
    end if;
    if has_items then
        perform ha.unmark(changed, places, names, contents);
    end if;
    if kinds[first:last] && '{O,C,U}' then
        with put as (
            insert into ha.entry
            select places[step], names[step], revisions[txns[step]], revisions[txns[step]],
                case when kinds[step] = 'O' then session end, contents[step]
            from generate_series(first, last) step
            where kinds[step] in ('O', 'C', 'U') and revisions[txns[step]] is not null
            on conflict (place, name) do update set value = excluded.value, modified = excluded.modified
            returning place, name, created, modified
        ) select array(
            select unnest(ha.tell(place, name, created, modified)) from put where exists (
                select from ha.watch where place = put.place and name = any (array[put.name, '']) offset 0))
        into bells;
    end if;
    if 'D' = any (kinds[first:last]) then
        with gone as (
            delete from ha.entry using (
                select step, (select ctid from ha.entry where place = places[step] and name = names[step])
                from unnest(changed) step where kinds[step] = 'D' offset 0) doomed (step, address)
            where ctid = address returning place, name, created, revisions[txns[step]] revision
        ) select bells || array(
            select unnest(ha.tell(place, name, created, revision)) from gone where exists (
                select from ha.watch where place = gone.place and name = any (array[gone.name, '']) offset 0))
        into bells;
    end if;
    return bells;
end $$;

-- Decides a batch of transactions in rounds. No transaction writes a recipe that another one of its
-- round uses, so each statement serves the whole round.
--
-- `rounds` has the last transaction of each. A transaction has an operation (0 if it only reads),
-- and the number of its last step and of its last page. A step has its transaction, and one of these
-- kinds. `stamps` has what the third column says.
--
--   a  absent       O  create, owned by the session
--   p  present      C  create, persistent
--   h  held         D  delete                          `created`
--   u  unchanged    U  update                          `modified`
--
-- The numbers are the revisions of the transactions, then their verdicts: 0 if it is applied, -1 if
-- the hold refuses it, or its failed step. A batch of an old epoch or generation gets no numbers.
create procedure ha.commit(c ha.caller, epoch bigint, recipes bytea[], rounds int[],
    operations bigint[], grants bool[], last_steps int[], last_pages int[],
    txns int[], kinds "char"[], places bytea[], names bytea[], stamps bigint[], contents bytea[],
    page_places bytea[], sorts "char"[], page_names bytea[], lows bigint[], highs bigint[], limits int[],
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare
    state ha.state; bells bigint[]; first int := 1; last int; wanted int[];
    verdicts bigint[]; revisions bigint[];
begin
    call ha.enter(c, 'shared', state, bells, page_names);
    if ha.is_lost(c, state) or state.epoch > epoch or state.generation <> c.generation then
        call ha.leave(c, state, bells, numbers);
        return;
    end if;
    perform pg_advisory_xact_lock(ha.hash(c.space), lock)
    from (select ha.recipe_lock(recipe) lock from unnest(recipes) recipe order by 1) locks;
    foreach last in array rounds loop
        with decided as (
            select *, case when verdict = 0 and operations[txn] > 0 then nextval('ha.revision') end revision
            from (
                select txn, case when grants[txn] and state.hold_until > clock_timestamp() then -1
                else coalesce((
                    select step - coalesce(last_steps[txn - 1], 0)
                    from generate_series(coalesce(last_steps[txn - 1], 0) + 1, last_steps[txn]) step
                    where not coalesce((
                        select case when kinds[step] in ('h', 'D') then created = stamps[step]
                                    when kinds[step] in ('u', 'U') then modified = stamps[step]
                                    else kinds[step] = 'p' end
                        from ha.entry where place = places[step] and name = names[step]
                    ), kinds[step] in ('a', 'O', 'C'))
                    limit 1), 0) end verdict
                from generate_series(first, last) txn) judged
        ), receipts as (
            insert into ha.receipt select c.session, operations[txn], revision from decided where revision > 0
        )
        select verdicts || array_agg(verdict::bigint), revisions || array_agg(revision),
            numbers || array_agg(coalesce(revision, (select last_value from ha.revision))),
            array(select generate_series(coalesce(last_pages[txn - 1], 0) + 1, last_pages[txn])
                  from decided where verdict = 0)
        into verdicts, revisions, numbers, wanted from decided;
        if 0 < any (revisions[first:last]) then
            c.barrier := greatest(c.barrier, 1);
            bells := bells || ha.apply(c.session, coalesce(last_steps[first - 1], 0) + 1, last_steps[last],
                txns, revisions, kinds, places, names, contents);
        end if;
        if wanted <> '{}' then
            entries := entries || ha.pages(wanted, page_places, sorts, page_names, lows, highs, limits);
        end if;
        first := last + 1;
    end loop;
    numbers := numbers || verdicts;
    call ha.leave(c, state, bells, numbers);
end $$;

-- The segments that follow `prefix`, from the place `start` on: one descent of the index for each.
create procedure ha.collections(c ha.caller, prefix bytea, start bytea, most int,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; rest bytea; segment bytea;
begin
    -- A work-set may have nothing but its outbox yet.
    c.work_sets := array(select distinct work_set from ha.outbox
        where work_set >= prefix and work_set < prefix || '\xff'::bytea and position > 0);
    call ha.enter(c, 'exclusive', state, bells);
    for turn in 1 .. most loop
        select substr(place, length(prefix) + 1) into rest from ha.entry
        where place > start and place < prefix || '\xff'::bytea order by place limit 1;
        exit when not found;
        segment := substr(rest, 1, position('\xff'::bytea in rest) - 1);
        entries := entries || ha.pack(0, 0, 0, 0, segment, '');
        start := prefix || segment || '\xffff'::bytea;
    end loop;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Ends and begins watches, and fetches the mail of the watcher `me`.
--
-- The entries are the changes, then the snapshots. The tag of a change is the negative id of its
-- watch, and that of a snapshot is its position in `begun`. A removal has its negative revision as
-- `modified`. The one number is the `oldest` sender for the next call; the first call has none. A
-- watcher that the store does not know any more gets no number.
create procedure ha.follow(c ha.caller, me bigint, oldest bigint, ended bigint[],
    begun bigint[], recipes bytea[], places bytea[], names bytea[],
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; until timestamptz; life interval := '30s';
begin
    call ha.enter(c, 'shared', state, bells);
    if oldest is null and not ha.is_lost(c, state) then
        insert into ha.watcher values (me, c.space, c.session, clock_timestamp() + life);
    end if;
    select deadline into until from ha.watcher where id = me;
    if not found then
        call ha.leave(c, state, bells, numbers);
        return;
    end if;
    if until < clock_timestamp() + life * 0.7 then
        update ha.watcher set deadline = clock_timestamp() + life where id = me;
    end if;
    if cardinality(ended) > 0 then
        delete from ha.watch where watcher = me and id = any (ended);
    end if;
    if cardinality(begun) > 0 then
        -- So a snapshot lies between two commits of its recipe.
        perform pg_advisory_xact_lock_shared(ha.hash(c.space), lock)
        from (select ha.recipe_lock(recipe) lock from unnest(recipes) recipe order by 1) locks;
        insert into ha.watch select me, * from unnest(begun, places, names) on conflict do nothing;
    end if;
    -- All transactions before this one have ended, so the next statement sees their mail.
    numbers := array[pg_snapshot_xmin(pg_current_snapshot())::text::bigint];
    -- One statement has one snapshot, so each entry is in the state of its latest mail.
    with fetched as (
        delete from ha.mail where watcher = me and sender >= coalesce(oldest, 0) returning *
    ) select array_agg(coalesce(
        (select ha.pack(-m.watch, e.created, e.modified, e.owner, e.name, e.value) from ha.entry e
         where e.place = m.place and e.name = m.name),
        ha.pack(-m.watch, m.created, -m.revision, null, m.name, '')))
    into entries
    from (select distinct on (watch, name) * from fetched order by watch, name, revision desc) m;
    if cardinality(begun) > 0 then
        entries := entries || ha.pages(array(select generate_subscripts(begun, 1)), places,
            array(select case name when '' then 'n' else '1' end from unnest(names) name)::"char"[],
            names, null, null, null);
    end if;
    if cardinality(begun) = 0 and entries is null then
        c.barrier := 0;
    end if;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Fences in the transactions of users: `check_fence`, and the check at their COMMIT.

create function ha.place(variadic segments text[]) returns bytea language sql stable as $$
    select string_agg(convert_to(segment, 'UTF8') || '\xff'::bytea, '' order by position)
    from unnest(segments) with ordinality parts (segment, position)
$$;

-- The core stores a number with seven bits in each byte, the lowest first.
create function ha.number(n bigint) returns bytea language plpgsql immutable as $$
declare bytes bytea := '';
begin
    while n > 127 loop
        bytes := bytes || set_byte('\x00', 0, (n & 127 | 128)::int);
        n := n >> 7;
    end loop;
    return bytes || set_byte('\x00', 0, n::int);
end $$;

-- The number at the offset `at`, and the offset behind it.
create function ha.read_number(bytes bytea, at int) returns bigint[] language plpgsql immutable as $$
declare n bigint := 0; byte bigint;
begin
    for step in 0 .. 8 loop
        exit when at + step >= length(bytes);
        byte := get_byte(bytes, at + step);
        n := n | ((byte & 127) << (7 * step));
        if byte < 128 then return array[n, at + step + 1]; end if;
    end loop;
    raise invalid_parameter_value using message = 'this is not the whole text of a fence';
end $$;

-- One condition of a fence. Without `modified` the entry may have any value.
create type ha.guard as (place bytea, name bytea, created bigint, modified bigint);

-- Reads the text of a `Fence`.
create function ha.guards(namespace text, fence text) returns ha.guard[] language plpgsql stable as $$
declare guards ha.guard[]; g ha.guard; bytes bytea; n bigint[]; is_of_state bool; parts int;
begin
    fence := lower(btrim(fence, E' \t\r\n'));
    if (namespace <> '' and fence like 'fence1-%' and length(fence) % 2 = 1
        and ltrim(substr(fence, 8), '0123456789abcdef') = '') is not true then
        raise invalid_parameter_value using
            message = 'give a namespace, and the whole text of a fence, which begins with "fence1-"';
    end if;
    bytes := decode(substr(fence, 8), 'hex');
    n := ha.read_number(bytes, 0);
    for guard in 1 .. least(n[1], length(bytes)) loop
        n := ha.read_number(bytes, n[2]::int);
        is_of_state := n[1] <> 0;
        n := ha.read_number(bytes, n[2]::int);
        parts := least(n[1], length(bytes));
        g.place := '';
        g.name := convert_to(namespace, 'UTF8');
        for part in 0 .. parts loop
            g.place := g.place || g.name || '\xff'::bytea;
            n := ha.read_number(bytes, n[2]::int);
            n[1] := least(n[1], length(bytes));
            g.name := substr(bytes, n[2]::int + 1, n[1]::int);
            n[2] := n[2] + n[1];
        end loop;
        n := ha.read_number(bytes, n[2]::int);
        g.created := n[1];
        n := ha.read_number(bytes, n[2]::int);
        g.modified := case when is_of_state then n[1] end;
        -- The detail of a stamp, which is empty on this store.
        n := ha.read_number(bytes, n[2]::int);
        guards := guards || g;
    end loop;
    if guards is null or n[1] <> 0 or n[2] <> length(bytes) then
        raise invalid_parameter_value using message = 'this is not the whole text of a fence of this store';
    end if;
    return guards;
end $$;

create function ha.refuse() returns void language plpgsql as $$
begin
    raise 'the grant is not held any more' using errcode = 'HA001',
        hint = 'Roll back and stop the work. If this happens every time, check the namespace.';
end $$;

-- Fails unless the guards hold now. It locks nothing. Returns the gates of their entries and owners.
create function ha.require(guards ha.guard[]) returns bigint[] language plpgsql as $$
declare g ha.guard; session bigint; gates bigint[];
begin
    foreach g in array guards loop
        select owner into session from ha.entry
        where place = g.place and name = g.name and created = g.created
          and modified = coalesce(g.modified, modified);
        if not found then perform ha.refuse(); end if;
        gates := gates || array[ha.gate(g.place, g.name), session];
    end loop;
    return gates;
end $$;

-- A row lives within one transaction, and makes its COMMIT check the guards again.
create unlogged table ha.pending (guards ha.guard[] not null, gates bigint[] not null, result jsonb)
with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);

-- From here to the end of the COMMIT no process can release, expire or take over the grant.
create function ha.at_commit() returns trigger language plpgsql
security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
declare g ha.guard;
begin
    -- SET CONSTRAINTS can run this early. A client that freezes then must not keep the locks.
    perform set_config('idle_in_transaction_session_timeout', '1s', true),
        pg_advisory_xact_lock_shared(gate)
    from (select gate from unnest(new.gates) gate where gate is not null order by 1) gates;
    -- A row lock fails if the row has changed since the snapshot of a repeatable read.
    foreach g in array new.guards loop
        if g.modified is null then
            perform from ha.entry where place = g.place and name = g.name and created = g.created
            for key share;
        else
            perform from ha.entry where place = g.place and name = g.name and modified = g.modified
            for share;
        end if;
        if not found then perform ha.refuse(); end if;
    end loop;
    if new.result is not null then
        insert into ha.completed values ((new.guards[1]).place, (new.guards[1]).name, new.result);
    end if;
    -- A search by an index would make serializable transactions conflict with each other.
    delete from ha.pending where ctid = new.ctid;
    return null;
end $$;

create constraint trigger at_commit after insert on ha.pending
    deferrable initially deferred for each row execute function ha.at_commit();
-- Also with session_replication_role = replica.
alter table ha.pending enable always trigger at_commit;

-- Fails now if the grant is gone, and makes COMMIT fail if it is gone by then.
create function ha.check_fence(namespace text, fence text) returns void language plpgsql
security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
declare guards ha.guard[] := ha.guards(namespace, fence);
begin
    insert into ha.pending values (guards, ha.require(guards), null);
end $$;

-- Items in the transactions of users: `complete`, `result` and `add`. This file knows the stored
-- form of a work-set.

-- Reads a stored item: eight numbers, two texts, and the payload with its headers. The first text of
-- a done item is the end of its retention, in hexadecimal milliseconds.
create function ha.read_item(value bytea, out until text, out payload bytea) language plpgsql immutable as $$
declare n bigint[] := '{0,0}';
begin
    for field in 1 .. 9 loop
        n := ha.read_number(value, n[2]::int);
    end loop;
    until := lpad(nullif(encode(substr(value, n[2]::int + 1, n[1]::int), 'escape'), ''), 16, '0');
    n := ha.read_number(value, (n[2] + n[1])::int);
    payload := substr(value, (n[2] + n[1])::int + 1);
end $$;

-- Whether an item is done or cancelled: it begins with the format 1 and the stage 1.
create function ha.has_ended(value bytea) returns bool language sql immutable as $$
    select substr(value, 1, 2) = '\x0101'
$$;

-- The guards of a claim. The first one is that of its item.
create function ha.claim_guards(namespace text, fence text) returns ha.guard[] language plpgsql stable as $$
declare guards ha.guard[] := ha.guards(namespace, fence);
begin
    if (guards[1]).place not like '%\377work\377%\377item\377'::bytea or (guards[1]).modified is null then
        raise invalid_parameter_value using message = 'this is not the fence of a claim',
            hint = 'Other grants have check_fence. In a combined fence the claim comes first.';
    end if;
    return guards;
end $$;

-- The result with which a transaction has completed the item of this claim, or null.
create function ha.result(namespace text, fence text) returns jsonb language plpgsql
security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
declare item ha.guard := (ha.claim_guards(namespace, fence))[1];
begin
    return (select result from ha.completed where place = item.place and name = item.name);
end $$;

-- Like check_fence, and marks the item at COMMIT. Returns false if it has that mark already.
create function ha.complete(namespace text, fence text, result jsonb default 'null') returns bool
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
declare guards ha.guard[] := ha.claim_guards(namespace, fence); gates bigint[] := ha.require(guards);
begin
    if octet_length(convert_to(result::text, 'UTF8')) > 32768 then
        raise program_limit_exceeded using message = 'a result has at most 32768 bytes of JSON';
    end if;
    if exists (select from ha.completed where place = (guards[1]).place and name = (guards[1]).name) then
        -- The caller is going to skip its work. If it writes anyway, the fence holds for that too.
        insert into ha.pending values (guards, gates, null);
        return false;
    end if;
    insert into ha.pending values (guards, gates, coalesce(result, 'null'));
    return true;
end $$;

-- Deletes the marks of the items that `steps` are about to end, remove or replace. A removal has an
-- empty content. A retry, a rescue and a redrive keep the payload, and so the mark.
create function ha.unmark(steps int[], places bytea[], names bytea[], contents bytea[]) returns void
language plpgsql as $$
begin
    delete from ha.completed where ctid = any (array(
        select (
            select ctid from ha.completed mark where place = places[step] and name = names[step]
            and case when contents[step] = '' or ha.has_ended(contents[step]) then true else (
                select (ha.read_item(e.value)).payload <> (ha.read_item(contents[step])).payload
                from ha.entry e where e.place = mark.place and e.name = mark.name) end)
        from unnest(steps) step));
end $$;

-- Adds an item if the transaction commits. It writes only the outbox, so it locks no work-set.
create function ha.add(namespace text, work_set text, id text, payload jsonb) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    -- The text of a jsonb never ends in white space. The core reserves that part of a payload.
    json bytea := convert_to(coalesce(payload, 'null')::text, 'UTF8');
    name text;
begin
    foreach name in array array[namespace, work_set, id] loop
        if (octet_length(convert_to(name, 'UTF8')) between 1 and 200) is not true then
            raise invalid_parameter_value using
                message = 'a namespace, the name of a work-set and an id have 1 to 200 bytes each';
        end if;
    end loop;
    if length(json) > 32768 then
        raise program_limit_exceeded using message = 'a payload has at most 32768 bytes of JSON',
            hint = 'Keep the data in a table, and put its key into the payload.';
    end if;
    insert into ha.outbox (work_set, id, payload)
    values (ha.place(namespace, 'work', add.work_set), convert_to(add.id, 'UTF8'), json);
end $$;

-- Counts items that have become ready, of which `renewed` were done. A worker that takes this tally
-- over compares only `created`, so it is replaced, not updated.
create function ha.count_admitted(tallies bytea, changed bigint, ready bigint, renewed bigint)
returns bigint[] language plpgsql as $$
declare earlier bytea; n bigint[];
begin
    delete from ha.entry where place = tallies and name = 'sql' returning value into earlier;
    -- The format, then ready, claimed, done and dead. The lowest bit of each is its sign.
    if found then
        n := ha.read_number(earlier, 1);
        ready := ready + n[1] / 2;
        renewed := renewed + ((ha.read_number(earlier, n[2]::int + 1))[1] + 1) / 2;
    end if;
    insert into ha.entry values (tallies, 'sql', changed, changed, null, '\x01'::bytea
        || ha.number(2 * ready) || ha.number(0) || ha.number(greatest(2 * renewed - 1, 0)) || ha.number(0));
    return ha.tell(tallies, 'sql', changed, changed);
end $$;

-- Turns rows of the outbox into open items and one list in `ready`, as the core would write them.
-- It takes the first rows, or those with `only_ids`. A row is dropped if its id exists, unless that
-- item has ended and its retention is over.
create function ha.admit(space bytea, base bytea, only_ids bytea[], out rung bigint[], out is_full bool)
language plpgsql as $$
declare
    items bytea := base || ha.place('item'); ready bytea := base || ha.place('ready');
    clock text := lpad(to_hex(ha.micros(clock_timestamp() - to_timestamp(0)) / 1000), 16, '0');
    changed bigint; born bigint; list bytea; new ha.outbox;
    ids bytea := ''; taken int := 0; count int := 0; renewed int := 0; bytes int := 0;
begin
    perform pg_advisory_xact_lock(ha.hash(space), ha.recipe_lock(base));
    changed := nextval('ha.revision');
    for new in
        (select * from ha.outbox where only_ids is null and work_set = base and position > 0
         order by position limit 101)
        union all
        (select * from ha.outbox where work_set = base and id = any (only_ids)
         order by id, position limit 101)
    loop
        is_full := taken = 100 or bytes + length(new.payload) > 512 * 1024;
        exit when is_full;
        taken := taken + 1;
        delete from ha.outbox where (id, work_set, position) = (new.id, base, new.position);
        -- The priority 0, the time in milliseconds, and a name that no worker has.
        list := coalesce(list, convert_to(format('127-%s-sql.%s',
            lpad(to_hex(ha.micros(new.added - to_timestamp(0)) / 1000), 12, '0'), to_hex(changed)), 'UTF8'));
        insert into ha.entry as e values (items, new.id, changed, changed, null,
            '\x0100000000000000'::bytea || ha.number(length(list)) || list || '\x00'::bytea || new.payload)
        on conflict (place, name) do update set value = excluded.value, modified = changed
        where case when ha.has_ended(e.value) then (ha.read_item(e.value)).until < clock collate "C" end
        returning created into born;
        continue when not found;
        ids := ids || ha.number(length(new.id)) || new.id;
        count := count + 1;
        renewed := renewed + (born < changed)::int;
        bytes := bytes + length(new.payload);
        rung := rung || ha.tell(items, new.id, born, changed);
    end loop;
    if count = 0 then return; end if;
    insert into ha.entry
    values (ready, list, changed, changed, null,
        '\x01'::bytea || ha.number(bytes) || ha.number(count) || ids);
    rung := rung || ha.tell(ready, list, changed, changed)
        || ha.count_admitted(base || ha.place('tally'), changed, count, renewed);
end $$;

-- Revisions begin at the time in microseconds, so they grow beyond those of a dropped schema.
select setval('ha.revision', ha.micros(clock_timestamp() - to_timestamp(0)));
select ha.certify('', to_timestamp(0), '0');
revoke execute on all routines in schema ha from public;
