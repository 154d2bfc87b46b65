
-- What all calls share: locks, rollbacks, expiry, and the way out.
--
-- A call is a procedure with up to three transactions:
--
-- 1. It decides under advisory locks, and commits without waiting for the disk.
-- 2. It rings the watchers. NOTIFY takes a lock of the whole server, so no flush may follow here.
-- 3. It passes the barrier: it waits, without those locks, until all earlier WAL is durable.
--
-- A procedure answers after its last commit, so a client that stops reading holds no lock.
--
-- An upgrade runs this file and the other files of routines again. Sessions of users run the
-- routines with their own settings, so a literal with a backslash has the form E'...'.

-- The formats that this schema serves. Format 2 has the tables and calls of 1, and other routines
-- behind them.
create or replace function ha.formats() returns int[] language sql immutable as $$ select array[1, 2] $$;

create or replace function ha.span(micros bigint) returns interval language sql immutable as $$
    select micros * interval '1 microsecond'
$$;

create or replace function ha.micros(span interval) returns bigint language sql immutable as $$
    select (date_part('epoch', span) * 1e6)::bigint
$$;

create or replace function ha.hash(bytes bytea) returns int language sql immutable as $$
    select hashtext(encode(bytes, 'hex'))
$$;

-- Locks are taken in this order: the namespace, recipes, gates. The lock of a namespace has the
-- number 0. A recipe is the first two segments of a collection, and shares one of 256 locks.
-- Commits of one recipe become visible in the order of their revisions. Other commits commute.
create or replace function ha.recipe_lock(recipe bytea) returns int language sql immutable as $$
    select 1 + (ha.hash(recipe) & 255)
$$;

-- Transactions of users hold the gates of an entry and of its owner shared while they commit. Row
-- locks alone are not fair: shared ones that overlap would keep a release out for ever.
create or replace function ha.gate(place bytea, name bytea) returns bigint language sql immutable as $$
    select hashtextextended(encode(place || name, 'hex'), 0)
$$;

-- Begins a deciding transaction. `mode` is that of the lock of the namespace.
create or replace function ha.prepare(space bytea, mode text) returns void language plpgsql as $$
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

create or replace view ha.trusted as
    select n.* from ha.namespace n join ha.witness w using (space)
    where w.started = pg_postmaster_start_time() and w.xmin = w.born::xid and w.home = (
        select (pg_relation_filenode('ha.entry')::bigint # d.xmin::text::bigint)::oid
        from pg_database d where datname = current_database());

create or replace function ha.look(c ha.caller) returns ha.state language plpgsql as $$
declare state ha.state;
begin
    select n.generation, n.hold_until, n.due, s.deadline, s.epoch into state
    from ha.trusted n left join ha.session s on s.id = c.session
    where n.space = c.space and n.generation >= c.generation
      and (select last_value from ha.revision) >= c.revision;
    return state;
end $$;

-- Whether the namespace needs a new generation, or a session may have run out.
create or replace function ha.is_due(state ha.state, for_others bool) returns bool language sql as $$
    select state.generation is null or (for_others and state.due < clock_timestamp())
        or (state.deadline < clock_timestamp() and state.hold_until < clock_timestamp()) is true
$$;

-- Begins a generation of one namespace, and writes its witness.
create or replace function ha.certify(named bytea, until timestamptz, ttl interval) returns void
language plpgsql as $$
begin
    insert into ha.namespace as n values (named, nextval('ha.revision'), until, ttl, '-infinity')
    on conflict (space) do update set generation = excluded.generation, longest = ttl,
        hold_until = greatest(n.hold_until, until), due = excluded.due;
    delete from ha.witness where space = named;
    insert into ha.witness
    select named, pg_postmaster_start_time(),
        (pg_relation_filenode('ha.entry')::bigint # d.xmin::text::bigint)::oid, pg_current_xact_id()
    from pg_database d where datname = current_database();
end $$;

-- Ends the watchers that have run out, those of a session, or all. Returns them, to be rung.
create or replace function ha.dismiss(named bytea, before timestamptz, of_session bigint) returns bigint[]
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
create or replace function ha.begin_generation(c ha.caller) returns bigint[] language plpgsql as $$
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
create or replace function ha.tell(at_place bytea, named bytea, born bigint, changed bigint) returns bigint[]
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
create or replace function ha.finish(named bytea, ended bigint) returns bigint[] language plpgsql as $$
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
create or replace function ha.tend(c ha.caller) returns bigint[] language plpgsql as $$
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
create or replace procedure ha.enter(c ha.caller, mode text, inout state ha.state, inout bells bigint[],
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

create or replace function ha.is_lost(c ha.caller, state ha.state) returns bool language sql immutable as $$
    select c.session is not null and state.deadline is null
$$;

-- Commits, rings, and passes the barrier. It puts the state of the store in front of `numbers`:
-- whether the session is lost, its epoch, the generation, the revision, and the microseconds until
-- the hold ends and until a session can run out.
create or replace procedure ha.leave(c ha.caller, state ha.state, bells bigint[], inout numbers bigint[])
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
