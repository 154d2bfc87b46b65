SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA ha;
CREATE TYPE ha.call_state AS (
	generation bigint,
	hold_until timestamp with time zone,
	due timestamp with time zone,
	deadline timestamp with time zone,
	epoch bigint,
	watchers bigint[],
	is_expiry_blocked boolean
);
CREATE TYPE ha.caller AS (
	space bytea,
	session bigint,
	generation bigint,
	revision bigint,
	hold bigint,
	barrier integer,
	lane bigint,
	work_sets bytea[]
);
CREATE TYPE ha.claimed AS (
	txn integer,
	place bytea,
	ids bytea[]
);
CREATE TYPE ha.guard AS (
	place bytea,
	name bytea,
	created bigint,
	modified bigint
);
CREATE TYPE ha.outcome AS (
	verdict text,
	revision bigint,
	failed_step integer
);
CREATE TYPE ha.page AS (
	tag bigint,
	sort text,
	place bytea,
	name bytea,
	created_min bigint,
	created_max bigint,
	rows_max integer
);
CREATE TYPE ha.step AS (
	txn integer,
	kind text,
	place bytea,
	name bytea,
	created bigint,
	modified bigint,
	value bytea
);
CREATE TYPE ha.take AS (
	ready bytea,
	later bytea,
	items bytea,
	first_not_due bytea,
	due_max integer,
	is_sorted boolean,
	items_max integer,
	lists_max integer,
	bytes_max bigint,
	takes_suspect boolean,
	counts bigint[],
	is_tally_changed boolean,
	claim ha.step,
	tally ha.step,
	announcement ha.step
);
CREATE TYPE ha.txn AS (
	receipt bigint,
	has_operations boolean,
	is_granting boolean,
	take ha.take
);
CREATE TYPE ha.round AS (
	txns ha.txn[],
	steps ha.step[],
	pages ha.page[],
	kinds text[],
	places bytea[]
);
CREATE TYPE ha.tagged_entry AS (
	tag bigint,
	name bytea,
	created bigint,
	modified bigint,
	owner bigint,
	value bytea
);
CREATE TYPE ha.round_result AS (
	outcomes ha.outcome[],
	entries ha.tagged_entry[],
	taken ha.step[]
);
CREATE TYPE ha.status AS (
	is_lost boolean,
	epoch bigint,
	generation bigint,
	revision bigint,
	hold_micros bigint,
	due_micros bigint,
	is_expiry_blocked boolean
);
CREATE FUNCTION ha.add(namespace text, work_set text, id text, payload jsonb, priority integer DEFAULT 0, delay interval DEFAULT NULL::interval, headers jsonb DEFAULT NULL::jsonb, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, key text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
declare
    -- The text of a jsonb never ends in white space. The core reserves that part of a payload.
    json bytea := convert_to(coalesce(payload, 'null')::text, 'UTF8');
    start timestamptz := greatest(clock_timestamp() + delay, not_before);
    due bigint := 0; name text; base bytea; by_rank bytea; by_key bytea;
    space bytea; gate bigint; is_stopped bool := false;
    sees_commits bool := current_setting('transaction_isolation') = 'read committed';
begin
    foreach name in array array[namespace, work_set, id] loop
        if (octet_length(convert_to(name, 'UTF8')) between 1 and 200) is not true then
            raise invalid_parameter_value using
                message = 'a namespace, the name of a work-set and an id have 1 to 200 bytes each';
        end if;
    end loop;
    if starts_with(namespace, '_ha') or starts_with(work_set, '_ha') then
        raise invalid_parameter_value using message = 'names that begin with "_ha" are kept for the toolkit',
            hint = 'Choose another name.';
    end if;
    if length(json) > 32768 then
        raise program_limit_exceeded using message = 'a payload has at most 32768 bytes of JSON',
            hint = 'Keep the data in a table, and put its key into the payload.';
    end if;
    if priority not between -128 and 127 then
        raise invalid_parameter_value using message = 'a priority is a number from -128 to 127';
    end if;
    space := "ha".place(namespace);
    gate := hashtextextended(encode(space, 'hex'), '"ha".outbox'::regclass::oid::bigint);
    -- A rollback to a savepoint resets the setting together with the lock.
    if current_setting('toolkit.passed_gate', true) is distinct from gate::text then
        perform pg_advisory_xact_lock_shared(gate);
        if sees_commits then
            is_stopped := exists (select from "ha".outbox o where o.id = E'\\xff' and o.work_set = space);
        else
            -- An insertion finds a row that is newer than the snapshot, and takes no predicate lock.
            begin
                insert into "ha".outbox (work_set, position, id, payload) overriding system value
                values (space, 0, E'\\xff', '');
                raise sqlstate 'HA003';
            exception
                when unique_violation then is_stopped := true;
                when sqlstate 'HA003' then null;
            end;
        end if;
        if is_stopped then
            -- An earlier release leaves the row behind when it opens the namespace.
            delete from "ha".outbox o where o.id = E'\\xff' and o.work_set = space and not exists (
                select from "ha".entry e where e.place = space || "ha".place('_ha') and e.name = 'format'
                  and position('"closed":'::bytea in e.value) > 0);
            if not found and (not sees_commits
                or exists (select from "ha".outbox o where o.id = E'\\xff' and o.work_set = space)) then
                raise 'the namespace is closed here, because it moves to or from another store'
                    using errcode = 'HA004', hint = 'Add the item to the store that has the namespace after the move.';
            end if;
        end if;
        perform set_config('toolkit.passed_gate', gate::text, true);
    end if;
    base := "ha".place(namespace, 'work', add.work_set);
    if key is not null then
        if octet_length(convert_to(key, 'UTF8')) not between 1 and 180 then
            raise invalid_parameter_value using message = 'a key has 1 to 180 bytes';
        end if;
        if not "ha".has_keys(base) then
            raise object_not_in_prerequisite_state using
                message = format('an item has a key, but the work-set %s of the namespace %s has no keys',
                    to_json(work_set), to_json(namespace)),
                hint = 'First call enable_keys, or run `hactl work-set configure` with `--keys block`.';
        end if;
        by_key := base || E'\\x01'::bytea || convert_to(key, 'UTF8');
    end if;
    if start > clock_timestamp() then
        due := least(ceil(extract(epoch from start) * 1000), (1::bigint << 48) - 1);
    end if;
    -- These stand in front of the payload, behind a byte that begins no JSON.
    if priority <> 0 or due <> 0 then
        json := E'\\x00'::bytea || "ha".number(coalesce(priority, 0) & 255) || "ha".number(due) || json;
    end if;
    if priority <> 0 then
        by_rank := base || set_byte(case when priority > 0 then E'\\x0000'::bytea else E'\\x0200' end, 1, 127 - priority);
    end if;
    insert into "ha".outbox (work_set, id, payload)
    values (coalesce(by_key, by_rank, base), convert_to(add.id, 'UTF8'), json || "ha".encode_headers(headers));
    if key is not null and priority > 0 then
        insert into "ha".outbox (work_set, id, payload) values (by_rank, E'\\xff'::bytea || convert_to(key, 'UTF8'), by_key);
    end if;
end $$;
COMMENT ON FUNCTION ha.add(namespace text, work_set text, id text, payload jsonb, priority integer, delay interval, headers jsonb, not_before timestamp with time zone, key text) IS 'Adds an item to a work-set if the transaction commits.';
CREATE FUNCTION ha.add_to_tally(base bytea, revision bigint, counts bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare tallies bytea := base || "ha".place('tally'); earlier bytea; tally bytea := E'\\x01'; n bigint[] := '{0,1}';
begin
    delete from "ha".entry where place = tallies and name = 'sql' returning value into earlier;
    for state in 1 .. 4 loop
        n := "ha".read_number(coalesce(earlier, E'\\x0100000000'), n[2]::int);
        tally := tally || "ha".signed_number(((n[1] >> 1) # -(n[1] & 1)) + counts[state]);
    end loop;
    insert into "ha".entry values (tallies, 'sql', revision, revision, null, tally);
    return "ha".send_change(tallies, 'sql', revision, revision);
end $$;
CREATE PROCEDURE ha.admit(IN caller ha.caller, IN base bytea, IN mode text, INOUT state ha.call_state, IN fence_locks bigint[], IN pages ha.page[])
    LANGUAGE plpgsql
    AS $$
declare
    ids bytea[]; keys bytea[]; lists_items bool; is_commit bool; batch record; goes_on bool := true;
    of_items bytea[] := array[base || "ha".place('item'), base || "ha".place('keyed', 'item')];
begin
    select array_agg(name) filter (where sort = 'only' and place = any (of_items)),
        array_agg(name) filter (where sort = 'tail' and place = base || "ha".place('keyed', 'tail')),
        coalesce(bool_or(sort = 'name' and place = any (of_items)), false), coalesce(bool_or(sort = 'commit'), false)
    into ids, keys, lists_items, is_commit from unnest(pages);
    while goes_on and state.generation is not null loop
        batch := "ha".admit_batch(caller.space, base, ids, keys, lists_items);
        keys := batch.keys;
        state.watchers := state.watchers || batch.watchers;
        goes_on := batch.may_go_on and (batch.must_go_on
            or (not is_commit and clock_timestamp() < statement_timestamp() + '250ms'));
        commit and chain;
        state := "ha".lock_namespace(caller, mode, case when not goes_on then fence_locks end, state);
    end loop;
end $$;
CREATE FUNCTION ha.admit_batch(space bytea, base bytea, ids bytea[], INOUT keys bytea[], is_eager boolean, OUT watchers bigint[], OUT must_go_on boolean, OUT may_go_on boolean) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare
    marks bytea := base || "ha".place('outbox'); mark bytea; n bigint[] := '{0,0}'; last_key bytea; left_over bigint;
    rows "ha".outbox[]; is_of_keys bool := false; chosen record; admitted record; revision bigint;
begin
    perform pg_advisory_xact_lock("ha".hash(space), "ha".recipe_lock(base));
    select value into mark from "ha".entry where place = marks and name = 'rows';
    if found then n := "ha".read_number(mark, 0); end if;
    last_key := coalesce(substr(mark, n[2]::int + 1), '');
    rows := "ha".rows_of_ids(base, ids);
    if cardinality(rows) = 0 then
        rows := array(select unnest("ha".first_rows(of_key, of_key, 100))
            from unnest(keys) key, lateral (select base || E'\\x01'::bytea || key) groups (of_key) limit 100);
        is_of_keys := cardinality(rows) > 0;
    end if;
    must_go_on := cardinality(rows) > 0;
    may_go_on := false;
    if not must_go_on then
        chosen := "ha".next_rows(base, mark is not null and not is_eager, last_key);
        rows := chosen.rows;
        last_key := chosen.last_key;
        if cardinality(rows) = 0 and cardinality("ha".first_rows(base, base || E'\\x03'::bytea, 1)) > 0 then return; end if;
    end if;
    revision := nextval('"ha".revision');
    admitted := "ha".admit_rows(base, rows, revision);
    if is_of_keys and admitted.ready > 0 then keys := '{}'; end if;
    may_go_on := cardinality("ha".first_rows(base, base || E'\\x03'::bytea, 1)) > 0;
    left_over := case when may_go_on then n[1] - admitted.taken else 0 end;
    if may_go_on and left_over <= 0 then
        left_over := (select count(*) from (select from "ha".outbox
            where work_set >= base and work_set < base || E'\\x03'::bytea and position > 0 limit 1000000) counted);
    end if;
    if left_over > 0 then
        insert into "ha".entry values (marks, 'rows', revision, revision, null, "ha".number(left_over) || last_key)
        on conflict (place, name) do update set value = excluded.value, modified = revision;
    elsif mark is not null then
        delete from "ha".entry where place = marks and name = 'rows';
    end if;
    watchers := admitted.watchers;
    if (admitted.ready + left_over - n[1], admitted.done, admitted.dead) <> (0, 0, 0) then
        watchers := watchers || "ha".add_to_tally(base, revision,
            array[admitted.ready + left_over - n[1], 0, admitted.done, admitted.dead]);
    end if;
end $$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE ha.outbox (
    work_set bytea NOT NULL,
    "position" bigint NOT NULL,
    id bytea NOT NULL,
    payload bytea NOT NULL,
    added timestamp with time zone DEFAULT clock_timestamp() NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000');
CREATE FUNCTION ha.admit_rows(base bytea, rows ha.outbox[], revision bigint, OUT watchers bigint[], OUT taken bigint, OUT ready bigint, OUT done bigint, OUT dead bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare
    home bytea := "ha".items_base(base); items bytea := home || "ha".place('item'); tails bytea := home || "ha".place('tail');
    -- The time in the names of the lists in `ready`, and their end, which no worker has.
    since text := "ha".hex_millis(rows[1].added); suffix text := 'sql.' || to_hex(revision);
    new "ha".outbox; removed record; added record; stored record; rank text; list bytea; item bytea;
    key bytea; tail bytea; n bigint[]; place_in_queue bigint; bytes int := 0; letter bytea;
    lost_keys constant bytea := 'it has a key, and its work-set was deleted before it was committed';
    -- For each item that goes into a list.
    lists bytea[]; is_delayed bool[]; ids bytea[]; sizes int[];
begin
    select 0, 0, 0, 0 into taken, ready, done, dead;
    foreach new in array rows loop
        exit when cardinality(ids) = 100 or bytes + length(new.payload) > 512 * 1024;
        if get_byte(new.id, 0) = 255 then
            taken := taken + "ha".take_pointers(new);
            continue;
        end if;
        removed := "ha".take_row(base, new);
        taken := taken + removed.rows;
        continue when not removed.is_first;
        added := "ha".read_addition(new.payload);
        rank := lpad(((127 - added.priority) & 255)::text, 3, '0');
        list := convert_to(case when added.due = 0 then concat_ws('-', rank, since, suffix)
            else concat_ws('-', lpad(to_hex(added.due), 12, '0'), rank, suffix) end, 'UTF8');
        key := case when substr(new.work_set, length(base) + 1, 1) = E'\\x01' then substr(new.work_set, length(base) + 2) end;
        item := '';
        if key is not null and home <> base then
            tail := coalesce((select value from "ha".entry where place = tails and name = key), E'\\x010000');
            n := "ha".read_number(tail, 1);
            place_in_queue := n[1] + ("ha".read_number(tail, n[2]::int))[1];
            item := E'\\x02'::bytea || "ha".number(length(key)) || key || "ha".number(place_in_queue);
            if place_in_queue > 0 then list := ''; end if;
        end if;
        letter := case when key is not null and home = base then "ha".number("ha".micros(new.added - to_timestamp(0)) / 1000) end;
        item := item || case when letter is null
            then E'\\x0100'::bytea || "ha".number(added.priority) || E'\\x000000'::bytea || "ha".number(added.due)
                || E'\\x00'::bytea || "ha".number(length(list)) || list || E'\\x00'::bytea
            else E'\\x0102'::bytea || "ha".number(added.priority) || E'\\x000000'::bytea || letter
                || E'\\x0000'::bytea || "ha".number(length(lost_keys)) || lost_keys
        end || added.payload;
        stored := "ha".store_item(items, new.id, item, revision);
        continue when stored.born is null;
        watchers := watchers || "ha".send_change(items, new.id, stored.born, revision);
        bytes := bytes + length(added.payload);
        done := done - stored.is_renewed::int;
        if letter is not null then
            insert into "ha".entry values (base || "ha".place('dead'), new.id, revision, revision, null,
                E'\\xff'::bytea || letter || lost_keys) on conflict do nothing;
            dead := dead + 1;
            continue;
        end if;
        ready := ready + 1;
        if key is not null then perform "ha".append_to_queue(home, key, tail, new.id, revision); end if;
        continue when list = '';
        lists := lists || list;
        is_delayed := is_delayed || (added.due <> 0);
        ids := ids || new.id;
        sizes := sizes || length(added.payload);
    end loop;
    if ids is null then return; end if;
    with listed as (
        insert into "ha".entry
        select home || "ha".place(case when delayed then 'later' else 'ready' end), name, revision, revision, null,
            E'\\x01'::bytea || "ha".number(sum(size)) || "ha".number(count(*))
                || string_agg("ha".number(length(id)) || id, '' order by position)
        from unnest(lists, is_delayed, ids, sizes) with ordinality i (name, delayed, id, size, position)
        group by delayed, name returning place, name
    ) select watchers || array(select unnest("ha".send_change(place, name, revision, revision)) from listed)
    into watchers;
    if true = any (is_delayed) then
        -- Waiting workers do not watch `later`. They read it when a worker leaves, since that one may
        -- have delayed an item. So they are told that a worker has come and gone.
        watchers := watchers || "ha".send_change(base || "ha".place('worker'), 'sql', revision, revision);
    end if;
end $$;
CREATE FUNCTION ha.append_to_queue(keyed bytea, key bytea, tail bytea, id bytea, revision bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
declare start bigint[] := "ha".read_number(tail, 1); count bigint[] := "ha".read_number(tail, start[2]::int);
begin
    tail := E'\\x01'::bytea || "ha".number(start[1]) || "ha".number(count[1] + 1)
        || substr(tail, count[2]::int + 1) || "ha".number(length(id)) || id;
    if count[1] + 1 = 32 then
        insert into "ha".entry values (keyed || "ha".place('page'),
            key || convert_to('/' || to_hex(start[1] / 32), 'UTF8'), revision, revision, null, tail);
        tail := E'\\x01'::bytea || "ha".number(start[1] + 32) || "ha".number(0);
    end if;
    insert into "ha".entry values (keyed || "ha".place('tail'), key, revision, revision, null, tail)
    on conflict (place, name) do update set value = excluded.value, modified = revision;
end $$;
CREATE FUNCTION ha.apply_round(session bigint, round ha.round, is_on_hold boolean, OUT result ha.round_result, OUT watchers bigint[], OUT has_written boolean) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare
    -- For each step: its row, and its transaction if it fails or is blocked.
    addresses tid[]; failed int[]; blocked int[];
    txn "ha".txn; number int := 0; revisions bigint[]; receipts "ha".receipt[]; outcomes "ha".outcome[] := '{}';
    plan record; taken "ha".step[] := '{}'; claimed "ha".claimed; claims "ha".claimed[] := '{}';
    entries "ha".tagged_entry[] := '{}';
begin
    if cardinality(round.steps) > 0 then
        select array_agg(coalesce(e.ctid, '(0,0)')),
            array_agg(case when coalesce(case
                when e.ctid is null then kind in ('absent', 'create', 'create_owned')
                when kind in ('update', 'unchanged') then e.modified = step.modified
                when kind in ('delete', 'held') then e.created = step.created
                else kind = 'present'
            end, false) then 0 else step.txn end),
            array_agg(case when kind in ('update', 'delete')
                and not pg_try_advisory_xact_lock("ha".fence_lock(place, name)) then step.txn else 0 end)
        into addresses, failed, blocked
        from unnest(round.steps) step left join lateral (
            select ctid, created, modified from "ha".entry where place = step.place and name = step.name
            offset 0) e on true;
    end if;
    foreach txn in array round.txns loop
        number := number + 1;
        if (txn.is_granting and is_on_hold) or number = any (failed) or number = any (blocked) then
            outcomes := outcomes || row(
                case when txn.is_granting and is_on_hold then 'held'
                     when number = any (failed) then 'conflict' else 'blocked' end,
                null, array_position(failed, number))::"ha".outcome;
            continue;
        end if;
        if (txn.take).ready is not null then
            plan := "ha".plan_take(txn.take);
            txn.has_operations := txn.has_operations or cardinality(plan.steps) > 0;
            taken := taken || plan.steps;
            round.steps := round.steps || plan.steps;
            round.kinds := round.kinds || plan.kinds;
            round.places := round.places || plan.places;
            claims := claims || row(number, (txn.take).items, plan.ids)::"ha".claimed;
        end if;
        if txn.has_operations then
            revisions[number] := nextval('"ha".revision');
            receipts := receipts || row(session, txn.receipt, revisions[number])::"ha".receipt;
        end if;
        outcomes := outcomes || row('applied', coalesce(revisions[number], "ha".last_revision()), null)::"ha".outcome;
    end loop;
    has_written := receipts is not null;
    if has_written then
        insert into "ha".receipt select * from unnest(receipts);
        watchers := "ha".write_steps(session, round, addresses, revisions);
    end if;
    if cardinality(round.pages) > 0 then
        entries := "ha".read_pages(round.pages);
    end if;
    foreach claimed in array claims loop
        entries := entries || "ha".read_claimed(claimed);
    end loop;
    result := row(outcomes, entries, taken)::"ha".round_result;
end $$;
CREATE FUNCTION ha.at_commit() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET enable_tidscan TO 'on'
    AS $$
declare g "ha".guard;
begin
    -- SET CONSTRAINTS can run this early. A client that freezes then must not keep the locks.
    perform set_config('idle_in_transaction_session_timeout', '1s', true),
        pg_advisory_xact_lock_shared(lock)
    from (select lock from unnest(new.gates) lock where lock is not null order by 1) locks;
    -- A row lock fails if the row has changed since the snapshot of a repeatable read.
    foreach g in array new.guards loop
        if g.modified is null then
            perform from "ha".entry where place = g.place and name = g.name and created = g.created
            for key share;
        else
            perform from "ha".entry where place = g.place and name = g.name and modified = g.modified
            for share;
        end if;
        if not found then perform "ha".refuse(); end if;
    end loop;
    if new.result is not null then
        insert into "ha".completed values ((new.guards[1]).place, (new.guards[1]).name, new.result);
    end if;
    -- A search by an index would make serializable transactions conflict with each other.
    delete from "ha".pending where ctid = new.ctid;
    return null;
end $$;
CREATE PROCEDURE ha.begin_call(IN caller ha.caller, IN mode text, INOUT state ha.call_state, IN fence_locks bigint[] DEFAULT NULL::bigint[], IN pages ha.page[] DEFAULT NULL::ha.page[])
    LANGUAGE plpgsql
    AS $$
declare base bytea;
begin
    if current_setting('transaction_isolation') <> 'read committed' then
        commit;
        set transaction isolation level read committed;
    end if;
    state := "ha".lock_namespace(caller, mode, fence_locks, state);
    if "ha".needs_maintenance(state, mode <> 'none') then
        commit and chain;
        state := "ha".maintain(caller, state);
        commit and chain;
        state := "ha".lock_namespace(caller, mode, fence_locks, state);
    end if;
    foreach base in array caller.work_sets loop
        if "ha".has_outbox(base) then
            call "ha".admit(caller, base, mode, state, fence_locks, pages);
        end if;
    end loop;
    if state.generation is null then
        raise serialization_failure using message = 'the store went back during the call';
    end if;
end $$;
CREATE FUNCTION ha.check_fence(namespace text, fence text) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
declare guards "ha".guard[] := "ha".guards(namespace, fence);
begin
    insert into "ha".pending values (guards, "ha".require(guards), null);
end $$;
CREATE FUNCTION ha.claim_guards(namespace text, fence text) RETURNS ha.guard[]
    LANGUAGE plpgsql STABLE
    AS $$
declare guards "ha".guard[] := "ha".guards(namespace, fence);
begin
    if (guards[1]).place not like E'%\\377work\\377%\\377item\\377'::bytea
        or (guards[1]).modified is null then
        raise invalid_parameter_value using message = 'this is not the fence of a claim',
            hint = 'Other grants have check_fence. In a combined fence the claim comes first.';
    end if;
    return guards;
end $$;
CREATE PROCEDURE ha.close_session(IN caller ha.caller, IN id bigint, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare state "ha".call_state; status "ha".status;
begin
    call "ha".begin_call(caller, 'exclusive', state, array[id]);
    if not "ha".has_lost_session(caller, state) then
        if not pg_try_advisory_xact_lock(id) then
            raise lock_not_available using message = 'a transaction is committing under a fence of the session';
        end if;
        state.watchers := state.watchers || "ha".delete_session(caller.space, id);
    end if;
    call "ha".end_call(caller, state, status);
    answer := row(status);
end $$;
CREATE PROCEDURE ha.collections(IN c ha.caller, IN prefix bytea, IN start bytea, IN most integer, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare answer record;
begin
    call "ha".list_collections(c, prefix, start, most, answer);
    numbers := "ha".status_as_numbers(answer.f1);
    entries := "ha".pack_entries(array(select row(0, name, 0, 0, 0, '')::"ha".tagged_entry from unnest(answer.f2) name), 1);
end $$;
CREATE PROCEDURE ha.commit(IN c ha.caller, IN epoch bigint, IN recipes bytea[], IN rounds integer[], IN operations bigint[], IN grants boolean[], IN last_steps integer[], IN last_pages integer[], IN txns integer[], IN kinds "char"[], IN places bytea[], IN names bytea[], IN stamps bigint[], IN contents bytea[], IN page_places bytea[], IN sorts "char"[], IN page_names bytea[], IN lows bigint[], IN highs bigint[], IN limits integer[], OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare
    kind_of jsonb := '{"a": "absent", "p": "present", "h": "held", "u": "unchanged",
        "O": "create_owned", "C": "create", "U": "update", "D": "delete"}';
    sort_of jsonb := '{"n": "name", "1": "only", "o": "oldest", "y": "newest"}';
    batch "ha".round[] := '{}'; round "ha".round; first int := 1; last int;
    answer record; status "ha".status; result "ha".round_result; outcome "ha".outcome;
    txn int := 0; steps_before int; revisions bigint[]; verdicts bigint[];
begin
    foreach last in array rounds loop
        round.txns := array(select row(operations[t], operations[t] > 0, grants[t], null)::"ha".txn
            from generate_series(first, last) t);
        select coalesce(array_agg(row(txns[s] - first + 1, kind_of ->> kinds[s]::text, places[s], names[s],
                stamps[s], stamps[s], contents[s])::"ha".step), '{}'),
            array_agg(kind_of ->> kinds[s]::text), array_agg(places[s])
        into round.steps, round.kinds, round.places
        from generate_series(coalesce(last_steps[first - 1], 0) + 1, last_steps[last]) s;
        round.pages := array(
            select row(p, sort_of ->> sorts[p]::text, page_places[p], page_names[p], lows[p], highs[p],
                limits[p])::"ha".page
            from generate_series(coalesce(last_pages[first - 1], 0) + 1, last_pages[last]) p);
        batch := batch || round;
        first := last + 1;
    end loop;
    call "ha".commit_batch(c, epoch, recipes, batch, true, answer);
    status := answer.f1;
    foreach result in array answer.f2 loop
        steps_before := coalesce(last_steps[txn], 0);
        foreach outcome in array result.outcomes loop
            if outcome.verdict = 'blocked' then
                -- The process learns from the receipts which of the others were applied.
                raise lock_not_available using message = 'a transaction is committing under a fence';
            end if;
            txn := txn + 1;
            revisions := revisions || coalesce(outcome.revision, status.revision);
            verdicts := verdicts || case outcome.verdict when 'applied' then 0
                when 'conflict' then steps_before + outcome.failed_step - coalesce(last_steps[txn - 1], 0)
                else -1 end::bigint;
        end loop;
        entries := entries || "ha".pack_entries(result.entries, 1);
    end loop;
    numbers := "ha".status_as_numbers(status) || revisions || verdicts;
    call "ha".finish_expiry(c, status);
end $$;
CREATE PROCEDURE ha.commit_batch(IN caller ha.caller, IN epoch bigint, IN recipes bytea[], IN rounds ha.round[], IN waits boolean, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare
    state "ha".call_state; status "ha".status; fence_locks bigint[]; pages "ha".page[]; ignored text;
    round "ha".round; written bytea; applied record; results "ha".round_result[] := '{}';
begin
    if waits then
        fence_locks := array(
            select "ha".fence_lock(place, name) from unnest(rounds) r, unnest(r.steps)
            where kind in ('update', 'delete') order by 1);
    end if;
    if cardinality(caller.work_sets) > 0 then
        pages := array[row(0, 'commit', null, null, null, null, null)::"ha".page];
        foreach round in array rounds loop
            pages := pages || round.pages;
            foreach written in array round.places loop
                if written like E'%\\377keyed\\377tail\\377'::bytea then
                    pages := pages || array(select row(0, 'tail', place, name, null, null, null)::"ha".page
                        from unnest(round.steps) where kind in ('create', 'update') and place = written);
                elsif written like E'%\\377item\\377'::bytea then
                    pages := pages || array(select row(0, 'only', place, name, null, null, null)::"ha".page
                        from unnest(round.steps) where kind = 'create' and place = written);
                end if;
            end loop;
        end loop;
    end if;
    call "ha".begin_call(caller, 'shared', state, fence_locks, pages);
    if state.generation = caller.generation and coalesce(state.epoch <= epoch, caller.session is null) then
        ignored := "ha".lock_recipes(caller.space, recipes, false);
        foreach round in array rounds loop
            applied := "ha".apply_round(caller.session, round, state.hold_until > clock_timestamp());
            results := results || applied.result;
            state.watchers := state.watchers || applied.watchers;
            caller.barrier := greatest(caller.barrier, applied.has_written::int);
        end loop;
    end if;
    call "ha".end_call(caller, state, status);
    answer := row(status, results);
end $$;
CREATE FUNCTION ha.complete(namespace text, fence text, result jsonb DEFAULT 'null'::jsonb) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
declare
    guards "ha".guard[] := "ha".claim_guards(namespace, fence); locks bigint[] := "ha".require(guards);
    -- Lists the rows of `"ha".pending` with the marks of this transaction, for `"ha".result`. A rollback
    -- to a savepoint resets it too. There are several lists, to keep each short in a large batch.
    list text :=
        format('toolkit.marks_%s_%s', '"ha".pending'::regclass::oid, "ha".hash((guards[1]).name) & 63);
    address tid;
begin
    if octet_length(convert_to(result::text, 'UTF8')) > 32768 then
        raise program_limit_exceeded using message = 'a result has at most 32768 bytes of JSON';
    end if;
    if "ha".result(namespace, fence) is not null then
        -- The caller is going to skip its work. If it writes anyway, the fence holds for that too.
        insert into "ha".pending values (guards, locks, null);
        return false;
    end if;
    insert into "ha".pending values (guards, locks, coalesce(result, 'null')) returning ctid into address;
    perform set_config(list, (nullif(current_setting(list, true), '')::tid[] || address)::text, true);
    return true;
end $$;
CREATE FUNCTION ha.configure(is_local boolean) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    perform set_config('lock_timeout', '2s', is_local), set_config('jit', 'off', is_local),
        set_config('plan_cache_mode', 'force_generic_plan', is_local),
        set_config('enable_seqscan', 'off', is_local), set_config('enable_bitmapscan', 'off', is_local),
        set_config('enable_sort', 'off', is_local), set_config('enable_memoize', 'off', is_local),
        set_config('toolkit.is_configured', 'on', is_local);
end $$;
CREATE FUNCTION ha.delete_marks(steps ha.step[], revisions bigint[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    delete from "ha".completed where ctid = any (array(
        select (
            select ctid from "ha".completed mark where place = step.place and name = step.name
            and case when kind = 'delete' or "ha".has_ended(step.value) then true else (
                select ("ha".read_item(e.value)).payload <> ("ha".read_item(step.value)).payload
                from "ha".entry e where e.place = mark.place and e.name = mark.name) end)
        from unnest(steps) step where kind in ('update', 'delete') and revisions[txn] is not null));
end $$;
CREATE FUNCTION ha.delete_session(of_space bytea, ended bigint) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare watchers bigint[]; e record; revision bigint;
begin
    delete from "ha".session where id = ended and space = of_space;
    if not found then return null; end if;
    -- Its own watches end, and do not show these deletions.
    watchers := "ha".delete_watchers(of_space, '-infinity', ended);
    revision := nextval('"ha".revision');
    for e in delete from "ha".entry where owner = ended returning place, name, created loop
        watchers := watchers || "ha".send_change(e.place, e.name, e.created, revision);
    end loop;
    delete from "ha".receipt where session = ended;
    return watchers;
end $$;
CREATE FUNCTION ha.delete_watchers(of_space bytea, before timestamp with time zone, of_session bigint) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare gone bigint[];
begin
    with deleted as (
        delete from "ha".watcher where space = of_space and (deadline < before or session = of_session)
        returning id
    ) select array_agg(id) into gone from deleted;
    delete from "ha".watch where watcher = any (gone);
    delete from "ha".mail where watcher = any (gone);
    return gone;
end $$;
CREATE FUNCTION ha.encode_headers(headers jsonb) RETURNS bytea
    LANGUAGE plpgsql STABLE
    AS $_$
declare json bytea;
begin
    if headers is null or headers in ('null', '{}') then return ''; end if;
    if jsonb_typeof(headers) <> 'object' or headers @? 'strict $.* ? (@.type() != "string")' then
        raise invalid_parameter_value using message = 'headers are a JSON object whose values are strings';
    end if;
    select convert_to('{' || string_agg(to_json(key)::text || ':' || value::text, ','
        order by convert_to(key, 'UTF8')) || '}', 'UTF8')
    into json from jsonb_each(headers);
    if length(json) > 4096 then
        raise program_limit_exceeded using message = 'headers have at most 4096 bytes of JSON',
            hint = 'Put larger data into the payload.';
    end if;
    return E'\n'::bytea || (
        select string_agg(substr(E' \t\r\n'::bytea, 1 + (get_byte(json, at / 4) >> (6 - at % 4 * 2) & 3), 1), ''
            order by at)
        from generate_series(0, 4 * length(json) - 1) at);
end $_$;
CREATE PROCEDURE ha.end_call(IN caller ha.caller, IN state ha.call_state, OUT status ha.status)
    LANGUAGE plpgsql
    AS $$
declare ignored text;
begin
    status := row("ha".has_lost_session(caller, state), coalesce(state.epoch, 0), state.generation,
        "ha".last_revision(),
        greatest("ha".micros(state.hold_until - clock_timestamp()), 0),
        greatest("ha".micros(greatest(state.due, now()) - clock_timestamp()), 0),
        state.is_expiry_blocked is true)::"ha".status;
    commit and chain;
    -- A full queue would fail the call. Watchers that get no notification find their changes by polling.
    if 0 < any (state.watchers) and pg_notification_queue_usage() < 0.45 then
        perform set_config('synchronous_commit', 'off', true), pg_notify('ha_' || watcher, '')
        from unnest(state.watchers) watcher where watcher > 0;
        commit and chain;
    end if;
    if caller.barrier = 0 then return; end if;
    if caller.barrier = 2 then
        if current_setting('synchronous_standby_names') = '' then
            raise 'the server has no synchronous standby' using errcode = 'HA002';
        end if;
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
        || pg_advisory_xact_lock(caller.lane)::text || setval('"ha".barrier', 1);
    commit;
end $$;
CREATE PROCEDURE ha.end_session(IN c ha.caller, IN ended bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare answer record;
begin
    call "ha".close_session(c, ended, answer);
    numbers := "ha".status_as_numbers(answer.f1);
end $$;
CREATE FUNCTION ha.expire(of_space bytea, INOUT state ha.call_state) RETURNS ha.call_state
    LANGUAGE plpgsql
    AS $$
declare ended bigint; retry timestamptz;
begin
    for ended in
        select id from "ha".session
        where space = of_space and greatest(deadline, state.hold_until) < clock_timestamp() for update
    loop
        if pg_try_advisory_xact_lock(ended) then
            state.watchers := state.watchers || "ha".delete_session(of_space, ended);
        else
            state.is_expiry_blocked := true;
            retry := clock_timestamp() + interval '500ms';
        end if;
    end loop;
    -- Watchers run out too, so the next time is never far.
    update "ha".namespace set due = least(clock_timestamp() + interval '30s', (
        select min(greatest(deadline, state.hold_until, retry)) from "ha".session where space = of_space))
    where space = of_space;
    state.watchers := state.watchers || "ha".delete_watchers(of_space, clock_timestamp(), null);
end $$;
CREATE PROCEDURE ha.expire_sessions(IN caller ha.caller, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare
    state "ha".call_state; status "ha".status;
    -- The order varies, so that one transaction that hangs does not keep all other sessions alive.
    overdue bigint[] := array(
        select id from "ha".session where space = caller.space and deadline < clock_timestamp() order by random());
begin
    call "ha".begin_call(caller, 'exclusive', state, overdue);
    state := "ha".expire(caller.space, state);
    -- The next call that finds the expiry due starts the next wait.
    state.is_expiry_blocked := false;
    call "ha".end_call(caller, state, status);
    answer := row(status);
end $$;
CREATE PROCEDURE ha.fence(IN c ha.caller, IN stale bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare answer record;
begin
    call "ha".leave_epoch(c, stale, answer);
    numbers := "ha".status_as_numbers(answer.f1);
end $$;
CREATE FUNCTION ha.fence_lock(place bytea, name bytea) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$
    select hashtextextended(encode(place || name, 'hex'), 0)
$$;
CREATE PROCEDURE ha.find(IN c ha.caller, IN sought bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare answer record;
begin
    call "ha".find_receipt(c, sought, answer);
    numbers := array_remove("ha".status_as_numbers(answer.f1) || answer.f2, null);
end $$;
CREATE PROCEDURE ha.find_receipt(IN caller ha.caller, IN receipt bigint, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare state "ha".call_state; status "ha".status; applied_at bigint;
begin
    call "ha".begin_call(caller, 'shared', state);
    select revision into applied_at from "ha".receipt r
    where r.session = caller.session and r.operation = find_receipt.receipt;
    call "ha".end_call(caller, state, status);
    answer := row(status, applied_at);
end $$;
CREATE PROCEDURE ha.finish_expiry(IN c ha.caller, IN status ha.status)
    LANGUAGE plpgsql
    AS $$
declare answer record;
begin
    if status.is_expiry_blocked then call "ha".expire_sessions(c, answer); end if;
end $$;
CREATE FUNCTION ha.first_rows(first bytea, last bytea, most integer) RETURNS ha.outbox[]
    LANGUAGE plpgsql
    AS $$
begin
    return array(select o from "ha".outbox o where work_set between first and last and position > 0
        order by work_set, position limit most);
end $$;
CREATE PROCEDURE ha.follow(IN c ha.caller, IN me bigint, IN oldest bigint, IN ended bigint[], IN begun bigint[], IN recipes bytea[], IN places bytea[], IN names bytea[], OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare
    answer record; status "ha".status;
    pages "ha".page[] := array(
        select row(id, case name when '' then 'name' else 'only' end, place, name, null, null, null)::"ha".page
        from unnest(begun, places, names) watch (id, place, name));
begin
    call "ha".poll_watches(c, me, oldest, ended, pages, recipes, answer);
    status := answer.f1;
    numbers := array_remove("ha".status_as_numbers(status) || answer.f2, null);
    entries := "ha".pack_entries(answer.f3, -1) || "ha".pack_entries(array(
        select row(array_position(begun, tag), name, created, modified, owner, value)::"ha".tagged_entry
        from unnest(answer.f4)), 1);
    call "ha".finish_expiry(c, status);
end $$;
CREATE FUNCTION ha.formats() RETURNS integer[]
    LANGUAGE sql IMMUTABLE
    AS $$ select array[1, 2, 3, 4] $$;
CREATE FUNCTION ha.guards(namespace text, fence text) RETURNS ha.guard[]
    LANGUAGE plpgsql STABLE
    AS $$
declare guards "ha".guard[]; g "ha".guard; bytes bytea; n bigint[]; is_of_state bool; parts int;
begin
    fence := lower(btrim(fence, E' \t\r\n'));
    if (namespace <> '' and fence like 'fence1-%' and length(fence) % 2 = 1
        and ltrim(substr(fence, 8), '0123456789abcdef') = '') is not true then
        raise invalid_parameter_value using
            message = 'give a namespace, and the whole text of a fence, which begins with "fence1-"';
    end if;
    bytes := decode(substr(fence, 8), 'hex');
    n := "ha".read_number(bytes, 0);
    for guard in 1 .. least(n[1], length(bytes)) loop
        n := "ha".read_number(bytes, n[2]::int);
        is_of_state := n[1] <> 0;
        n := "ha".read_number(bytes, n[2]::int);
        parts := least(n[1], length(bytes));
        g.place := '';
        g.name := convert_to(namespace, 'UTF8');
        for part in 0 .. parts loop
            g.place := g.place || g.name || E'\\xff'::bytea;
            n := "ha".read_number(bytes, n[2]::int);
            n[1] := least(n[1], length(bytes));
            g.name := substr(bytes, n[2]::int + 1, n[1]::int);
            n[2] := n[2] + n[1];
        end loop;
        n := "ha".read_number(bytes, n[2]::int);
        g.created := n[1];
        n := "ha".read_number(bytes, n[2]::int);
        g.modified := case when is_of_state then n[1] end;
        -- The detail of a stamp, which is empty on this store.
        n := "ha".read_number(bytes, n[2]::int);
        guards := guards || g;
    end loop;
    if guards is null or n[1] <> 0 or n[2] <> length(bytes) then
        raise invalid_parameter_value using message = 'this is not the whole text of a fence of this store';
    end if;
    return guards;
end $$;
CREATE FUNCTION ha.has_ended(value bytea) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
    select substr(value, 1, 2) = E'\\x0101'
$$;
CREATE FUNCTION ha.has_enough_ready(base bytea, next ha.outbox) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
declare
    rank int := case when substr(next.work_set, length(base) + 1, 1) in (E'\\x00', E'\\x02')
        then get_byte(next.work_set, length(base) + 1) else 127 end;
    behind bytea := convert_to(lpad(rank::text, 3, '0') || '-' || "ha".hex_millis(next.added) || '.', 'UTF8');
    list bytea; items bigint := 0;
begin
    for list in select value from "ha".entry
        where place = "ha".items_base(base) || "ha".place('ready') and name < behind order by name limit 200
    loop
        items := items + ("ha".read_list(list, 0)).count;
        if items >= 200 then return true; end if;
    end loop;
    return false;
end $$;
CREATE FUNCTION ha.has_expired(value bytea) RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
    select case when "ha".has_ended(value) then ("ha".read_item(value)).until < '0000' || "ha".hex_millis(now()) collate "C"
        else false end
$$;
CREATE FUNCTION ha.has_keys(base bytea) RETURNS boolean
    LANGUAGE plpgsql STABLE
    AS $$
begin
    return exists (select from "ha".entry where place = base || "ha".place('control') and name = 'settings'
        and position('"keys":'::bytea in value) > 0);
end $$;
CREATE FUNCTION ha.has_lost_session(caller ha.caller, state ha.call_state) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
    select caller.session is not null and state.deadline is null
$$;
CREATE FUNCTION ha.has_outbox(base bytea) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
begin
    return exists (select from "ha".outbox where work_set >= base and work_set < base || E'\\x03'::bytea and position > 0)
        or exists (select from "ha".entry where place = base || E'outbox\\377'::bytea and name = 'rows');
end $$;
CREATE FUNCTION ha.hash(bytes bytea) RETURNS integer
    LANGUAGE sql IMMUTABLE
    AS $$
    select hashtext(encode(bytes, 'hex'))
$$;
CREATE FUNCTION ha.hex_millis(at timestamp with time zone) RETURNS text
    LANGUAGE sql IMMUTABLE
    AS $$
    select lpad(to_hex("ha".micros(at - to_timestamp(0)) / 1000), 12, '0')
$$;
CREATE FUNCTION ha.items_base(base bytea) RETURNS bytea
    LANGUAGE sql STABLE
    AS $$
    select case when "ha".has_keys(base) then base || "ha".place('keyed') else base end
$$;
CREATE FUNCTION ha.last_revision() RETURNS bigint
    LANGUAGE sql
    AS $$
    select pg_sequence_last_value('"ha".revision')
$$;
CREATE PROCEDURE ha.leave_epoch(IN caller ha.caller, IN stale bigint, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare state "ha".call_state; status "ha".status;
begin
    call "ha".begin_call(caller, 'exclusive', state);
    update "ha".session set epoch = greatest(epoch, stale + 1) where id = caller.session
    returning epoch into state.epoch;
    call "ha".end_call(caller, state, status);
    answer := row(status);
end $$;
CREATE PROCEDURE ha.list_collections(IN caller ha.caller, IN prefix bytea, IN start bytea, IN names_max integer, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare state "ha".call_state; status "ha".status; rest bytea; segment bytea; segments bytea[] := '{}';
begin
    -- A work-set may have nothing but its outbox yet.
    caller.work_sets := "ha".work_sets_in_outbox(prefix);
    call "ha".begin_call(caller, 'shared', state);
    while cardinality(segments) < names_max loop
        select substr(place, length(prefix) + 1) into rest from "ha".entry
        where place > start and place < prefix || E'\\xff'::bytea order by place limit 1;
        exit when not found;
        segment := substr(rest, 1, position(E'\\xff'::bytea in rest) - 1);
        segments := segments || segment;
        start := prefix || segment || E'\\xffff'::bytea;
    end loop;
    call "ha".end_call(caller, state, status);
    answer := row(status, segments);
end $$;
CREATE PROCEDURE ha.list_pages(IN caller ha.caller, IN recipes bytea[], IN pages ha.page[], OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare state "ha".call_state; status "ha".status; revision bigint; entries "ha".tagged_entry[];
begin
    call "ha".begin_call(caller, 'shared', state, null, pages);
    -- Only a rollback releases a lock of a transaction early.
    begin
        perform "ha".lock_recipes(caller.space, recipes, true);
        revision := "ha".last_revision();
        raise sqlstate 'HA003';
    exception when sqlstate 'HA003' then
        null;
    end;
    entries := "ha".read_pages(pages);
    call "ha".end_call(caller, state, status);
    answer := row(status, revision, entries);
end $$;
CREATE FUNCTION ha.lock_namespace(caller ha.caller, mode text, fence_locks bigint[], INOUT state ha.call_state) RETURNS ha.call_state
    LANGUAGE plpgsql
    AS $$
declare ignored text := set_config('synchronous_commit', 'off', true);
begin
    if current_setting('toolkit.is_configured', true) is distinct from 'on' then
        ignored := "ha".configure(true);
    end if;
    if fence_locks is not null then
        perform "ha".wait_for_fences(fence_locks);
    end if;
    ignored := case mode
        when 'shared' then pg_advisory_xact_lock_shared("ha".hash(caller.space), 0)
        when 'exclusive' then pg_advisory_xact_lock("ha".hash(caller.space), 0)
    end;
    select n.generation, n.hold_until, n.due, s.deadline, s.epoch
    into state.generation, state.hold_until, state.due, state.deadline, state.epoch
    from "ha".trusted n left join "ha".session s on s.id = caller.session
    where n.space = caller.space and n.generation >= caller.generation
      and "ha".last_revision() >= caller.revision;
end $$;
CREATE FUNCTION ha.lock_recipes(of_space bytea, recipes bytea[], is_shared boolean) RETURNS void
    LANGUAGE plpgsql
    AS $$
declare lock int; ignored text;
begin
    foreach lock in array "ha".sorted_recipe_locks(recipes) loop
        ignored := case when is_shared then pg_advisory_xact_lock_shared("ha".hash(of_space), lock)
            else pg_advisory_xact_lock("ha".hash(of_space), lock) end;
    end loop;
end $$;
CREATE FUNCTION ha.maintain(caller ha.caller, INOUT state ha.call_state) RETURNS ha.call_state
    LANGUAGE plpgsql
    AS $$
begin
    state := "ha".lock_namespace(caller, 'exclusive', null, state);
    if not "ha".needs_maintenance(state, true) then return; end if;
    if state.generation is null then
        state.watchers := state.watchers || "ha".next_generation(caller);
        state := "ha".lock_namespace(caller, 'exclusive', null, state);
    end if;
    state := "ha".expire(caller.space, state);
end $$;
CREATE FUNCTION ha.micros(span interval) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$
    select (date_part('epoch', span) * 1e6)::bigint
$$;
CREATE FUNCTION ha.needs_maintenance(state ha.call_state, for_others boolean) RETURNS boolean
    LANGUAGE sql
    AS $$
    select state.generation is null or (for_others and state.due < clock_timestamp())
        or (state.deadline < clock_timestamp() and state.hold_until < clock_timestamp()) is true
$$;
CREATE FUNCTION ha.next_generation(caller ha.caller) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare
    ttl interval := "ha".span(caller.hold);
    longest interval := (select n.longest from "ha".namespace n where space = caller.space);
    until timestamptz := clock_timestamp() + greatest(longest, ttl);
begin
    perform pg_advisory_xact_lock("ha".hash(''), 0);
    if caller.revision > "ha".last_revision() then
        delete from "ha".witness;
    end if;
    if not exists (select from "ha".trusted where space = '') then
        -- The margin exceeds what other calls draw meanwhile, so the sequence never goes back.
        perform setval('"ha".revision', greatest(greatest(last_value, caller.revision) + 100000,
            "ha".micros(clock_timestamp() - to_timestamp(0)))) from "ha".revision;
        perform "ha".write_witness('', clock_timestamp() + ttl, ttl);
    end if;
    if longest is null and caller.generation = 0 then
        -- The namespace is new, unless the store has forgotten it as a whole.
        until := (select hold_until from "ha".namespace where space = '');
    end if;
    perform "ha".write_witness(caller.space, until,
        (select coalesce(max(s.ttl), '0') from "ha".session s where space = caller.space));
    return "ha".delete_watchers(caller.space, 'infinity', null);
end $$;
CREATE FUNCTION ha.next_rows(base bytea, is_lazy boolean, INOUT last_key bytea, OUT rows ha.outbox[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare urgent record := "ha".urgent_rows(base); ordinary record;
begin
    rows := urgent.rows;
    if is_lazy and cardinality(rows) > 0 and "ha".has_enough_ready(base, urgent.first) then
        rows := '{}';
    elsif cardinality(rows) < 100 then
        ordinary := "ha".ordinary_rows(base, last_key);
        if cardinality(ordinary.rows) > 0 and not (is_lazy and "ha".has_enough_ready(base, ordinary.rows[1])) then
            rows := rows || ordinary.rows;
            last_key := ordinary.last_key;
        end if;
    end if;
end $$;
CREATE FUNCTION ha.number(n bigint) RETURNS bytea
    LANGUAGE plpgsql IMMUTABLE
    AS $$
declare bytes bytea := '';
begin
    while n > 127 loop
        bytes := bytes || set_byte(E'\\x00', 0, (n & 127 | 128)::int);
        n := n >> 7;
    end loop;
    return bytes || set_byte(E'\\x00', 0, n::int);
end $$;
CREATE PROCEDURE ha.open(IN c ha.caller, IN id bigint, IN node bytea, IN micros bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare answer record;
begin
    call "ha".open_session(c, id, node, micros, answer);
    numbers := "ha".status_as_numbers(answer.f1);
end $$;
CREATE PROCEDURE ha.open_session(IN caller ha.caller, IN id bigint, IN node bytea, IN ttl_micros bigint, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare state "ha".call_state; status "ha".status; ttl interval := "ha".span(ttl_micros);
begin
    call "ha".begin_call(caller, 'shared', state);
    if id is not null then
        insert into "ha".session values (id, caller.space, node, ttl, clock_timestamp() + ttl);
        update "ha".namespace set longest = greatest(longest, ttl), due = least(due, clock_timestamp() + ttl)
        where space = caller.space and (longest < ttl or due > clock_timestamp() + ttl);
    end if;
    call "ha".end_call(caller, state, status);
    answer := row(status);
end $$;
CREATE FUNCTION ha.ordinary_rows(base bytea, INOUT last_key bytea, OUT rows ha.outbox[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare of_keys record;
begin
    rows := "ha".first_rows(base, base, 100);
    of_keys := "ha".rows_of_next_keys(base, last_key, greatest(100 - cardinality(rows), 50));
    last_key := of_keys.after;
    rows := rows[:100 - cardinality(of_keys.rows)] || of_keys.rows;
    if cardinality(rows) = 0 then
        rows := "ha".first_rows(base || E'\\x02'::bytea, base || E'\\x03'::bytea, 100);
    end if;
end $$;
CREATE FUNCTION ha.pack_entries(entries ha.tagged_entry[], sign integer) RETURNS bytea[]
    LANGUAGE plpgsql IMMUTABLE
    AS $$
begin
    return array(
        select int8send(sign * tag) || int8send(created)
            || int8send(case when value is null then -modified else modified end) || int8send(coalesce(owner, 0))
            || int2send(length(name)::int2) || name || coalesce(value, '')
        from unnest(entries));
end $$;
CREATE FUNCTION ha.place(VARIADIC segments text[]) RETURNS bytea
    LANGUAGE sql STABLE
    AS $$
    select string_agg(convert_to(segment, 'UTF8') || E'\\xff'::bytea, '' order by position)
    from unnest(segments) with ordinality parts (segment, position)
$$;
CREATE FUNCTION ha.plan_take(take ha.take, OUT steps ha.step[], OUT kinds text[], OUT places bytea[], OUT ids bytea[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare
    txn int := (take.claim).txn; step "ha".step;
    due "ha".entry[]; next_due int := 1; list "ha".entry; after bytea := '';
    content record; taken int; rest bigint; bytes numeric := 0; claim bytea := E'\\x01';
begin
    steps := '{}';
    ids := '{}';
    due := array(select e from "ha".entry e where place = take.later and name < take.first_not_due
        order by name limit take.due_max + 1);
    if cardinality(due) > take.due_max and not take.is_sorted then
        take.items_max := 0;
    elsif cardinality(due) > 1 then
        due := array(select e from unnest(due) e order by substr(e.name, 14, 3), e.name);
    end if;
    while cardinality(ids) < take.items_max and cardinality(steps) < take.lists_max loop
        select * into list from "ha".entry
        where place = take.ready and name > after and (take.takes_suspect or name not like '%-s')
        order by name limit 1;
        -- The most urgent list is next, then the oldest. A name in `later` has its time first.
        if not found or substr(due[next_due].name, 14, 4) || substr(due[next_due].name, 1, 12)
            < substr(list.name, 1, 16)
        then
            exit when next_due > cardinality(due);
            list := due[next_due];
            next_due := next_due + 1;
        else
            after := list.name;
        end if;
        content := "ha".read_list(list.value,
            case when list.name like '%-s' then 1 else take.items_max - cardinality(ids) end);
        bytes := bytes + content.bytes;
        exit when bytes > take.bytes_max and cardinality(steps) > 0;
        take.takes_suspect := take.takes_suspect and list.name not like '%-s';
        taken := cardinality(content.ids);
        rest := content.count - taken;
        steps := steps || row(txn, case when rest > 0 then 'update' else 'delete' end,
            list.place, list.name, list.created, list.modified,
            case when rest > 0 then E'\\x01'::bytea
                || "ha".number(div(content.bytes::numeric * rest, content.count)::bigint)
                || "ha".number(rest) || substr(list.value, content.ids_to + 1)
            else '' end)::"ha".step;
        continue when taken = 0;
        ids := ids || content.ids;
        claim := claim || "ha".number(length(list.name)) || list.name || "ha".number(taken)
            || substr(list.value, content.ids_from + 1, content.ids_to - content.ids_from);
    end loop;
    taken := cardinality(ids);
    if taken > 0 then
        step := take.claim;
        step.value := claim;
        steps := steps || step;
        if (take.announcement).txn is not null then steps := steps || take.announcement; end if;
    end if;
    if taken > 0 or take.is_tally_changed then
        step := take.tally;
        step.value := E'\\x01'::bytea
            || "ha".signed_number(take.counts[1] - taken) || "ha".signed_number(take.counts[2] + taken)
            || "ha".signed_number(take.counts[3]) || "ha".signed_number(take.counts[4]);
        steps := steps || step;
    end if;
    foreach step in array steps loop
        kinds := kinds || step.kind;
        places := places || step.place;
    end loop;
end $$;
CREATE PROCEDURE ha.poll_watches(IN caller ha.caller, IN me bigint, IN oldest_sender bigint, IN ended bigint[], IN begun ha.page[], IN recipes bytea[], OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare
    state "ha".call_state; status "ha".status; until timestamptz; life interval := '30s';
    next_sender bigint; changes "ha".tagged_entry[] := '{}'; snapshots "ha".tagged_entry[] := '{}';
begin
    call "ha".begin_call(caller, 'shared', state);
    if oldest_sender is null and not "ha".has_lost_session(caller, state) then
        insert into "ha".watcher values (me, caller.space, caller.session, clock_timestamp() + life);
    end if;
    select deadline into until from "ha".watcher where id = me;
    if found then
        if until < clock_timestamp() + life * 0.7 then
            update "ha".watcher set deadline = clock_timestamp() + life where id = me;
        end if;
        if cardinality(ended) > 0 then
            delete from "ha".watch where watcher = me and id = any (ended);
        end if;
        if cardinality(begun) > 0 then
            -- So a snapshot lies between two commits of its recipe.
            perform "ha".lock_recipes(caller.space, recipes, true);
            insert into "ha".watch select me, tag, place, name from unnest(begun) on conflict do nothing;
            snapshots := "ha".read_pages(begun);
        end if;
        -- All transactions before this one have ended, so the next statement sees their changes.
        next_sender := pg_snapshot_xmin(pg_current_snapshot())::text::bigint;
        -- One statement has one snapshot, so each entry is in the state of its latest change.
        with fetched as (
            delete from "ha".mail where watcher = me and sender >= coalesce(oldest_sender, 0) returning *
        ) select array(
            select row(m.watch, m.name, coalesce(e.created, m.created), coalesce(e.modified, m.revision),
                e.owner, e.value)::"ha".tagged_entry
            from (select distinct on (watch, name) * from fetched order by watch, name, revision desc) m
            left join lateral (select * from "ha".entry where place = m.place and name = m.name offset 0) e on true)
        into changes;
        if cardinality(begun) = 0 and cardinality(changes) = 0 then
            caller.barrier := 0;
        end if;
    end if;
    call "ha".end_call(caller, state, status);
    answer := row(status, next_sender, changes, snapshots);
end $$;
CREATE FUNCTION ha.read_addition(INOUT payload bytea, OUT priority integer, OUT due bigint) RETURNS record
    LANGUAGE plpgsql IMMUTABLE
    AS $$
declare n bigint[];
begin
    priority := 0;
    due := 0;
    if get_byte(payload, 0) <> 0 then return; end if;
    n := "ha".read_number(payload, 1);
    priority := n[1];
    n := "ha".read_number(payload, n[2]::int);
    due := n[1];
    payload := substr(payload, n[2]::int + 1);
end $$;
CREATE FUNCTION ha.read_claimed(claimed ha.claimed) RETURNS ha.tagged_entry[]
    LANGUAGE plpgsql
    AS $$
declare tag bigint := -claimed.txn; items bytea := claimed.place;
begin
    return array(
        select row(tag, id, created, modified, owner, value)::"ha".tagged_entry
        from unnest(claimed.ids) id, lateral (select * from "ha".entry where place = items and name = id offset 0) item);
end $$;
CREATE FUNCTION ha.read_item(value bytea, OUT until text, OUT payload bytea) RETURNS record
    LANGUAGE plpgsql IMMUTABLE
    AS $$
declare n bigint[] := '{0,0}';
begin
    if get_byte(value, 0) = 2 then
        n := "ha".read_number(value, 1);
        n := "ha".read_number(value, (n[2] + n[1])::int);
    end if;
    for field in 1 .. 9 loop
        n := "ha".read_number(value, n[2]::int);
    end loop;
    until := lpad(nullif(encode(substr(value, n[2]::int + 1, n[1]::int), 'escape'), ''), 16, '0');
    n := "ha".read_number(value, (n[2] + n[1])::int);
    payload := substr(value, (n[2] + n[1])::int + 1);
end $$;
CREATE FUNCTION ha.read_list(list bytea, wanted integer, OUT bytes bigint, OUT count bigint, OUT ids bytea[], OUT ids_from integer, OUT ids_to integer) RETURNS record
    LANGUAGE plpgsql IMMUTABLE
    AS $$
declare n bigint[]; size int;
begin
    n := "ha".read_number(list, 1);
    bytes := n[1];
    n := "ha".read_number(list, n[2]::int);
    count := case when get_byte(list, 0) = 1 then n[1] else 0 end;
    ids := '{}';
    ids_from := n[2];
    ids_to := n[2];
    for id in 1 .. least(count, wanted) loop
        -- An id has at most 200 bytes, so its length has one byte or two.
        size := get_byte(list, ids_to);
        ids_to := ids_to + 1 + size / 128 + size;
        ids := ids || substr(list, ids_to - size + 1, size);
    end loop;
    if ids_to > length(list) then raise invalid_parameter_value; end if;
exception when invalid_parameter_value or array_subscript_error then
    select 0, 0, '{}', 0, 0 into bytes, count, ids, ids_from, ids_to;
end $$;
CREATE FUNCTION ha.read_number(bytes bytea, at integer) RETURNS bigint[]
    LANGUAGE plpgsql IMMUTABLE
    AS $$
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
CREATE FUNCTION ha.read_pages(pages ha.page[]) RETURNS ha.tagged_entry[]
    LANGUAGE plpgsql
    AS $$
declare one "ha".page; sorts text[]; entries "ha".tagged_entry[] := '{}';
begin
    foreach one in array pages loop
        sorts := sorts || one.sort;
    end loop;
    if 'only' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::"ha".tagged_entry from unnest(pages) page, lateral (
            select * from "ha".entry where place = page.place and name = page.name
            limit 1) e
        where sort = 'only');
    end if;
    if 'name' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::"ha".tagged_entry from unnest(pages) page, lateral (
            select * from "ha".entry where place = page.place and name > page.name
            order by name limit rows_max) e
        where sort = 'name');
    end if;
    if 'oldest' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::"ha".tagged_entry from unnest(pages) page, lateral (
            select * from "ha".entry where place = page.place and created > 0 and created >= created_min
            order by created, name limit rows_max) e
        where sort = 'oldest');
    end if;
    if 'newest' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::"ha".tagged_entry from unnest(pages) page, lateral (
            select * from "ha".entry where place = page.place and created > 0
              and created between created_min and created_max
            order by created desc, name desc limit rows_max) e
        where sort = 'newest');
    end if;
    return entries;
end $$;
CREATE FUNCTION ha.recipe_lock(recipe bytea) RETURNS integer
    LANGUAGE sql IMMUTABLE
    AS $$
    select 1 + ("ha".hash(recipe) & 255)
$$;
CREATE FUNCTION ha.refuse() RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    raise 'the grant is not held any more' using errcode = 'HA001',
        hint = 'Roll back and stop the work. If this happens every time, check the namespace.';
end $$;
CREATE PROCEDURE ha.renew(IN c ha.caller, IN needless_from bigint, IN needed_from bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare answer record;
begin
    call "ha".renew_session(c, needless_from, needed_from, answer);
    numbers := "ha".status_as_numbers(answer.f1);
end $$;
CREATE PROCEDURE ha.renew_session(IN caller ha.caller, IN needless_from bigint, IN needed_from bigint, OUT answer record)
    LANGUAGE plpgsql
    AS $$
declare state "ha".call_state; status "ha".status;
begin
    call "ha".begin_call(caller, 'none', state);
    update "ha".session set deadline = greatest(deadline, clock_timestamp() + ttl) where id = caller.session
    returning deadline into state.deadline;
    delete from "ha".receipt
    where session = caller.session and operation >= needless_from and operation < needed_from;
    call "ha".end_call(caller, state, status);
    answer := row(status);
end $$;
CREATE FUNCTION ha.require(guards ha.guard[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare g "ha".guard; session bigint; locks bigint[];
begin
    foreach g in array guards loop
        select owner into session from "ha".entry
        where place = g.place and name = g.name and created = g.created
          and modified = coalesce(g.modified, modified);
        if not found then perform "ha".refuse(); end if;
        locks := locks || array["ha".fence_lock(g.place, g.name), session];
    end loop;
    return locks;
end $$;
CREATE FUNCTION ha.result(namespace text, fence text) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET enable_tidscan TO 'on'
    AS $$
declare
    item "ha".guard := ("ha".claim_guards(namespace, fence))[1];
    own tid[] := nullif(current_setting(
        format('toolkit.marks_%s_%s', '"ha".pending'::regclass::oid, "ha".hash(item.name) & 63), true), '');
    mark jsonb;
begin
    select p.result into mark from "ha".pending p
    where p.ctid = any (own) and (p.guards[1]).place = item.place and (p.guards[1]).name = item.name;
    if found then return mark; end if;
    if current_setting('transaction_isolation') <> 'serializable'
        or current_setting('transaction_read_only')::bool then
        return (select c.result from "ha".completed c where c.place = item.place and c.name = item.name);
    end if;
    -- An insertion finds the row that it conflicts with, and takes no predicate lock for that. It
    -- is rolled back, so that it holds up no later claim. No mark is an empty array.
    begin
        insert into "ha".completed as c values (item.place, item.name, '[]')
        on conflict (place, name) do update set result = jsonb_build_array(c.result)
        returning c.result -> 0 into mark;
        raise sqlstate 'HA003';
    exception when sqlstate 'HA003' then
        return mark;
    end;
end $$;
CREATE FUNCTION ha.rows_of_ids(base bytea, ids bytea[]) RETURNS ha.outbox[]
    LANGUAGE plpgsql
    AS $$
declare rows "ha".outbox[] := '{}'; one "ha".outbox;
begin
    for one in
        select o.* from (select distinct unnest(ids)) wanted (name), lateral (
            select * from "ha".outbox where id = name and work_set >= base and work_set < base || E'\\x03'::bytea
            limit 1) o
    loop
        if substr(one.work_set, length(base) + 1, 1) = E'\\x01' and not exists (select from "ha".entry
            where place = base || "ha".place('keyed', 'item') and name = one.id and not "ha".has_expired(value))
        then
            return rows || "ha".rows_up_to(one.work_set, one.position, 100);
        end if;
        rows := rows || one;
    end loop;
    return rows;
end $$;
CREATE FUNCTION ha.rows_of_next_keys(base bytea, INOUT after bytea, most integer, OUT rows ha.outbox[]) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare groups bytea[] := '{}'; next bytea;
begin
    while cardinality(groups) < most loop
        select work_set into next from "ha".outbox
        where work_set > greatest(after, base || E'\\x01'::bytea) and work_set < base || E'\\x02'::bytea
          and position > 0
        order by work_set, position limit 1;
        exit when not found and (after = '' or cardinality(groups) > 0);
        if found then groups := groups || next; end if;
        after := coalesce(next, '');
    end loop;
    rows := array(select o from unnest(groups) of_key, lateral (
        select o from "ha".outbox o where work_set = of_key and position > 0
        order by position limit most / greatest(cardinality(groups), 1)) first order by (o).position);
    if cardinality(groups) < most then after := ''; end if;
end $$;
CREATE FUNCTION ha.rows_up_to(of_group bytea, last bigint, most integer) RETURNS ha.outbox[]
    LANGUAGE plpgsql
    AS $$
begin
    return array(select o from "ha".outbox o where work_set = of_group and position > 0 and position <= last
        order by position limit most);
end $$;
CREATE FUNCTION ha.send_change(at_place bytea, named bytea, born bigint, changed bigint) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare watchers bigint[];
begin
    with sent as (
        insert into "ha".mail
        select watcher, pg_current_xact_id()::text::bigint, id, at_place, named, born, changed
        from "ha".watch where place = at_place and name = any (array[named, ''])
        returning watcher
    ) select array_agg(watcher) into watchers from sent;
    return watchers;
end $$;
CREATE FUNCTION ha.signed_number(n bigint) RETURNS bytea
    LANGUAGE sql IMMUTABLE
    AS $$
    select "ha".number((n << 1) # (n >> 63))
$$;
CREATE FUNCTION ha.sorted_recipe_locks(recipes bytea[]) RETURNS integer[]
    LANGUAGE plpgsql
    AS $$
begin
    if cardinality(recipes) = 1 then return array["ha".recipe_lock(recipes[1])]; end if;
    return array(select "ha".recipe_lock(recipe) from unnest(recipes) recipe order by 1);
end $$;
CREATE FUNCTION ha.span(micros bigint) RETURNS interval
    LANGUAGE sql IMMUTABLE
    AS $$
    select micros * interval '1 microsecond'
$$;
CREATE FUNCTION ha.status_as_numbers(status ha.status) RETURNS bigint[]
    LANGUAGE sql IMMUTABLE
    AS $$
    select array[status.is_lost::int, status.epoch, status.generation, status.revision,
        status.hold_micros, status.due_micros]
$$;
CREATE FUNCTION ha.store_item(items bytea, id bytea, item bytea, revision bigint, OUT born bigint, OUT is_renewed boolean) RETURNS record
    LANGUAGE plpgsql
    AS $$
begin
    -- `do update` would wait for a user's transaction that has locked the item.
    insert into "ha".entry values (items, id, revision, revision, null, item)
    on conflict do nothing returning created into born;
    is_renewed := not found;
    if is_renewed then
        update "ha".entry e set value = item, modified = revision
        where place = items and name = id and "ha".has_expired(e.value)
        returning created into born;
    end if;
end $$;
CREATE FUNCTION ha.take_pointers(pointer ha.outbox) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
declare rows bigint; last bigint;
begin
    with deleted as (
        delete from "ha".outbox where ctid = any (array(
            select ctid from "ha".outbox where id = pointer.id and work_set = pointer.work_set limit 10000))
        returning position
    ) select count(*), max(position) into rows, last from deleted;
    if cardinality("ha".rows_up_to(pointer.payload, last, 1)) = 0 then return rows; end if;
    insert into "ha".outbox (work_set, id, payload) values (pointer.work_set, pointer.id, pointer.payload);
    return rows - 1;
end $$;
CREATE FUNCTION ha.take_row(base bytea, one ha.outbox, OUT rows bigint, OUT is_first boolean) RETURNS record
    LANGUAGE plpgsql
    AS $$
begin
    with same as (
        select ctid, position, min(position) over () first from (
            select ctid, position from "ha".outbox
            where id = one.id and work_set >= base and work_set < base || E'\\x03'::bytea limit 10000) some_rows
    ), deleted as (
        delete from "ha".outbox where ctid = any (array(
            select ctid from same where position > first or position = one.position))
        returning position
    ) select count(*), coalesce(bool_or(position = one.position) and min(position) = (select min(first) from same), false)
    into rows, is_first from deleted;
end $$;
CREATE FUNCTION ha.urgent_rows(base bytea, OUT rows ha.outbox[], OUT first ha.outbox) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare one "ha".outbox; pointers bytea[] := '{}';
begin
    rows := '{}';
    foreach one in array "ha".first_rows(base || E'\\x00'::bytea, base || E'\\x00ff'::bytea, 100) loop
        if cardinality(rows) = 0 then first := one; end if;
        continue when one.id = any (pointers);
        if get_byte(one.id, 0) = 255 then
            pointers := pointers || one.id;
            rows := rows || "ha".rows_up_to(one.payload, one.position, 10);
        end if;
        rows := rows || one;
        exit when cardinality(rows) >= 100;
    end loop;
end $$;
CREATE FUNCTION ha.wait_for_fences(locks bigint[]) RETURNS void
    LANGUAGE plpgsql
    SET lock_timeout TO '1s'
    AS $$
declare lock bigint; millis_left bigint;
begin
    foreach lock in array locks loop
        millis_left := 1000 - "ha".micros(clock_timestamp() - statement_timestamp()) / 1000;
        exit when millis_left <= 0;
        perform set_config('lock_timeout', millis_left::text, true);
        begin
            perform pg_advisory_xact_lock(lock);
        exception when lock_not_available or deadlock_detected then
            continue;
        end;
    end loop;
end $$;
CREATE FUNCTION ha.work_sets_in_outbox(prefix bytea) RETURNS bytea[]
    LANGUAGE plpgsql
    AS $$
declare bases bytea[] := '{}'; start bytea := prefix; of_group bytea; size int;
begin
    loop
        select work_set into of_group from "ha".outbox
        where work_set >= start and work_set < prefix || E'\\xff'::bytea and position > 0
        order by work_set, position limit 1;
        exit when not found;
        size := 0;
        for segment in 1 .. 3 loop
            size := size + position(E'\\xff'::bytea in substr(of_group, size + 1));
        end loop;
        bases := bases || substr(of_group, 1, size);
        start := substr(of_group, 1, size) || E'\\x03'::bytea;
    end loop;
    return bases;
end $$;
CREATE FUNCTION ha.write_steps(session bigint, round ha.round, addresses tid[], revisions bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare steps "ha".step[] := round.steps; watchers bigint[];
begin
    -- A store on which `"ha".complete` is not used pays nothing for it.
    if round.kinds && '{update,delete}' and pg_relation_size('"ha".completed') > 0 then
        perform "ha".delete_marks(steps, revisions);
    end if;
    if round.kinds && '{create,create_owned}' then
        insert into "ha".entry
        select place, name, revisions[txn], revisions[txn], case when kind = 'create_owned' then session end, value
        from unnest(steps) where kind in ('create', 'create_owned') and revisions[txn] is not null;
    end if;
    if 'update' = any (round.kinds) then
        update "ha".entry set value = new.value, modified = new.revision from (
            select value, revisions[txn] revision, coalesce(addresses[ordinality],
                (select ctid from "ha".entry where place = step.place and name = step.name)) address
            from unnest(steps) with ordinality step
            where kind = 'update' and revisions[txn] is not null offset 0) new
        where ctid = address;
    end if;
    if 'delete' = any (round.kinds) then
        delete from "ha".entry where ctid = any (array(
            select coalesce(addresses[ordinality],
                (select ctid from "ha".entry where place = step.place and name = step.name))
            from unnest(steps) with ordinality step where kind = 'delete' and revisions[txn] is not null));
    end if;
    if exists (select from "ha".watch where place = any (round.places)) then
        with sent as (
            insert into "ha".mail
            select watcher, pg_current_xact_id()::text::bigint, id, place, name, created, revisions[txn]
            from unnest(steps) step, lateral (
                select watcher, id from "ha".watch
                where place = step.place and name = any (array[step.name, '']) offset 0) watch
            where kind in ('create', 'create_owned', 'update', 'delete') and revisions[txn] is not null
            returning watcher
        ) select array_agg(watcher) into watchers from sent;
    end if;
    return watchers;
end $$;
CREATE FUNCTION ha.write_witness(of_space bytea, until timestamp with time zone, ttl interval) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    insert into "ha".namespace as n values (of_space, nextval('"ha".revision'), until, ttl, '-infinity')
    on conflict (space) do update set generation = excluded.generation, longest = ttl,
        hold_until = greatest(n.hold_until, until), due = excluded.due;
    delete from "ha".witness where space = of_space;
    insert into "ha".witness
    select of_space, pg_postmaster_start_time(),
        (pg_relation_filenode('"ha".entry')::bigint # d.xmin::text::bigint)::oid, pg_current_xact_id()
    from pg_database d where datname = current_database();
end $$;
CREATE SEQUENCE ha.barrier
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
CREATE TABLE ha.completed (
    place bytea NOT NULL,
    name bytea NOT NULL,
    result jsonb NOT NULL
);
CREATE TABLE ha.entry (
    place bytea NOT NULL,
    name bytea NOT NULL,
    created bigint NOT NULL,
    modified bigint NOT NULL,
    owner bigint,
    value bytea NOT NULL
)
WITH (fillfactor='50', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='5000');
CREATE UNLOGGED TABLE ha.mail (
    watcher bigint NOT NULL,
    sender bigint NOT NULL,
    watch bigint NOT NULL,
    place bytea NOT NULL,
    name bytea NOT NULL,
    created bigint NOT NULL,
    revision bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000');
CREATE TABLE ha.namespace (
    space bytea NOT NULL,
    generation bigint NOT NULL,
    hold_until timestamp with time zone NOT NULL,
    longest interval NOT NULL,
    due timestamp with time zone NOT NULL
);
ALTER TABLE ha.outbox ALTER COLUMN "position" ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME ha.outbox_position_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE UNLOGGED TABLE ha.pending (
    guards ha.guard[] NOT NULL,
    gates bigint[] NOT NULL,
    result jsonb
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000');
CREATE TABLE ha.receipt (
    session bigint NOT NULL,
    operation bigint NOT NULL,
    revision bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000');
CREATE SEQUENCE ha.revision
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
CREATE TABLE ha.session (
    id bigint NOT NULL,
    space bytea NOT NULL,
    node bytea NOT NULL,
    ttl interval NOT NULL,
    deadline timestamp with time zone NOT NULL,
    epoch bigint DEFAULT 0 NOT NULL
)
WITH (fillfactor='30');
CREATE UNLOGGED TABLE ha.witness (
    space bytea NOT NULL,
    started timestamp with time zone NOT NULL,
    home oid NOT NULL,
    born xid8 NOT NULL
);
CREATE VIEW ha.trusted AS
 SELECT n.space,
    n.generation,
    n.hold_until,
    n.longest,
    n.due
   FROM (ha.namespace n
     JOIN ha.witness w USING (space))
  WHERE ((w.started = pg_postmaster_start_time()) AND (w.xmin = (w.born)::xid) AND (w.home = ( SELECT (((pg_relation_filenode('ha.entry'::regclass))::bigint # ((d.xmin)::text)::bigint))::oid AS oid
           FROM pg_database d
          WHERE (d.datname = current_database()))));
CREATE UNLOGGED TABLE ha.watch (
    watcher bigint NOT NULL,
    id bigint NOT NULL,
    place bytea NOT NULL,
    name bytea NOT NULL
);
CREATE UNLOGGED TABLE ha.watcher (
    id bigint NOT NULL,
    space bytea NOT NULL,
    session bigint,
    deadline timestamp with time zone NOT NULL
);
INSERT INTO ha.entry VALUES ('platform\377_ha\377nodes\377box-1\377', 'identity', 1799168596096073, 1799168596096073, 5622750537458661547, '{"ttl_ms":60000,"process":{"boot":"00000000-0000-0000-0000-000000000000","pid_namespace":"pid:[1]","time_namespace":"time:[1]","pid":19501,"started":57021},"since":1799168596107,"reports":true}');
INSERT INTO ha.entry VALUES ('platform\377_ha\377nodes\377box-2\377', 'identity', 1799168596096075, 1799168596096075, 8003204629896866557, '{"ttl_ms":60000,"process":{"boot":"00000000-0000-0000-0000-000000000000","pid_namespace":"pid:[1]","time_namespace":"time:[1]","pid":19501,"started":57021},"since":1799168596128,"reports":true}');
INSERT INTO ha.entry VALUES ('platform\377_ha\377', 'format', 1799168596096074, 1799168596096076, NULL, '{"format":1,"token_base":1000}');
INSERT INTO ha.entry VALUES ('platform\377lock\377uploads\377record\377', 'permits', 1799168596096077, 1799168596096077, NULL, '{"permits":7}');
INSERT INTO ha.entry VALUES ('platform\377lock\377executions\377', '4e0805d2bddc38ab-1', 1799168596096079, 1799168596096079, 5622750537458661547, '{"kind":{"semaphore":{"permits":3}},"node":"box-1","share":{"permits":3},"since":1799168596166,"passed":2}');
INSERT INTO ha.entry VALUES ('platform\377lock\377executions\377', '6f11183545c3aafd-1', 1799168596096080, 1799168596096080, 8003204629896866557, '{"kind":{"semaphore":{"permits":2}},"node":"box-2","share":{"permits":2},"since":1799168596167}');
INSERT INTO ha.entry VALUES ('platform\377lock\377executions\377record\377', 'permits', 1799168596096078, 1799168596096081, NULL, '{"permits":4,"held_up_to":1799168596096080}');
INSERT INTO ha.entry VALUES ('platform\377registry\377services\377', '4e0805d2bddc38ab-2.1', 1799168596096083, 1799168596096083, 5622750537458661547, '{"node":"box-1","initial":1,"entries":[["certificates/b",2500]]}\012bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb');
INSERT INTO ha.entry VALUES ('platform\377registry\377services\377', '4e0805d2bddc38ab-2.0', 1799168596096082, 1799168596096084, 5622750537458661547, '{"node":"box-1","initial":1,"entries":[["certificates/a",2500],["models/small",13]]}\012aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa10.0.0.1:8000');
INSERT INTO ha.entry VALUES ('platform\377registry\377services\377', '6f11183545c3aafd-2.0', 1799168596096085, 1799168596096086, 8003204629896866557, '{"node":"box-2","initial":1,"entries":[["models/small",13],["models/\303\244 \\"1\\"",5]]}\01210.0.0.2:8000\000\377\01217');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377members\377', '4e0805d2bddc38ab-3', 1799168596096087, 1799168596096087, 5622750537458661547, '{"node":"box-1","weight":1,"ready":true}');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377ids\377box-1\377', 'member', 1799168596096087, 1799168596096087, 5622750537458661547, '{"member":"4e0805d2bddc38ab-3","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377candidates\377', '4e0805d2bddc38ab-4', 1799168596096089, 1799168596096089, 5622750537458661547, '{"node":"box-1","priority":0,"preempt":true,"since":1799168596182,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377record\377', 'leader', 1799168596096089, 1799168596096089, 5622750537458661547, '{"node":"box-1","since":1799168596182,"after":"first"}');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377record\377', 'tenure', 1799168596096089, 1799168596096089, NULL, '{"node":"box-1","released":false,"since":1799168596182}');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377plan\377', 'plan', 1799168596096090, 1799168596096362, NULL, '{"seq":1799168596096361,"count":136,"grown":0,"moves":0}');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377acks\377', '4e0805d2bddc38ab-3', 1799168596096088, 1799168596096361, 5622750537458661547, '\001\347\352\276\250\331\212\231\003\000\210\001\000\000\000\002\207\001\000\000\000\000\000\001\000');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377assigned\377', '4e0805d2bddc38ab-3', 1799168596096090, 1799168596096362, NULL, '\001\351\352\276\250\331\212\231\003\000\220N\000({"node":"box-1","weight":1,"ready":true}\201\001\000\001\002\000\007\353\350\276\250\331\212\231\003\000\001\010\355\350\276\250\331\212\231\003\000\001\011\357\350\276\250\331\212\231\003\000\001\012\361\350\276\250\331\212\231\003\000\001\013\363\350\276\250\331\212\231\003\000\001\014\365\350\276\250\331\212\231\003\000\001\015\367\350\276\250\331\212\231\003\000\001\016\371\350\276\250\331\212\231\003\000\001\017\373\350\276\250\331\212\231\003\000\001\020\375\350\276\250\331\212\231\003\000\001\021\377\350\276\250\331\212\231\003\000\001\022\201\351\276\250\331\212\231\003\000\001\023\203\351\276\250\331\212\231\003\000\001\024\205\351\276\250\331\212\231\003\000\001\025\207\351\276\250\331\212\231\003\000\001\026\211\351\276\250\331\212\231\003\000\001\027\213\351\276\250\331\212\231\003\000\001\030\215\351\276\250\331\212\231\003\000\001\031\217\351\276\250\331\212\231\003\000\001\032\221\351\276\250\331\212\231\003\000\001\033\223\351\276\250\331\212\231\003\000\001\034\225\351\276\250\331\212\231\003\000\001\035\227\351\276\250\331\212\231\003\000\001\036\231\351\276\250\331\212\231\003\000\001\037\233\351\276\250\331\212\231\003\000\001 \235\351\276\250\331\212\231\003\000\001!\237\351\276\250\331\212\231\003\000\001"\241\351\276\250\331\212\231\003\000\001#\243\351\276\250\331\212\231\003\000\001$\245\351\276\250\331\212\231\003\000\001%\247\351\276\250\331\212\231\003\000\001&\251\351\276\250\331\212\231\003\000\001''\253\351\276\250\331\212\231\003\000\001(\255\351\276\250\331\212\231\003\000\001)\257\351\276\250\331\212\231\003\000\001*\261\351\276\250\331\212\231\003\000\001+\263\351\276\250\331\212\231\003\000\001,\265\351\276\250\331\212\231\003\000\001-\267\351\276\250\331\212\231\003\000\001.\271\351\276\250\331\212\231\003\000\001/\273\351\276\250\331\212\231\003\000\0010\275\351\276\250\331\212\231\003\000\0011\277\351\276\250\331\212\231\003\000\0012\301\351\276\250\331\212\231\003\000\0013\303\351\276\250\331\212\231\003\000\0014\305\351\276\250\331\212\231\003\000\0015\307\351\276\250\331\212\231\003\000\0016\311\351\276\250\331\212\231\003\000\0017\313\351\276\250\331\212\231\003\000\0018\315\351\276\250\331\212\231\003\000\0019\317\351\276\250\331\212\231\003\000\001:\321\351\276\250\331\212\231\003\000\001;\323\351\276\250\331\212\231\003\000\001<\325\351\276\250\331\212\231\003\000\001=\327\351\276\250\331\212\231\003\000\001>\331\351\276\250\331\212\231\003\000\001?\333\351\276\250\331\212\231\003\000\001@\335\351\276\250\331\212\231\003\000\001A\337\351\276\250\331\212\231\003\000\001B\341\351\276\250\331\212\231\003\000\001C\343\351\276\250\331\212\231\003\000\001D\345\351\276\250\331\212\231\003\000\001E\347\351\276\250\331\212\231\003\000\001F\351\351\276\250\331\212\231\003\000\001G\353\351\276\250\331\212\231\003\000\001H\355\351\276\250\331\212\231\003\000\001I\357\351\276\250\331\212\231\003\000\001J\361\351\276\250\331\212\231\003\000\001K\363\351\276\250\331\212\231\003\000\001L\365\351\276\250\331\212\231\003\000\001M\367\351\276\250\331\212\231\003\000\001N\371\351\276\250\331\212\231\003\000\001O\373\351\276\250\331\212\231\003\000\001P\375\351\276\250\331\212\231\003\000\001Q\377\351\276\250\331\212\231\003\000\001R\201\352\276\250\331\212\231\003\000\001S\203\352\276\250\331\212\231\003\000\001T\205\352\276\250\331\212\231\003\000\001U\207\352\276\250\331\212\231\003\000\001V\211\352\276\250\331\212\231\003\000\001W\213\352\276\250\331\212\231\003\000\001X\215\352\276\250\331\212\231\003\000\001Y\217\352\276\250\331\212\231\003\000\001Z\221\352\276\250\331\212\231\003\000\001[\223\352\276\250\331\212\231\003\000\001\\\225\352\276\250\331\212\231\003\000\001]\227\352\276\250\331\212\231\003\000\001^\231\352\276\250\331\212\231\003\000\001_\233\352\276\250\331\212\231\003\000\001`\235\352\276\250\331\212\231\003\000\001a\237\352\276\250\331\212\231\003\000\001b\241\352\276\250\331\212\231\003\000\001c\243\352\276\250\331\212\231\003\000\001d\245\352\276\250\331\212\231\003\000\001e\247\352\276\250\331\212\231\003\000\001f\251\352\276\250\331\212\231\003\000\001g\253\352\276\250\331\212\231\003\000\001h\255\352\276\250\331\212\231\003\000\001i\257\352\276\250\331\212\231\003\000\001j\261\352\276\250\331\212\231\003\000\001k\263\352\276\250\331\212\231\003\000\001l\265\352\276\250\331\212\231\003\000\001m\267\352\276\250\331\212\231\003\000\001n\271\352\276\250\331\212\231\003\000\001o\273\352\276\250\331\212\231\003\000\001p\275\352\276\250\331\212\231\003\000\001q\277\352\276\250\331\212\231\003\000\001r\301\352\276\250\331\212\231\003\000\001s\303\352\276\250\331\212\231\003\000\001t\305\352\276\250\331\212\231\003\000\001u\307\352\276\250\331\212\231\003\000\001v\311\352\276\250\331\212\231\003\000\001w\313\352\276\250\331\212\231\003\000\001x\315\352\276\250\331\212\231\003\000\001y\317\352\276\250\331\212\231\003\000\001z\321\352\276\250\331\212\231\003\000\001{\323\352\276\250\331\212\231\003\000\001|\325\352\276\250\331\212\231\003\000\001}\327\352\276\250\331\212\231\003\000\001~\331\352\276\250\331\212\231\003\000\001\177\333\352\276\250\331\212\231\003\000\002\200\001\335\352\276\250\331\212\231\003\000\002\201\001\337\352\276\250\331\212\231\003\000\002\202\001\341\352\276\250\331\212\231\003\000\002\203\001\343\352\276\250\331\212\231\003\000\002\204\001\345\352\276\250\331\212\231\003\000\002\205\001\347\352\276\250\331\212\231\003\000\002\206\001\351\352\276\250\331\212\231\003\000\002\207\001\000\000\000');
INSERT INTO ha.entry VALUES ('platform\377election\377database\377record\377', 'half-tenure', 1799168596096372, 1799168596096383, NULL, '{"node":"box-1","released":false,"since":1799168596719}');
INSERT INTO ha.entry VALUES ('partner\377election\377database\377record\377', 'half-tenure', 1799168596096373, 1799168596096384, NULL, '{"node":"box-1","released":false,"since":1799168596721}');
INSERT INTO ha.entry VALUES ('partner\377election\377database\377record\377', 'history', 1799168596096374, 1799168596096385, NULL, '{"node":"box-1","token":null,"since":1799168596723,"ended":null,"end":"ongoing","reason":null,"moved_token":1799168596096384}\012{"node":"box-1","token":null,"since":1799168596653,"ended":1799168596657,"end":"resigned","reason":"maintenance","moved_token":1799168596096373}\012');
INSERT INTO ha.entry VALUES ('platform\377partition\377shards\377tokens\377', '0', 1799168596096348, 1799168596096362, NULL, '\000\333\350\276\250\331\212\231\003\001\335\350\276\250\331\212\231\003\002\337\350\276\250\331\212\231\003\003\341\350\276\250\331\212\231\003\004\343\350\276\250\331\212\231\003\005\345\350\276\250\331\212\231\003\006\347\350\276\250\331\212\231\003\007\351\350\276\250\331\212\231\003');
INSERT INTO ha.entry VALUES ('partner\377_ha\377nodes\377box-1\377', 'identity', 1799168596096364, 1799168596096364, 8604882179953445158, '{"ttl_ms":60000,"process":{"boot":"00000000-0000-0000-0000-000000000000","pid_namespace":"pid:[1]","time_namespace":"time:[1]","pid":19501,"started":57021},"since":1799168596613,"reports":true}');
INSERT INTO ha.entry VALUES ('partner\377_ha\377', 'format', 1799168596096365, 1799168596096365, NULL, '{"format":1,"token_base":0}');
INSERT INTO ha.entry VALUES ('platform\377election\377database\377record\377', 'leader', 1799168596096367, 1799168596096368, NULL, '{"node":"(an election on two stores; upgrade this program)","pair":{"id":"8fbfbf10da13d5c4","partner":"cc9ba7751302a476"}}');
INSERT INTO ha.entry VALUES ('partner\377election\377database\377record\377', 'leader', 1799168596096366, 1799168596096369, NULL, '{"node":"(an election on two stores; upgrade this program)","pair":{"id":"cc9ba7751302a476","partner":"8fbfbf10da13d5c4"}}');
INSERT INTO ha.entry VALUES ('partner\377election\377database\377record\377', 'tenure', 1799168596096374, 1799168596096388, NULL, '{"node":"box-1","released":false,"since":1799168596723,"paired":{"token":1799168596096384,"fence":"1799168596096384-626d98408daf559e-2","after":{"released":{"node":"box-1"}},"address":"10.0.0.1:5432","half":1799168596096384,"has_both":true}}');
INSERT INTO ha.entry VALUES ('partner\377election\377database\377half-candidates\377', '776aaec08636c926-2', 1799168596096381, 1799168596096381, 8604882179953445158, '{"node":"box-1","priority":0,"preempt":true,"since":1799168596716,"job_commands":true}');
INSERT INTO ha.entry VALUES ('partner\377election\377database\377record\377', 'half', 1799168596096384, 1799168596096384, 8604882179953445158, '{"node":"box-1","address":"10.0.0.1:5432","since":1799168596721,"after":{"released":{"node":"box-1"}}}');
INSERT INTO ha.entry VALUES ('partner\377election\377database\377fence\377', '1799168596096384-626d98408daf559e-2', 1799168596096385, 1799168596096385, NULL, '');
INSERT INTO ha.entry VALUES ('platform\377election\377database\377half-candidates\377', '4e0805d2bddc38ab-6', 1799168596096382, 1799168596096382, 5622750537458661547, '{"node":"box-1","priority":0,"preempt":true,"since":1799168596715,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377election\377database\377record\377', 'half', 1799168596096383, 1799168596096383, 5622750537458661547, '{"node":"box-1","address":"10.0.0.1:5432","since":1799168596719,"after":{"released":{"node":"box-1"}}}');
INSERT INTO ha.entry VALUES ('platform\377election\377database\377fence\377', '1799168596096384-626d98408daf559e-2', 1799168596096386, 1799168596096386, NULL, '');
INSERT INTO ha.entry VALUES ('platform\377election\377database\377record\377', 'history', 1799168596096375, 1799168596096386, NULL, '{"node":"box-1","token":null,"since":1799168596723,"ended":null,"end":"ongoing","reason":null,"moved_token":1799168596096384}\012{"node":"box-1","token":null,"since":1799168596653,"ended":1799168596657,"end":"resigned","reason":"maintenance","moved_token":1799168596096373}\012');
INSERT INTO ha.entry VALUES ('platform\377election\377database\377record\377', 'tenure', 1799168596096375, 1799168596096387, NULL, '{"node":"box-1","released":false,"since":1799168596723,"paired":{"token":1799168596096384,"fence":"1799168596096384-626d98408daf559e-2","after":{"released":{"node":"box-1"}},"address":"10.0.0.1:5432","half":1799168596096383,"has_both":true}}');
INSERT INTO ha.namespace VALUES ('', 1799168596096071, '1970-01-01 00:00:00+00', '00:00:00', '-infinity');
INSERT INTO ha.namespace VALUES ('platform\377', 1799168596096072, '1970-01-01 00:00:00+00', '00:01:00', '2027-01-05 17:03:46.10644+00');
INSERT INTO ha.namespace VALUES ('partner\377', 1799168596096363, '1970-01-01 00:00:00+00', '00:01:00', '2027-01-05 17:03:46.612035+00');
INSERT INTO ha.receipt VALUES (5622750537458661547, 1, 1799168596096073);
INSERT INTO ha.receipt VALUES (5622750537458661547, 2, 1799168596096074);
INSERT INTO ha.receipt VALUES (8003204629896866557, 1, 1799168596096075);
INSERT INTO ha.receipt VALUES (5622750537458661547, 3, 1799168596096076);
INSERT INTO ha.receipt VALUES (5622750537458661547, 4, 1799168596096077);
INSERT INTO ha.receipt VALUES (5622750537458661547, 5, 1799168596096078);
INSERT INTO ha.receipt VALUES (5622750537458661547, 6, 1799168596096079);
INSERT INTO ha.receipt VALUES (8003204629896866557, 2, 1799168596096080);
INSERT INTO ha.receipt VALUES (5622750537458661547, 7, 1799168596096081);
INSERT INTO ha.receipt VALUES (5622750537458661547, 8, 1799168596096082);
INSERT INTO ha.receipt VALUES (5622750537458661547, 9, 1799168596096083);
INSERT INTO ha.receipt VALUES (5622750537458661547, 10, 1799168596096084);
INSERT INTO ha.receipt VALUES (8003204629896866557, 3, 1799168596096085);
INSERT INTO ha.receipt VALUES (8003204629896866557, 4, 1799168596096086);
INSERT INTO ha.receipt VALUES (5622750537458661547, 11, 1799168596096087);
INSERT INTO ha.receipt VALUES (5622750537458661547, 12, 1799168596096088);
INSERT INTO ha.receipt VALUES (5622750537458661547, 13, 1799168596096089);
INSERT INTO ha.receipt VALUES (5622750537458661547, 14, 1799168596096090);
INSERT INTO ha.receipt VALUES (5622750537458661547, 15, 1799168596096091);
INSERT INTO ha.receipt VALUES (5622750537458661547, 16, 1799168596096092);
INSERT INTO ha.receipt VALUES (5622750537458661547, 17, 1799168596096093);
INSERT INTO ha.receipt VALUES (5622750537458661547, 18, 1799168596096094);
INSERT INTO ha.receipt VALUES (5622750537458661547, 19, 1799168596096095);
INSERT INTO ha.receipt VALUES (5622750537458661547, 20, 1799168596096096);
INSERT INTO ha.receipt VALUES (5622750537458661547, 21, 1799168596096097);
INSERT INTO ha.receipt VALUES (5622750537458661547, 22, 1799168596096098);
INSERT INTO ha.receipt VALUES (5622750537458661547, 23, 1799168596096099);
INSERT INTO ha.receipt VALUES (5622750537458661547, 24, 1799168596096100);
INSERT INTO ha.receipt VALUES (5622750537458661547, 25, 1799168596096101);
INSERT INTO ha.receipt VALUES (5622750537458661547, 26, 1799168596096102);
INSERT INTO ha.receipt VALUES (5622750537458661547, 27, 1799168596096103);
INSERT INTO ha.receipt VALUES (5622750537458661547, 28, 1799168596096104);
INSERT INTO ha.receipt VALUES (5622750537458661547, 29, 1799168596096105);
INSERT INTO ha.receipt VALUES (5622750537458661547, 30, 1799168596096106);
INSERT INTO ha.receipt VALUES (5622750537458661547, 31, 1799168596096107);
INSERT INTO ha.receipt VALUES (5622750537458661547, 32, 1799168596096108);
INSERT INTO ha.receipt VALUES (5622750537458661547, 33, 1799168596096109);
INSERT INTO ha.receipt VALUES (5622750537458661547, 34, 1799168596096110);
INSERT INTO ha.receipt VALUES (5622750537458661547, 35, 1799168596096111);
INSERT INTO ha.receipt VALUES (5622750537458661547, 36, 1799168596096112);
INSERT INTO ha.receipt VALUES (5622750537458661547, 37, 1799168596096113);
INSERT INTO ha.receipt VALUES (5622750537458661547, 38, 1799168596096114);
INSERT INTO ha.receipt VALUES (5622750537458661547, 39, 1799168596096115);
INSERT INTO ha.receipt VALUES (5622750537458661547, 40, 1799168596096116);
INSERT INTO ha.receipt VALUES (5622750537458661547, 41, 1799168596096117);
INSERT INTO ha.receipt VALUES (5622750537458661547, 42, 1799168596096118);
INSERT INTO ha.receipt VALUES (5622750537458661547, 43, 1799168596096119);
INSERT INTO ha.receipt VALUES (5622750537458661547, 44, 1799168596096120);
INSERT INTO ha.receipt VALUES (5622750537458661547, 45, 1799168596096121);
INSERT INTO ha.receipt VALUES (5622750537458661547, 46, 1799168596096122);
INSERT INTO ha.receipt VALUES (5622750537458661547, 47, 1799168596096123);
INSERT INTO ha.receipt VALUES (5622750537458661547, 48, 1799168596096124);
INSERT INTO ha.receipt VALUES (5622750537458661547, 49, 1799168596096125);
INSERT INTO ha.receipt VALUES (5622750537458661547, 50, 1799168596096126);
INSERT INTO ha.receipt VALUES (5622750537458661547, 51, 1799168596096127);
INSERT INTO ha.receipt VALUES (5622750537458661547, 52, 1799168596096128);
INSERT INTO ha.receipt VALUES (5622750537458661547, 53, 1799168596096129);
INSERT INTO ha.receipt VALUES (5622750537458661547, 54, 1799168596096130);
INSERT INTO ha.receipt VALUES (5622750537458661547, 55, 1799168596096131);
INSERT INTO ha.receipt VALUES (5622750537458661547, 56, 1799168596096132);
INSERT INTO ha.receipt VALUES (5622750537458661547, 57, 1799168596096133);
INSERT INTO ha.receipt VALUES (5622750537458661547, 58, 1799168596096134);
INSERT INTO ha.receipt VALUES (5622750537458661547, 59, 1799168596096135);
INSERT INTO ha.receipt VALUES (5622750537458661547, 60, 1799168596096136);
INSERT INTO ha.receipt VALUES (5622750537458661547, 61, 1799168596096137);
INSERT INTO ha.receipt VALUES (5622750537458661547, 62, 1799168596096138);
INSERT INTO ha.receipt VALUES (5622750537458661547, 63, 1799168596096139);
INSERT INTO ha.receipt VALUES (5622750537458661547, 64, 1799168596096140);
INSERT INTO ha.receipt VALUES (5622750537458661547, 65, 1799168596096141);
INSERT INTO ha.receipt VALUES (5622750537458661547, 66, 1799168596096142);
INSERT INTO ha.receipt VALUES (5622750537458661547, 67, 1799168596096143);
INSERT INTO ha.receipt VALUES (5622750537458661547, 68, 1799168596096144);
INSERT INTO ha.receipt VALUES (5622750537458661547, 69, 1799168596096145);
INSERT INTO ha.receipt VALUES (5622750537458661547, 70, 1799168596096146);
INSERT INTO ha.receipt VALUES (5622750537458661547, 71, 1799168596096147);
INSERT INTO ha.receipt VALUES (5622750537458661547, 72, 1799168596096148);
INSERT INTO ha.receipt VALUES (5622750537458661547, 73, 1799168596096149);
INSERT INTO ha.receipt VALUES (5622750537458661547, 74, 1799168596096150);
INSERT INTO ha.receipt VALUES (5622750537458661547, 75, 1799168596096151);
INSERT INTO ha.receipt VALUES (5622750537458661547, 76, 1799168596096152);
INSERT INTO ha.receipt VALUES (5622750537458661547, 77, 1799168596096153);
INSERT INTO ha.receipt VALUES (5622750537458661547, 78, 1799168596096154);
INSERT INTO ha.receipt VALUES (5622750537458661547, 79, 1799168596096155);
INSERT INTO ha.receipt VALUES (5622750537458661547, 80, 1799168596096156);
INSERT INTO ha.receipt VALUES (5622750537458661547, 81, 1799168596096157);
INSERT INTO ha.receipt VALUES (5622750537458661547, 82, 1799168596096158);
INSERT INTO ha.receipt VALUES (5622750537458661547, 83, 1799168596096159);
INSERT INTO ha.receipt VALUES (5622750537458661547, 84, 1799168596096160);
INSERT INTO ha.receipt VALUES (5622750537458661547, 85, 1799168596096161);
INSERT INTO ha.receipt VALUES (5622750537458661547, 86, 1799168596096162);
INSERT INTO ha.receipt VALUES (5622750537458661547, 87, 1799168596096163);
INSERT INTO ha.receipt VALUES (5622750537458661547, 88, 1799168596096164);
INSERT INTO ha.receipt VALUES (5622750537458661547, 89, 1799168596096165);
INSERT INTO ha.receipt VALUES (5622750537458661547, 90, 1799168596096166);
INSERT INTO ha.receipt VALUES (5622750537458661547, 91, 1799168596096167);
INSERT INTO ha.receipt VALUES (5622750537458661547, 92, 1799168596096168);
INSERT INTO ha.receipt VALUES (5622750537458661547, 93, 1799168596096169);
INSERT INTO ha.receipt VALUES (5622750537458661547, 94, 1799168596096170);
INSERT INTO ha.receipt VALUES (5622750537458661547, 95, 1799168596096171);
INSERT INTO ha.receipt VALUES (5622750537458661547, 96, 1799168596096172);
INSERT INTO ha.receipt VALUES (5622750537458661547, 97, 1799168596096173);
INSERT INTO ha.receipt VALUES (5622750537458661547, 98, 1799168596096174);
INSERT INTO ha.receipt VALUES (5622750537458661547, 99, 1799168596096175);
INSERT INTO ha.receipt VALUES (5622750537458661547, 100, 1799168596096176);
INSERT INTO ha.receipt VALUES (5622750537458661547, 101, 1799168596096177);
INSERT INTO ha.receipt VALUES (5622750537458661547, 102, 1799168596096178);
INSERT INTO ha.receipt VALUES (5622750537458661547, 103, 1799168596096179);
INSERT INTO ha.receipt VALUES (5622750537458661547, 104, 1799168596096180);
INSERT INTO ha.receipt VALUES (5622750537458661547, 105, 1799168596096181);
INSERT INTO ha.receipt VALUES (5622750537458661547, 106, 1799168596096182);
INSERT INTO ha.receipt VALUES (5622750537458661547, 107, 1799168596096183);
INSERT INTO ha.receipt VALUES (5622750537458661547, 108, 1799168596096184);
INSERT INTO ha.receipt VALUES (5622750537458661547, 109, 1799168596096185);
INSERT INTO ha.receipt VALUES (5622750537458661547, 110, 1799168596096186);
INSERT INTO ha.receipt VALUES (5622750537458661547, 111, 1799168596096187);
INSERT INTO ha.receipt VALUES (5622750537458661547, 112, 1799168596096188);
INSERT INTO ha.receipt VALUES (5622750537458661547, 113, 1799168596096189);
INSERT INTO ha.receipt VALUES (5622750537458661547, 114, 1799168596096190);
INSERT INTO ha.receipt VALUES (5622750537458661547, 115, 1799168596096191);
INSERT INTO ha.receipt VALUES (5622750537458661547, 116, 1799168596096192);
INSERT INTO ha.receipt VALUES (5622750537458661547, 117, 1799168596096193);
INSERT INTO ha.receipt VALUES (5622750537458661547, 118, 1799168596096194);
INSERT INTO ha.receipt VALUES (5622750537458661547, 119, 1799168596096195);
INSERT INTO ha.receipt VALUES (5622750537458661547, 120, 1799168596096196);
INSERT INTO ha.receipt VALUES (5622750537458661547, 121, 1799168596096197);
INSERT INTO ha.receipt VALUES (5622750537458661547, 122, 1799168596096198);
INSERT INTO ha.receipt VALUES (5622750537458661547, 123, 1799168596096199);
INSERT INTO ha.receipt VALUES (5622750537458661547, 124, 1799168596096200);
INSERT INTO ha.receipt VALUES (5622750537458661547, 125, 1799168596096201);
INSERT INTO ha.receipt VALUES (5622750537458661547, 126, 1799168596096202);
INSERT INTO ha.receipt VALUES (5622750537458661547, 127, 1799168596096203);
INSERT INTO ha.receipt VALUES (5622750537458661547, 128, 1799168596096204);
INSERT INTO ha.receipt VALUES (5622750537458661547, 129, 1799168596096205);
INSERT INTO ha.receipt VALUES (5622750537458661547, 130, 1799168596096206);
INSERT INTO ha.receipt VALUES (5622750537458661547, 131, 1799168596096207);
INSERT INTO ha.receipt VALUES (5622750537458661547, 132, 1799168596096208);
INSERT INTO ha.receipt VALUES (5622750537458661547, 133, 1799168596096209);
INSERT INTO ha.receipt VALUES (5622750537458661547, 134, 1799168596096210);
INSERT INTO ha.receipt VALUES (5622750537458661547, 135, 1799168596096211);
INSERT INTO ha.receipt VALUES (5622750537458661547, 136, 1799168596096212);
INSERT INTO ha.receipt VALUES (5622750537458661547, 137, 1799168596096213);
INSERT INTO ha.receipt VALUES (5622750537458661547, 138, 1799168596096214);
INSERT INTO ha.receipt VALUES (5622750537458661547, 139, 1799168596096215);
INSERT INTO ha.receipt VALUES (5622750537458661547, 140, 1799168596096216);
INSERT INTO ha.receipt VALUES (5622750537458661547, 141, 1799168596096217);
INSERT INTO ha.receipt VALUES (5622750537458661547, 142, 1799168596096218);
INSERT INTO ha.receipt VALUES (5622750537458661547, 143, 1799168596096219);
INSERT INTO ha.receipt VALUES (5622750537458661547, 144, 1799168596096220);
INSERT INTO ha.receipt VALUES (5622750537458661547, 145, 1799168596096221);
INSERT INTO ha.receipt VALUES (5622750537458661547, 146, 1799168596096222);
INSERT INTO ha.receipt VALUES (5622750537458661547, 147, 1799168596096223);
INSERT INTO ha.receipt VALUES (5622750537458661547, 148, 1799168596096224);
INSERT INTO ha.receipt VALUES (5622750537458661547, 149, 1799168596096225);
INSERT INTO ha.receipt VALUES (5622750537458661547, 150, 1799168596096226);
INSERT INTO ha.receipt VALUES (5622750537458661547, 151, 1799168596096227);
INSERT INTO ha.receipt VALUES (5622750537458661547, 152, 1799168596096228);
INSERT INTO ha.receipt VALUES (5622750537458661547, 153, 1799168596096229);
INSERT INTO ha.receipt VALUES (5622750537458661547, 154, 1799168596096230);
INSERT INTO ha.receipt VALUES (5622750537458661547, 155, 1799168596096231);
INSERT INTO ha.receipt VALUES (5622750537458661547, 156, 1799168596096232);
INSERT INTO ha.receipt VALUES (5622750537458661547, 157, 1799168596096233);
INSERT INTO ha.receipt VALUES (5622750537458661547, 158, 1799168596096234);
INSERT INTO ha.receipt VALUES (5622750537458661547, 159, 1799168596096235);
INSERT INTO ha.receipt VALUES (5622750537458661547, 160, 1799168596096236);
INSERT INTO ha.receipt VALUES (5622750537458661547, 161, 1799168596096237);
INSERT INTO ha.receipt VALUES (5622750537458661547, 162, 1799168596096238);
INSERT INTO ha.receipt VALUES (5622750537458661547, 163, 1799168596096239);
INSERT INTO ha.receipt VALUES (5622750537458661547, 164, 1799168596096240);
INSERT INTO ha.receipt VALUES (5622750537458661547, 165, 1799168596096241);
INSERT INTO ha.receipt VALUES (5622750537458661547, 166, 1799168596096242);
INSERT INTO ha.receipt VALUES (5622750537458661547, 167, 1799168596096243);
INSERT INTO ha.receipt VALUES (5622750537458661547, 168, 1799168596096244);
INSERT INTO ha.receipt VALUES (5622750537458661547, 169, 1799168596096245);
INSERT INTO ha.receipt VALUES (5622750537458661547, 170, 1799168596096246);
INSERT INTO ha.receipt VALUES (5622750537458661547, 171, 1799168596096247);
INSERT INTO ha.receipt VALUES (5622750537458661547, 172, 1799168596096248);
INSERT INTO ha.receipt VALUES (5622750537458661547, 173, 1799168596096249);
INSERT INTO ha.receipt VALUES (5622750537458661547, 174, 1799168596096250);
INSERT INTO ha.receipt VALUES (5622750537458661547, 175, 1799168596096251);
INSERT INTO ha.receipt VALUES (5622750537458661547, 176, 1799168596096252);
INSERT INTO ha.receipt VALUES (5622750537458661547, 177, 1799168596096253);
INSERT INTO ha.receipt VALUES (5622750537458661547, 178, 1799168596096254);
INSERT INTO ha.receipt VALUES (5622750537458661547, 179, 1799168596096255);
INSERT INTO ha.receipt VALUES (5622750537458661547, 180, 1799168596096256);
INSERT INTO ha.receipt VALUES (5622750537458661547, 181, 1799168596096257);
INSERT INTO ha.receipt VALUES (5622750537458661547, 182, 1799168596096258);
INSERT INTO ha.receipt VALUES (5622750537458661547, 183, 1799168596096259);
INSERT INTO ha.receipt VALUES (5622750537458661547, 184, 1799168596096260);
INSERT INTO ha.receipt VALUES (5622750537458661547, 185, 1799168596096261);
INSERT INTO ha.receipt VALUES (5622750537458661547, 186, 1799168596096262);
INSERT INTO ha.receipt VALUES (5622750537458661547, 187, 1799168596096263);
INSERT INTO ha.receipt VALUES (5622750537458661547, 188, 1799168596096264);
INSERT INTO ha.receipt VALUES (5622750537458661547, 189, 1799168596096265);
INSERT INTO ha.receipt VALUES (5622750537458661547, 190, 1799168596096266);
INSERT INTO ha.receipt VALUES (5622750537458661547, 191, 1799168596096267);
INSERT INTO ha.receipt VALUES (5622750537458661547, 192, 1799168596096268);
INSERT INTO ha.receipt VALUES (5622750537458661547, 193, 1799168596096269);
INSERT INTO ha.receipt VALUES (5622750537458661547, 194, 1799168596096270);
INSERT INTO ha.receipt VALUES (5622750537458661547, 195, 1799168596096271);
INSERT INTO ha.receipt VALUES (5622750537458661547, 196, 1799168596096272);
INSERT INTO ha.receipt VALUES (5622750537458661547, 197, 1799168596096273);
INSERT INTO ha.receipt VALUES (5622750537458661547, 198, 1799168596096274);
INSERT INTO ha.receipt VALUES (5622750537458661547, 199, 1799168596096275);
INSERT INTO ha.receipt VALUES (5622750537458661547, 200, 1799168596096276);
INSERT INTO ha.receipt VALUES (5622750537458661547, 201, 1799168596096277);
INSERT INTO ha.receipt VALUES (5622750537458661547, 202, 1799168596096278);
INSERT INTO ha.receipt VALUES (5622750537458661547, 203, 1799168596096279);
INSERT INTO ha.receipt VALUES (5622750537458661547, 204, 1799168596096280);
INSERT INTO ha.receipt VALUES (5622750537458661547, 205, 1799168596096281);
INSERT INTO ha.receipt VALUES (5622750537458661547, 206, 1799168596096282);
INSERT INTO ha.receipt VALUES (5622750537458661547, 207, 1799168596096283);
INSERT INTO ha.receipt VALUES (5622750537458661547, 208, 1799168596096284);
INSERT INTO ha.receipt VALUES (5622750537458661547, 209, 1799168596096285);
INSERT INTO ha.receipt VALUES (5622750537458661547, 210, 1799168596096286);
INSERT INTO ha.receipt VALUES (5622750537458661547, 211, 1799168596096287);
INSERT INTO ha.receipt VALUES (5622750537458661547, 212, 1799168596096288);
INSERT INTO ha.receipt VALUES (5622750537458661547, 213, 1799168596096289);
INSERT INTO ha.receipt VALUES (5622750537458661547, 214, 1799168596096290);
INSERT INTO ha.receipt VALUES (5622750537458661547, 215, 1799168596096291);
INSERT INTO ha.receipt VALUES (5622750537458661547, 216, 1799168596096292);
INSERT INTO ha.receipt VALUES (5622750537458661547, 217, 1799168596096293);
INSERT INTO ha.receipt VALUES (5622750537458661547, 218, 1799168596096294);
INSERT INTO ha.receipt VALUES (5622750537458661547, 219, 1799168596096295);
INSERT INTO ha.receipt VALUES (5622750537458661547, 220, 1799168596096296);
INSERT INTO ha.receipt VALUES (5622750537458661547, 221, 1799168596096297);
INSERT INTO ha.receipt VALUES (5622750537458661547, 222, 1799168596096298);
INSERT INTO ha.receipt VALUES (5622750537458661547, 223, 1799168596096299);
INSERT INTO ha.receipt VALUES (5622750537458661547, 224, 1799168596096300);
INSERT INTO ha.receipt VALUES (5622750537458661547, 225, 1799168596096301);
INSERT INTO ha.receipt VALUES (5622750537458661547, 226, 1799168596096302);
INSERT INTO ha.receipt VALUES (5622750537458661547, 227, 1799168596096303);
INSERT INTO ha.receipt VALUES (5622750537458661547, 228, 1799168596096304);
INSERT INTO ha.receipt VALUES (5622750537458661547, 229, 1799168596096305);
INSERT INTO ha.receipt VALUES (5622750537458661547, 230, 1799168596096306);
INSERT INTO ha.receipt VALUES (5622750537458661547, 231, 1799168596096307);
INSERT INTO ha.receipt VALUES (5622750537458661547, 232, 1799168596096308);
INSERT INTO ha.receipt VALUES (5622750537458661547, 233, 1799168596096309);
INSERT INTO ha.receipt VALUES (5622750537458661547, 234, 1799168596096310);
INSERT INTO ha.receipt VALUES (5622750537458661547, 235, 1799168596096311);
INSERT INTO ha.receipt VALUES (5622750537458661547, 236, 1799168596096312);
INSERT INTO ha.receipt VALUES (5622750537458661547, 237, 1799168596096313);
INSERT INTO ha.receipt VALUES (5622750537458661547, 238, 1799168596096314);
INSERT INTO ha.receipt VALUES (5622750537458661547, 239, 1799168596096315);
INSERT INTO ha.receipt VALUES (5622750537458661547, 240, 1799168596096316);
INSERT INTO ha.receipt VALUES (5622750537458661547, 241, 1799168596096317);
INSERT INTO ha.receipt VALUES (5622750537458661547, 242, 1799168596096318);
INSERT INTO ha.receipt VALUES (5622750537458661547, 243, 1799168596096319);
INSERT INTO ha.receipt VALUES (5622750537458661547, 244, 1799168596096320);
INSERT INTO ha.receipt VALUES (5622750537458661547, 245, 1799168596096321);
INSERT INTO ha.receipt VALUES (5622750537458661547, 246, 1799168596096322);
INSERT INTO ha.receipt VALUES (5622750537458661547, 247, 1799168596096323);
INSERT INTO ha.receipt VALUES (5622750537458661547, 248, 1799168596096324);
INSERT INTO ha.receipt VALUES (5622750537458661547, 249, 1799168596096325);
INSERT INTO ha.receipt VALUES (5622750537458661547, 250, 1799168596096326);
INSERT INTO ha.receipt VALUES (5622750537458661547, 251, 1799168596096327);
INSERT INTO ha.receipt VALUES (5622750537458661547, 252, 1799168596096328);
INSERT INTO ha.receipt VALUES (5622750537458661547, 253, 1799168596096329);
INSERT INTO ha.receipt VALUES (5622750537458661547, 254, 1799168596096330);
INSERT INTO ha.receipt VALUES (5622750537458661547, 255, 1799168596096331);
INSERT INTO ha.receipt VALUES (5622750537458661547, 256, 1799168596096332);
INSERT INTO ha.receipt VALUES (5622750537458661547, 257, 1799168596096333);
INSERT INTO ha.receipt VALUES (5622750537458661547, 258, 1799168596096334);
INSERT INTO ha.receipt VALUES (5622750537458661547, 259, 1799168596096335);
INSERT INTO ha.receipt VALUES (5622750537458661547, 260, 1799168596096336);
INSERT INTO ha.receipt VALUES (5622750537458661547, 261, 1799168596096337);
INSERT INTO ha.receipt VALUES (5622750537458661547, 262, 1799168596096338);
INSERT INTO ha.receipt VALUES (5622750537458661547, 263, 1799168596096339);
INSERT INTO ha.receipt VALUES (5622750537458661547, 264, 1799168596096340);
INSERT INTO ha.receipt VALUES (5622750537458661547, 265, 1799168596096341);
INSERT INTO ha.receipt VALUES (5622750537458661547, 266, 1799168596096342);
INSERT INTO ha.receipt VALUES (5622750537458661547, 267, 1799168596096343);
INSERT INTO ha.receipt VALUES (5622750537458661547, 268, 1799168596096344);
INSERT INTO ha.receipt VALUES (5622750537458661547, 269, 1799168596096345);
INSERT INTO ha.receipt VALUES (5622750537458661547, 270, 1799168596096346);
INSERT INTO ha.receipt VALUES (5622750537458661547, 271, 1799168596096347);
INSERT INTO ha.receipt VALUES (5622750537458661547, 272, 1799168596096348);
INSERT INTO ha.receipt VALUES (5622750537458661547, 273, 1799168596096349);
INSERT INTO ha.receipt VALUES (5622750537458661547, 274, 1799168596096350);
INSERT INTO ha.receipt VALUES (5622750537458661547, 275, 1799168596096351);
INSERT INTO ha.receipt VALUES (5622750537458661547, 276, 1799168596096352);
INSERT INTO ha.receipt VALUES (5622750537458661547, 277, 1799168596096353);
INSERT INTO ha.receipt VALUES (5622750537458661547, 278, 1799168596096354);
INSERT INTO ha.receipt VALUES (5622750537458661547, 279, 1799168596096355);
INSERT INTO ha.receipt VALUES (5622750537458661547, 280, 1799168596096356);
INSERT INTO ha.receipt VALUES (5622750537458661547, 281, 1799168596096357);
INSERT INTO ha.receipt VALUES (5622750537458661547, 282, 1799168596096358);
INSERT INTO ha.receipt VALUES (5622750537458661547, 283, 1799168596096359);
INSERT INTO ha.receipt VALUES (5622750537458661547, 284, 1799168596096360);
INSERT INTO ha.receipt VALUES (5622750537458661547, 285, 1799168596096361);
INSERT INTO ha.receipt VALUES (5622750537458661547, 286, 1799168596096362);
INSERT INTO ha.receipt VALUES (8604882179953445158, 1, 1799168596096364);
INSERT INTO ha.receipt VALUES (8604882179953445158, 2, 1799168596096365);
INSERT INTO ha.receipt VALUES (8604882179953445158, 3, 1799168596096366);
INSERT INTO ha.receipt VALUES (5622750537458661547, 287, 1799168596096367);
INSERT INTO ha.receipt VALUES (5622750537458661547, 288, 1799168596096368);
INSERT INTO ha.receipt VALUES (8604882179953445158, 4, 1799168596096369);
INSERT INTO ha.receipt VALUES (5622750537458661547, 289, 1799168596096370);
INSERT INTO ha.receipt VALUES (8604882179953445158, 5, 1799168596096371);
INSERT INTO ha.receipt VALUES (5622750537458661547, 290, 1799168596096372);
INSERT INTO ha.receipt VALUES (8604882179953445158, 6, 1799168596096373);
INSERT INTO ha.receipt VALUES (8604882179953445158, 7, 1799168596096374);
INSERT INTO ha.receipt VALUES (5622750537458661547, 291, 1799168596096375);
INSERT INTO ha.receipt VALUES (5622750537458661547, 292, 1799168596096376);
INSERT INTO ha.receipt VALUES (5622750537458661547, 293, 1799168596096377);
INSERT INTO ha.receipt VALUES (5622750537458661547, 294, 1799168596096378);
INSERT INTO ha.receipt VALUES (8604882179953445158, 9, 1799168596096379);
INSERT INTO ha.receipt VALUES (8604882179953445158, 10, 1799168596096380);
INSERT INTO ha.receipt VALUES (8604882179953445158, 11, 1799168596096381);
INSERT INTO ha.receipt VALUES (5622750537458661547, 296, 1799168596096382);
INSERT INTO ha.receipt VALUES (5622750537458661547, 297, 1799168596096383);
INSERT INTO ha.receipt VALUES (8604882179953445158, 12, 1799168596096384);
INSERT INTO ha.receipt VALUES (8604882179953445158, 13, 1799168596096385);
INSERT INTO ha.receipt VALUES (5622750537458661547, 298, 1799168596096386);
INSERT INTO ha.receipt VALUES (5622750537458661547, 299, 1799168596096387);
INSERT INTO ha.receipt VALUES (8604882179953445158, 15, 1799168596096388);
INSERT INTO ha.session VALUES (5622750537458661547, 'platform\377', 'box-1', '00:01:00', '2027-01-05 17:04:16.106728+00', 0);
INSERT INTO ha.session VALUES (8003204629896866557, 'platform\377', 'box-2', '00:01:00', '2027-01-05 17:04:16.126983+00', 0);
INSERT INTO ha.session VALUES (8604882179953445158, 'partner\377', 'box-1', '00:01:00', '2027-01-05 17:04:16.612363+00', 0);
INSERT INTO ha.watch VALUES (2625870622292563297, 1, 'platform\377_ha\377wishes\377', '');
INSERT INTO ha.watch VALUES (3974350587236570465, 1, 'platform\377_ha\377wishes\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 2, 'platform\377registry\377services\377', '4e0805d2bddc38ab-2.0');
INSERT INTO ha.watch VALUES (2625870622292563297, 3, 'platform\377registry\377services\377', '4e0805d2bddc38ab-2.1');
INSERT INTO ha.watch VALUES (3974350587236570465, 2, 'platform\377registry\377services\377', '6f11183545c3aafd-2.0');
INSERT INTO ha.watch VALUES (2625870622292563297, 4, 'platform\377partition\377shards\377members\377', '4e0805d2bddc38ab-3');
INSERT INTO ha.watch VALUES (2625870622292563297, 5, 'platform\377partition\377shards\377assigned\377', '4e0805d2bddc38ab-3');
INSERT INTO ha.watch VALUES (2625870622292563297, 6, 'platform\377partition\377shards\377acks\377', '4e0805d2bddc38ab-3');
INSERT INTO ha.watch VALUES (2625870622292563297, 7, 'platform\377partition\377shards\377record\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 8, 'platform\377partition\377shards\377members\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 9, 'platform\377partition\377shards\377status\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 10, 'platform\377partition\377shards\377acks\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 11, 'platform\377partition\377shards\377assigned\377', '');
INSERT INTO ha.watch VALUES (4308770383820354096, 1, 'partner\377_ha\377wishes\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 17, 'platform\377election\377database\377record\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 18, 'platform\377election\377database\377half-candidates\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 19, 'platform\377election\377database\377fence\377', '');
INSERT INTO ha.watch VALUES (4308770383820354096, 7, 'partner\377election\377database\377record\377', '');
INSERT INTO ha.watch VALUES (4308770383820354096, 8, 'partner\377election\377database\377half-candidates\377', '');
INSERT INTO ha.watch VALUES (4308770383820354096, 9, 'partner\377election\377database\377fence\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 20, 'platform\377election\377database\377record\377', '');
INSERT INTO ha.watch VALUES (2625870622292563297, 21, 'platform\377election\377database\377half-candidates\377', '');
INSERT INTO ha.watch VALUES (4308770383820354096, 10, 'partner\377election\377database\377record\377', '');
INSERT INTO ha.watch VALUES (4308770383820354096, 11, 'partner\377election\377database\377half-candidates\377', '');
INSERT INTO ha.watcher VALUES (2625870622292563297, 'platform\377', 5622750537458661547, '2027-01-05 17:03:46.13718+00');
INSERT INTO ha.watcher VALUES (3974350587236570465, 'platform\377', 8003204629896866557, '2027-01-05 17:03:46.148926+00');
INSERT INTO ha.watcher VALUES (4308770383820354096, 'partner\377', 8604882179953445158, '2027-01-05 17:03:46.637166+00');
INSERT INTO ha.witness VALUES ('', '2027-01-05 17:03:16.044836+00', 17098, '726');
INSERT INTO ha.witness VALUES ('platform\377', '2027-01-05 17:03:16.044836+00', 17098, '727');
INSERT INTO ha.witness VALUES ('partner\377', '2027-01-05 17:03:16.044836+00', 17098, '1875');
SELECT pg_catalog.setval('ha.barrier', 1, true);
SELECT pg_catalog.setval('ha.outbox_position_seq', 1, false);
SELECT pg_catalog.setval('ha.revision', 1799168596096389, true);
ALTER TABLE ONLY ha.completed
    ADD CONSTRAINT completed_pkey PRIMARY KEY (place, name);
ALTER TABLE ONLY ha.entry
    ADD CONSTRAINT entry_pkey PRIMARY KEY (place, name);
ALTER TABLE ONLY ha.namespace
    ADD CONSTRAINT namespace_pkey PRIMARY KEY (space);
ALTER TABLE ONLY ha.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY (id, work_set, "position");
ALTER TABLE ONLY ha.receipt
    ADD CONSTRAINT receipt_pkey PRIMARY KEY (session, operation);
ALTER TABLE ONLY ha.session
    ADD CONSTRAINT session_pkey PRIMARY KEY (id);
ALTER TABLE ONLY ha.watch
    ADD CONSTRAINT watch_pkey PRIMARY KEY (watcher, id);
ALTER TABLE ONLY ha.watcher
    ADD CONSTRAINT watcher_pkey PRIMARY KEY (id);
ALTER TABLE ONLY ha.witness
    ADD CONSTRAINT witness_pkey PRIMARY KEY (space);
CREATE INDEX entry_owner_idx ON ha.entry USING btree (owner) WHERE (owner IS NOT NULL);
CREATE INDEX entry_place_created_name_idx ON ha.entry USING btree (place, created, name) WHERE (created > 0);
CREATE INDEX mail_watcher_sender_idx ON ha.mail USING btree (watcher, sender);
CREATE INDEX outbox_work_set_position_idx ON ha.outbox USING btree (work_set, "position") WHERE ("position" > 0);
CREATE INDEX session_space_idx ON ha.session USING btree (space);
CREATE INDEX watch_place_name_idx ON ha.watch USING btree (place, name);
CREATE INDEX watcher_space_idx ON ha.watcher USING btree (space);
CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON ha.pending DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION ha.at_commit();
ALTER TABLE ha.pending ENABLE ALWAYS TRIGGER at_commit;
REVOKE ALL ON FUNCTION ha.add(namespace text, work_set text, id text, payload jsonb, priority integer, delay interval, headers jsonb, not_before timestamp with time zone, key text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.add_to_tally(base bytea, revision bigint, counts bigint[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.admit(IN caller ha.caller, IN base bytea, IN mode text, INOUT state ha.call_state, IN fence_locks bigint[], IN pages ha.page[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.admit_batch(space bytea, base bytea, ids bytea[], INOUT keys bytea[], is_eager boolean, OUT watchers bigint[], OUT must_go_on boolean, OUT may_go_on boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.admit_rows(base bytea, rows ha.outbox[], revision bigint, OUT watchers bigint[], OUT taken bigint, OUT ready bigint, OUT done bigint, OUT dead bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.append_to_queue(keyed bytea, key bytea, tail bytea, id bytea, revision bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.apply_round(session bigint, round ha.round, is_on_hold boolean, OUT result ha.round_result, OUT watchers bigint[], OUT has_written boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.at_commit() FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.begin_call(IN caller ha.caller, IN mode text, INOUT state ha.call_state, IN fence_locks bigint[], IN pages ha.page[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.check_fence(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.claim_guards(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.close_session(IN caller ha.caller, IN id bigint, OUT answer record) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.collections(IN c ha.caller, IN prefix bytea, IN start bytea, IN most integer, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.commit(IN c ha.caller, IN epoch bigint, IN recipes bytea[], IN rounds integer[], IN operations bigint[], IN grants boolean[], IN last_steps integer[], IN last_pages integer[], IN txns integer[], IN kinds "char"[], IN places bytea[], IN names bytea[], IN stamps bigint[], IN contents bytea[], IN page_places bytea[], IN sorts "char"[], IN page_names bytea[], IN lows bigint[], IN highs bigint[], IN limits integer[], OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.commit_batch(IN caller ha.caller, IN epoch bigint, IN recipes bytea[], IN rounds ha.round[], IN waits boolean, OUT answer record) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.complete(namespace text, fence text, result jsonb) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.configure(is_local boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.delete_marks(steps ha.step[], revisions bigint[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.delete_session(of_space bytea, ended bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.delete_watchers(of_space bytea, before timestamp with time zone, of_session bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.encode_headers(headers jsonb) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.end_call(IN caller ha.caller, IN state ha.call_state, OUT status ha.status) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.end_session(IN c ha.caller, IN ended bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.expire(of_space bytea, INOUT state ha.call_state) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.expire_sessions(IN caller ha.caller, OUT answer record) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.fence(IN c ha.caller, IN stale bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.fence_lock(place bytea, name bytea) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.find(IN c ha.caller, IN sought bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.find_receipt(IN caller ha.caller, IN receipt bigint, OUT answer record) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.finish_expiry(IN c ha.caller, IN status ha.status) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.first_rows(first bytea, last bytea, most integer) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.follow(IN c ha.caller, IN me bigint, IN oldest bigint, IN ended bigint[], IN begun bigint[], IN recipes bytea[], IN places bytea[], IN names bytea[], OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.formats() FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.guards(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.has_ended(value bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.has_enough_ready(base bytea, next ha.outbox) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.has_expired(value bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.has_keys(base bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.has_lost_session(caller ha.caller, state ha.call_state) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.has_outbox(base bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.hash(bytes bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.hex_millis(at timestamp with time zone) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.items_base(base bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.last_revision() FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.leave_epoch(IN caller ha.caller, IN stale bigint, OUT answer record) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.list_collections(IN caller ha.caller, IN prefix bytea, IN start bytea, IN names_max integer, OUT answer record) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.list_pages(IN caller ha.caller, IN recipes bytea[], IN pages ha.page[], OUT answer record) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.lock_namespace(caller ha.caller, mode text, fence_locks bigint[], INOUT state ha.call_state) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.lock_recipes(of_space bytea, recipes bytea[], is_shared boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.maintain(caller ha.caller, INOUT state ha.call_state) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.micros(span interval) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.needs_maintenance(state ha.call_state, for_others boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.next_generation(caller ha.caller) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.next_rows(base bytea, is_lazy boolean, INOUT last_key bytea, OUT rows ha.outbox[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.number(n bigint) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.open(IN c ha.caller, IN id bigint, IN node bytea, IN micros bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.open_session(IN caller ha.caller, IN id bigint, IN node bytea, IN ttl_micros bigint, OUT answer record) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.ordinary_rows(base bytea, INOUT last_key bytea, OUT rows ha.outbox[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.pack_entries(entries ha.tagged_entry[], sign integer) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.place(VARIADIC segments text[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.plan_take(take ha.take, OUT steps ha.step[], OUT kinds text[], OUT places bytea[], OUT ids bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.poll_watches(IN caller ha.caller, IN me bigint, IN oldest_sender bigint, IN ended bigint[], IN begun ha.page[], IN recipes bytea[], OUT answer record) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_addition(INOUT payload bytea, OUT priority integer, OUT due bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_claimed(claimed ha.claimed) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_item(value bytea, OUT until text, OUT payload bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_list(list bytea, wanted integer, OUT bytes bigint, OUT count bigint, OUT ids bytea[], OUT ids_from integer, OUT ids_to integer) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_number(bytes bytea, at integer) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_pages(pages ha.page[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.recipe_lock(recipe bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.refuse() FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.renew(IN c ha.caller, IN needless_from bigint, IN needed_from bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.renew_session(IN caller ha.caller, IN needless_from bigint, IN needed_from bigint, OUT answer record) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.require(guards ha.guard[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.result(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.rows_of_ids(base bytea, ids bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.rows_of_next_keys(base bytea, INOUT after bytea, most integer, OUT rows ha.outbox[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.rows_up_to(of_group bytea, last bigint, most integer) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.send_change(at_place bytea, named bytea, born bigint, changed bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.signed_number(n bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.sorted_recipe_locks(recipes bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.span(micros bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.status_as_numbers(status ha.status) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.store_item(items bytea, id bytea, item bytea, revision bigint, OUT born bigint, OUT is_renewed boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.take_pointers(pointer ha.outbox) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.take_row(base bytea, one ha.outbox, OUT rows bigint, OUT is_first boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.urgent_rows(base bytea, OUT rows ha.outbox[], OUT first ha.outbox) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.wait_for_fences(locks bigint[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.work_sets_in_outbox(prefix bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.write_steps(session bigint, round ha.round, addresses tid[], revisions bigint[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.write_witness(of_space bytea, until timestamp with time zone, ttl interval) FROM PUBLIC;
