
-- What all calls share: locks, rollbacks, expiry and durability.
--
-- A call is a procedure with up to three transactions:
--
-- 1. It decides under advisory locks, and commits without waiting for the disk.
-- 2. It notifies the watchers. NOTIFY takes a lock of the whole server, so no flush may follow here.
-- 3. It passes the barrier: it waits, without those locks, until all earlier WAL is durable.
--
-- A procedure answers after its last commit, so a client that stops reading holds no lock. Its
-- `answer` is a row that begins with a `status`, and ends with the time.
--
-- An upgrade runs this file and the other files of routines again. Sessions of users run the
-- routines with their own settings, so a literal with a backslash has the form E'...'.
--
-- `ignored := f()` stands for `perform f()` in code that each call runs. It needs no executor.

-- The formats that this schema serves. Format 5 only adds routines, a table, and fields at the end of
-- answers. Format 6 knows the limits of keys. A process refuses a schema that lacks its own.
create or replace function ha.formats() returns int[] language sql immutable as $$ select array[4, 5, 6] $$;

create or replace function ha.span(micros bigint) returns interval language sql immutable as $$
    select micros * interval '1 microsecond'
$$;

create or replace function ha.micros(span interval) returns bigint language sql immutable as $$
    select (date_part('epoch', span) * 1e6)::bigint
$$;

create or replace function ha.clock() returns bigint language sql as $$
    select ha.micros(clock_timestamp() - to_timestamp(0))
$$;

create or replace function ha.hash(bytes bytea) returns int language sql immutable as $$
    select hashtext(encode(bytes, 'hex'))
$$;

create or replace function ha.last_revision() returns bigint language sql as $$
    select pg_sequence_last_value('ha.revision')
$$;

-- The lock of a namespace has the number 0. A recipe is the first two segments of a collection, and
-- shares one of 256 locks, which are taken after that of the namespace. Commits of one recipe become
-- visible in the order of their revisions. Other commits commute.
create or replace function ha.recipe_lock(recipe bytea) returns int language sql immutable as $$
    select 1 + (ha.hash(recipe) & 255)
$$;

-- While a user's transaction commits, it shares the fence locks of its entries and of their owners.
-- That of a session is its id. Row locks alone are not fair: shared ones that overlap would keep a
-- release out for ever.
--
-- A call that holds any other lock only tries these. So a user's transaction stalls no third party.
create or replace function ha.fence_lock(place bytea, name bytea) returns bigint language sql immutable as $$
    select hashtextextended(encode(place || name, 'hex'), 0)
$$;

-- Queues for fence locks until the call is a second old. The caller tries them again to learn whether
-- it has them.
create or replace function ha.wait_for_fences(locks bigint[]) returns void
language plpgsql set lock_timeout = '1s' as $$
declare lock bigint; millis_left bigint;
begin
    foreach lock in array locks loop
        millis_left := 1000 - ha.micros(clock_timestamp() - statement_timestamp()) / 1000;
        exit when millis_left <= 0;
        perform set_config('lock_timeout', millis_left::text, true);
        begin
            perform pg_advisory_xact_lock(lock);
        exception when lock_not_available or deadlock_detected then
            continue;
        end;
    end loop;
end $$;

-- A process applies these settings once to a connection of its own. Behind a pooler each transaction
-- does. A cached plan outlives the time in which a table was small, so each has to use its index.
create or replace function ha.configure(is_local bool) returns void language plpgsql as $$
begin
    perform set_config('lock_timeout', '2s', is_local), set_config('jit', 'off', is_local),
        set_config('plan_cache_mode', 'force_generic_plan', is_local),
        set_config('enable_seqscan', 'off', is_local), set_config('enable_bitmapscan', 'off', is_local),
        set_config('enable_sort', 'off', is_local), set_config('enable_memoize', 'off', is_local),
        set_config('toolkit.is_configured', 'on', is_local);
end $$;

-- The namespaces with a valid witness.
create or replace view ha.trusted as
    select n.* from ha.namespace n join ha.witness w using (space)
    where w.started = pg_postmaster_start_time() and w.xmin = w.born::xid and w.home = (
        select (pg_relation_filenode('ha.entry')::bigint # d.xmin::text::bigint)::oid
        from pg_database d where datname = current_database());

-- Begins a deciding transaction, and reads the state of the namespace under its lock. `mode` is
-- `shared`, `exclusive` or `none`.
create or replace function ha.lock_namespace(caller ha.caller, mode text, fence_locks bigint[],
    inout state ha.call_state) language plpgsql as $$
declare ignored text := set_config('synchronous_commit', 'off', true);
begin
    if current_setting('toolkit.is_configured', true) is distinct from 'on' then
        ignored := ha.configure(true);
    end if;
    if fence_locks is not null then
        perform ha.wait_for_fences(fence_locks);
    end if;
    ignored := case mode
        when 'shared' then pg_advisory_xact_lock_shared(ha.hash(caller.space), 0)
        when 'exclusive' then pg_advisory_xact_lock(ha.hash(caller.space), 0)
    end;
    select n.generation, n.hold_until, n.due, s.deadline, s.epoch
    into state.generation, state.hold_until, state.due, state.deadline, state.epoch
    from ha.trusted n left join ha.session s on s.id = caller.session
    where n.space = caller.space and n.generation >= caller.generation
      and ha.last_revision() >= caller.revision;
end $$;

-- Begins a generation of one namespace, and writes its witness.
create or replace function ha.write_witness(of_space bytea, until timestamptz, ttl interval) returns void
language plpgsql as $$
begin
    insert into ha.namespace as n values (of_space, nextval('ha.revision'), until, ttl, '-infinity')
    on conflict (space) do update set generation = excluded.generation, longest = ttl,
        hold_until = greatest(n.hold_until, until), due = excluded.due;
    delete from ha.witness where space = of_space;
    insert into ha.witness
    select of_space, pg_postmaster_start_time(),
        (pg_relation_filenode('ha.entry')::bigint # d.xmin::text::bigint)::oid, pg_current_xact_id()
    from pg_database d where datname = current_database();
end $$;

-- The server may have forgotten grants. Nothing is granted until their holders have given up, and
-- revisions continue above the forgotten ones. Returns the watchers to notify.
create or replace function ha.next_generation(caller ha.caller) returns bigint[] language plpgsql as $$
declare
    ttl interval := ha.span(caller.hold);
    longest interval := (select n.longest from ha.namespace n where space = caller.space);
    until timestamptz := clock_timestamp() + greatest(longest, ttl);
begin
    perform pg_advisory_xact_lock(ha.hash(''), 0);
    if caller.revision > ha.last_revision() then
        delete from ha.witness;
    end if;
    if not exists (select from ha.trusted where space = '') then
        -- The margin exceeds what other calls draw meanwhile, so the sequence never goes back.
        perform setval('ha.revision', greatest(greatest(last_value, caller.revision) + 100000,
            ha.micros(clock_timestamp() - to_timestamp(0)))) from ha.revision;
        perform ha.write_witness('', clock_timestamp() + ttl, ttl);
    end if;
    if longest is null and caller.generation = 0 then
        -- The namespace is new, unless the store has forgotten it as a whole.
        until := (select hold_until from ha.namespace where space = '');
    end if;
    perform ha.write_witness(caller.space, until,
        (select coalesce(max(s.ttl), '0') from ha.session s where space = caller.space));
    return ha.delete_watchers(caller.space, 'infinity', null);
end $$;

-- Whether the namespace needs a new generation, or a session may have run out. A renewal does not
-- stop for the sessions of others.
create or replace function ha.needs_maintenance(state ha.call_state, for_others bool) returns bool
language sql as $$
    select state.generation is null or (for_others and state.due < clock_timestamp())
        or (state.deadline < clock_timestamp() and state.hold_until < clock_timestamp()) is true
$$;

-- Locks the namespace exclusively, and does what is due.
create or replace function ha.maintain(caller ha.caller, inout state ha.call_state) language plpgsql as $$
begin
    state := ha.lock_namespace(caller, 'exclusive', null, state);
    if not ha.needs_maintenance(state, true) then return; end if;
    if state.generation is null then
        state.watchers := state.watchers || ha.next_generation(caller);
        state := ha.lock_namespace(caller, 'exclusive', null, state);
    end if;
    state := ha.expire(caller.space, state);
end $$;

-- Does what is due, and returns in a transaction that holds the lock of the namespace in `mode`. It
-- waits for `fence_locks` first.
--
-- It also admits rows from the outboxes of the caller's work-sets: see `ha.admit`.
create or replace procedure ha.begin_call(caller ha.caller, mode text, inout state ha.call_state,
    fence_locks bigint[] default null, pages ha.page[] default null) language plpgsql as $$
declare base bytea;
begin
    if current_setting('transaction_isolation') <> 'read committed' then
        commit;
        set transaction isolation level read committed;
    end if;
    state := ha.lock_namespace(caller, mode, fence_locks, state);
    if ha.needs_maintenance(state, mode <> 'none') then
        commit and chain;
        state := ha.maintain(caller, state);
        commit and chain;
        state := ha.lock_namespace(caller, mode, fence_locks, state);
    end if;
    foreach base in array caller.work_sets loop
        if ha.has_outbox(base) then
            call ha.admit(caller, base, mode, state, fence_locks, pages);
        end if;
    end loop;
    if state.generation is null then
        raise serialization_failure using message = 'the store went back during the call';
    end if;
end $$;

create or replace function ha.has_lost_session(caller ha.caller, state ha.call_state) returns bool
language sql immutable as $$
    select caller.session is not null and state.deadline is null
$$;

-- Commits, notifies the watchers, and passes the barrier.
create or replace procedure ha.end_call(caller ha.caller, state ha.call_state, out status ha.status)
language plpgsql as $$
declare
    ignored text; replication ha.replication; target pg_lsn;
    needs_majority bool := false; needs_standby bool := caller.barrier & 2 <> 0;
begin
    status := row(ha.has_lost_session(caller, state), coalesce(state.epoch, 0), state.generation,
        ha.last_revision(),
        greatest(ha.micros(state.hold_until - clock_timestamp()), 0),
        greatest(ha.micros(greatest(state.due, now()) - clock_timestamp()), 0),
        state.is_expiry_blocked is true)::ha.status;
    commit and chain;
    -- A full queue would fail the call. Watchers that get no notification find their changes by polling.
    if 0 < any (state.watchers) and pg_notification_queue_usage() < 0.45 then
        perform set_config('synchronous_commit', 'off', true), pg_notify('ha_' || watcher, '')
        from unnest(state.watchers) watcher where watcher > 0;
        commit and chain;
    end if;
    if caller.barrier & 4 <> 0 then
        replication := ha.serving(state.generation);
        needs_majority := ha.needs_majority(replication);
        needs_standby := needs_majority or current_setting('synchronous_standby_names') <> '';
    elsif needs_standby and current_setting('synchronous_standby_names') = '' then
        raise 'the server has no synchronous standby' using errcode = 'HA002';
    end if;
    if caller.barrier & 1 = 0 and not needs_standby then return; end if;
    if needs_standby then
        -- A cancelled wait for a standby is only a warning, which has to reach the client.
        ignored := set_config('client_min_messages', 'warning', true);
        if current_setting('synchronous_commit') <> 'remote_apply' then
            ignored := set_config('synchronous_commit', 'on', true);
        end if;
    elsif current_setting('synchronous_commit') = 'off' then
        ignored := set_config('synchronous_commit', 'local', true);
    end if;
    -- That wait outlives its client. With this lock, the client's retries do not use up the
    -- connections of the server while a standby is missing.
    ignored := set_config('lock_timeout', '2s', true)
        || pg_advisory_xact_lock(caller.lane)::text || setval('ha.barrier', 1);
    if needs_majority then
        target := pg_current_wal_insert_lsn();
    end if;
    commit;
    if needs_majority and not ha.await_majority(replication, target, '2s') then
        raise 'most members have not received the answer' using errcode = 'HA004';
    end if;
end $$;
