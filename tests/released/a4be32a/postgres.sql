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
CREATE TYPE ha.guard AS (
	place bytea,
	name bytea,
	created bigint,
	modified bigint
);
CREATE TYPE ha.state AS (
	generation bigint,
	hold_until timestamp with time zone,
	due timestamp with time zone,
	deadline timestamp with time zone,
	epoch bigint
);
CREATE FUNCTION ha.add(namespace text, work_set text, id text, payload jsonb) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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
    insert into "ha".outbox (work_set, id, payload)
    values ("ha".place(namespace, 'work', add.work_set), convert_to(add.id, 'UTF8'), json);
end $$;
CREATE FUNCTION ha.admit(space bytea, base bytea, only_ids bytea[], OUT rung bigint[], OUT is_full boolean) RETURNS record
    LANGUAGE plpgsql
    AS $$
declare
    items bytea := base || "ha".place('item'); ready bytea := base || "ha".place('ready');
    clock text := lpad(to_hex("ha".micros(clock_timestamp() - to_timestamp(0)) / 1000), 16, '0');
    changed bigint; born bigint; list bytea; new "ha".outbox;
    ids bytea := ''; taken int := 0; count int := 0; renewed int := 0; bytes int := 0;
begin
    perform pg_advisory_xact_lock("ha".hash(space), "ha".recipe_lock(base));
    changed := nextval('"ha".revision');
    for new in
        (select * from "ha".outbox where only_ids is null and work_set = base and position > 0
         order by position limit 101)
        union all
        (select * from "ha".outbox where work_set = base and id = any (only_ids)
         order by id, position limit 101)
    loop
        is_full := taken = 100 or bytes + length(new.payload) > 512 * 1024;
        exit when is_full;
        taken := taken + 1;
        delete from "ha".outbox where (id, work_set, position) = (new.id, base, new.position);
        -- The priority 0, the time in milliseconds, and a name that no worker has.
        list := coalesce(list, convert_to(format('127-%s-sql.%s',
            lpad(to_hex("ha".micros(new.added - to_timestamp(0)) / 1000), 12, '0'), to_hex(changed)), 'UTF8'));
        insert into "ha".entry as e values (items, new.id, changed, changed, null,
            '\x0100000000000000'::bytea || "ha".number(length(list)) || list || '\x00'::bytea || new.payload)
        on conflict (place, name) do update set value = excluded.value, modified = changed
        where case when "ha".has_ended(e.value) then ("ha".read_item(e.value)).until < clock collate "C" end
        returning created into born;
        continue when not found;
        ids := ids || "ha".number(length(new.id)) || new.id;
        count := count + 1;
        renewed := renewed + (born < changed)::int;
        bytes := bytes + length(new.payload);
        rung := rung || "ha".tell(items, new.id, born, changed);
    end loop;
    if count = 0 then return; end if;
    insert into "ha".entry
    values (ready, list, changed, changed, null,
        '\x01'::bytea || "ha".number(bytes) || "ha".number(count) || ids);
    rung := rung || "ha".tell(ready, list, changed, changed)
        || "ha".count_admitted(base || "ha".place('tally'), changed, count, renewed);
end $$;
CREATE FUNCTION ha.apply(session bigint, first integer, last integer, txns integer[], revisions bigint[], kinds "char"[], places bytea[], names bytea[], contents bytea[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare bells bigint[]; changed int[]; has_items bool;
begin
    if kinds[first:last] && '{U,D}' then
        select array_agg(step), bool_or(places[step] like '%\377item\377'), count(pg_advisory_xact_lock(gate))
        into changed, has_items
        from (select step, "ha".gate(places[step], names[step]) gate from generate_series(first, last) step
              where kinds[step] in ('U', 'D') and revisions[txns[step]] is not null order by gate) gates;
    end if;
    if has_items then
        perform "ha".unmark(changed, places, names, contents);
    end if;
    if kinds[first:last] && '{O,C,U}' then
        with put as (
            insert into "ha".entry
            select places[step], names[step], revisions[txns[step]], revisions[txns[step]],
                case when kinds[step] = 'O' then session end, contents[step]
            from generate_series(first, last) step
            where kinds[step] in ('O', 'C', 'U') and revisions[txns[step]] is not null
            on conflict (place, name) do update set value = excluded.value, modified = excluded.modified
            returning place, name, created, modified
        ) select array(
            select unnest("ha".tell(place, name, created, modified)) from put where exists (
                select from "ha".watch where place = put.place and name = any (array[put.name, '']) offset 0))
        into bells;
    end if;
    if 'D' = any (kinds[first:last]) then
        with gone as (
            delete from "ha".entry using (
                select step, (select ctid from "ha".entry where place = places[step] and name = names[step])
                from unnest(changed) step where kinds[step] = 'D' offset 0) doomed (step, address)
            where ctid = address returning place, name, created, revisions[txns[step]] revision
        ) select bells || array(
            select unnest("ha".tell(place, name, created, revision)) from gone where exists (
                select from "ha".watch where place = gone.place and name = any (array[gone.name, '']) offset 0))
        into bells;
    end if;
    return bells;
end $$;
CREATE FUNCTION ha.at_commit() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
declare g "ha".guard;
begin
    -- SET CONSTRAINTS can run this early. A client that freezes then must not keep the locks.
    perform set_config('idle_in_transaction_session_timeout', '1s', true),
        pg_advisory_xact_lock_shared(gate)
    from (select gate from unnest(new.gates) gate where gate is not null order by 1) gates;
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
CREATE FUNCTION ha.begin_generation(c ha.caller) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare
    ttl interval := "ha".span(c.hold);
    longest interval := (select n.longest from "ha".namespace n where space = c.space);
    until timestamptz := clock_timestamp() + greatest(longest, ttl);
begin
    perform pg_advisory_xact_lock("ha".hash(''), 0);
    if c.revision > (select last_value from "ha".revision) then
        delete from "ha".witness;
    end if;
    if not exists (select from "ha".trusted where space = '') then
        -- The margin exceeds what other calls draw meanwhile, so the sequence never goes back.
        perform setval('"ha".revision', greatest(greatest(last_value, c.revision) + 100000,
            "ha".micros(clock_timestamp() - to_timestamp(0)))) from "ha".revision;
        perform "ha".certify('', clock_timestamp() + ttl, ttl);
    end if;
    if longest is null and c.generation = 0 then
        -- The namespace is new, unless the store has forgotten it as a whole.
        until := (select hold_until from "ha".namespace where space = '');
    end if;
    perform "ha".certify(c.space, until,
        (select coalesce(max(s.ttl), '0') from "ha".session s where space = c.space));
    return "ha".dismiss(c.space, 'infinity', null);
end $$;
CREATE FUNCTION ha.certify(named bytea, until timestamp with time zone, ttl interval) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    insert into "ha".namespace as n values (named, nextval('"ha".revision'), until, ttl, '-infinity')
    on conflict (space) do update set generation = excluded.generation, longest = ttl,
        hold_until = greatest(n.hold_until, until), due = excluded.due;
    delete from "ha".witness where space = named;
    insert into "ha".witness
    values (named, pg_postmaster_start_time(), '"ha".entry'::regclass, pg_current_xact_id());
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
    if (guards[1]).place not like '%\377work\377%\377item\377'::bytea or (guards[1]).modified is null then
        raise invalid_parameter_value using message = 'this is not the fence of a claim',
            hint = 'Other grants have check_fence. In a combined fence the claim comes first.';
    end if;
    return guards;
end $$;
CREATE PROCEDURE ha.collections(IN c ha.caller, IN prefix bytea, IN start bytea, IN most integer, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare state "ha".state; bells bigint[]; rest bytea; segment bytea;
begin
    -- A work-set may have nothing but its outbox yet.
    c.work_sets := array(select distinct work_set from "ha".outbox
        where work_set >= prefix and work_set < prefix || '\xff'::bytea and position > 0);
    call "ha".enter(c, 'exclusive', state, bells);
    for turn in 1 .. most loop
        select substr(place, length(prefix) + 1) into rest from "ha".entry
        where place > start and place < prefix || '\xff'::bytea order by place limit 1;
        exit when not found;
        segment := substr(rest, 1, position('\xff'::bytea in rest) - 1);
        entries := entries || "ha".pack(0, 0, 0, 0, segment, '');
        start := prefix || segment || '\xffff'::bytea;
    end loop;
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE PROCEDURE ha.commit(IN c ha.caller, IN epoch bigint, IN recipes bytea[], IN rounds integer[], IN operations bigint[], IN grants boolean[], IN last_steps integer[], IN last_pages integer[], IN txns integer[], IN kinds "char"[], IN places bytea[], IN names bytea[], IN stamps bigint[], IN contents bytea[], IN page_places bytea[], IN sorts "char"[], IN page_names bytea[], IN lows bigint[], IN highs bigint[], IN limits integer[], OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare
    state "ha".state; bells bigint[]; first int := 1; last int; wanted int[];
    verdicts bigint[]; revisions bigint[];
begin
    call "ha".enter(c, 'shared', state, bells, page_names);
    if "ha".is_lost(c, state) or state.epoch > epoch or state.generation <> c.generation then
        call "ha".leave(c, state, bells, numbers);
        return;
    end if;
    perform pg_advisory_xact_lock("ha".hash(c.space), lock)
    from (select "ha".recipe_lock(recipe) lock from unnest(recipes) recipe order by 1) locks;
    foreach last in array rounds loop
        with decided as (
            select *, case when verdict = 0 and operations[txn] > 0 then nextval('"ha".revision') end revision
            from (
                select txn, case when grants[txn] and state.hold_until > clock_timestamp() then -1
                else coalesce((
                    select step - coalesce(last_steps[txn - 1], 0)
                    from generate_series(coalesce(last_steps[txn - 1], 0) + 1, last_steps[txn]) step
                    where not coalesce((
                        select case when kinds[step] in ('h', 'D') then created = stamps[step]
                                    when kinds[step] in ('u', 'U') then modified = stamps[step]
                                    else kinds[step] = 'p' end
                        from "ha".entry where place = places[step] and name = names[step]
                    ), kinds[step] in ('a', 'O', 'C'))
                    limit 1), 0) end verdict
                from generate_series(first, last) txn) judged
        ), receipts as (
            insert into "ha".receipt select c.session, operations[txn], revision from decided where revision > 0
        )
        select verdicts || array_agg(verdict::bigint), revisions || array_agg(revision),
            numbers || array_agg(coalesce(revision, (select last_value from "ha".revision))),
            array(select generate_series(coalesce(last_pages[txn - 1], 0) + 1, last_pages[txn])
                  from decided where verdict = 0)
        into verdicts, revisions, numbers, wanted from decided;
        if 0 < any (revisions[first:last]) then
            c.barrier := greatest(c.barrier, 1);
            bells := bells || "ha".apply(c.session, coalesce(last_steps[first - 1], 0) + 1, last_steps[last],
                txns, revisions, kinds, places, names, contents);
        end if;
        if wanted <> '{}' then
            entries := entries || "ha".pages(wanted, page_places, sorts, page_names, lows, highs, limits);
        end if;
        first := last + 1;
    end loop;
    numbers := numbers || verdicts;
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE FUNCTION ha.complete(namespace text, fence text, result jsonb DEFAULT 'null'::jsonb) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
declare guards "ha".guard[] := "ha".claim_guards(namespace, fence); gates bigint[] := "ha".require(guards);
begin
    if octet_length(convert_to(result::text, 'UTF8')) > 32768 then
        raise program_limit_exceeded using message = 'a result has at most 32768 bytes of JSON';
    end if;
    if exists (select from "ha".completed where place = (guards[1]).place and name = (guards[1]).name) then
        -- The caller is going to skip its work. If it writes anyway, the fence holds for that too.
        insert into "ha".pending values (guards, gates, null);
        return false;
    end if;
    insert into "ha".pending values (guards, gates, coalesce(result, 'null'));
    return true;
end $$;
CREATE FUNCTION ha.count_admitted(tallies bytea, changed bigint, ready bigint, renewed bigint) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare earlier bytea; n bigint[];
begin
    delete from "ha".entry where place = tallies and name = 'sql' returning value into earlier;
    -- The format, then ready, claimed, done and dead. The lowest bit of each is its sign.
    if found then
        n := "ha".read_number(earlier, 1);
        ready := ready + n[1] / 2;
        renewed := renewed + (("ha".read_number(earlier, n[2]::int + 1))[1] + 1) / 2;
    end if;
    insert into "ha".entry values (tallies, 'sql', changed, changed, null, '\x01'::bytea
        || "ha".number(2 * ready) || "ha".number(0) || "ha".number(greatest(2 * renewed - 1, 0)) || "ha".number(0));
    return "ha".tell(tallies, 'sql', changed, changed);
end $$;
CREATE FUNCTION ha.dismiss(named bytea, before timestamp with time zone, of_session bigint) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare gone bigint[];
begin
    with deleted as (
        delete from "ha".watcher where space = named and (deadline < before or session = of_session)
        returning id
    ) select array_agg(id) into gone from deleted;
    delete from "ha".watch where watcher = any (gone);
    delete from "ha".mail where watcher = any (gone);
    return gone;
end $$;
CREATE PROCEDURE ha.end_session(IN c ha.caller, IN ended bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare state "ha".state; bells bigint[];
begin
    call "ha".enter(c, 'exclusive', state, bells);
    if not "ha".is_lost(c, state) then
        bells := bells || "ha".finish(c.space, ended);
    end if;
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE PROCEDURE ha.enter(IN c ha.caller, IN mode text, INOUT state ha.state, INOUT bells bigint[], IN ids bytea[] DEFAULT '{}'::bytea[])
    LANGUAGE plpgsql
    AS $$
declare base bytea; only_ids bytea[]; has_more bool;
begin
    if current_setting('transaction_isolation') <> 'read committed' then
        commit;
        set transaction isolation level read committed;
    end if;
    perform "ha".prepare(c.space, mode);
    state := "ha".look(c);
    if "ha".is_due(state, mode <> 'none') then
        commit and chain;
        perform "ha".prepare(c.space, 'exclusive');
        bells := "ha".tend(c);
        commit and chain;
        perform "ha".prepare(c.space, mode);
        state := "ha".look(c);
    end if;
    foreach base in array c.work_sets loop
        has_more := exists (select from "ha".outbox where work_set = base and position > 0);
        only_ids := null;
        while has_more and state.generation is not null loop
            select bells || rung, is_full into bells, has_more from "ha".admit(c.space, base, only_ids);
            commit and chain;
            perform "ha".prepare(c.space, mode);
            state := "ha".look(c);
            only_ids := case when clock_timestamp() > statement_timestamp() + '250ms' then ids end;
        end loop;
    end loop;
    if state.generation is null then
        raise serialization_failure using message = 'the store went back during the call';
    end if;
end $$;
CREATE PROCEDURE ha.fence(IN c ha.caller, IN stale bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare state "ha".state; bells bigint[];
begin
    call "ha".enter(c, 'exclusive', state, bells);
    update "ha".session set epoch = greatest(epoch, stale + 1) where id = c.session
    returning epoch into state.epoch;
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE PROCEDURE ha.find(IN c ha.caller, IN sought bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare state "ha".state; bells bigint[];
begin
    call "ha".enter(c, 'shared', state, bells);
    numbers := array(select revision from "ha".receipt where session = c.session and operation = sought);
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE FUNCTION ha.finish(named bytea, ended bigint) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare bells bigint[]; e record; changed bigint;
begin
    delete from "ha".session where id = ended and space = named;
    if not found then return null; end if;
    perform pg_advisory_xact_lock(ended);
    -- Its own watches end, and do not show these deletions.
    bells := "ha".dismiss(named, '-infinity', ended);
    changed := nextval('"ha".revision');
    for e in delete from "ha".entry where owner = ended returning place, name, created loop
        bells := bells || "ha".tell(e.place, e.name, e.created, changed);
    end loop;
    delete from "ha".receipt where session = ended;
    return bells;
end $$;
CREATE PROCEDURE ha.follow(IN c ha.caller, IN me bigint, IN oldest bigint, IN ended bigint[], IN begun bigint[], IN recipes bytea[], IN places bytea[], IN names bytea[], OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare state "ha".state; bells bigint[]; until timestamptz; life interval := '30s';
begin
    call "ha".enter(c, 'shared', state, bells);
    if oldest is null and not "ha".is_lost(c, state) then
        insert into "ha".watcher values (me, c.space, c.session, clock_timestamp() + life);
    end if;
    select deadline into until from "ha".watcher where id = me;
    if not found then
        call "ha".leave(c, state, bells, numbers);
        return;
    end if;
    if until < clock_timestamp() + life * 0.7 then
        update "ha".watcher set deadline = clock_timestamp() + life where id = me;
    end if;
    if cardinality(ended) > 0 then
        delete from "ha".watch where watcher = me and id = any (ended);
    end if;
    if cardinality(begun) > 0 then
        -- So a snapshot lies between two commits of its recipe.
        perform pg_advisory_xact_lock_shared("ha".hash(c.space), lock)
        from (select "ha".recipe_lock(recipe) lock from unnest(recipes) recipe order by 1) locks;
        insert into "ha".watch select me, * from unnest(begun, places, names) on conflict do nothing;
    end if;
    -- All transactions before this one have ended, so the next statement sees their mail.
    numbers := array[pg_snapshot_xmin(pg_current_snapshot())::text::bigint];
    -- One statement has one snapshot, so each entry is in the state of its latest mail.
    with fetched as (
        delete from "ha".mail where watcher = me and sender >= coalesce(oldest, 0) returning *
    ) select array_agg(coalesce(
        (select "ha".pack(-m.watch, e.created, e.modified, e.owner, e.name, e.value) from "ha".entry e
         where e.place = m.place and e.name = m.name),
        "ha".pack(-m.watch, m.created, -m.revision, null, m.name, '')))
    into entries
    from (select distinct on (watch, name) * from fetched order by watch, name, revision desc) m;
    if cardinality(begun) > 0 then
        entries := entries || "ha".pages(array(select generate_subscripts(begun, 1)), places,
            array(select case name when '' then 'n' else '1' end from unnest(names) name)::"char"[],
            names, null, null, null);
    end if;
    if cardinality(begun) = 0 and entries is null then
        c.barrier := 0;
    end if;
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE FUNCTION ha.formats() RETURNS integer[]
    LANGUAGE sql IMMUTABLE
    AS $$ select array[1] $$;
CREATE FUNCTION ha.gate(place bytea, name bytea) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$
    select hashtextextended(encode(place || name, 'hex'), 0)
$$;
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
            g.place := g.place || g.name || '\xff'::bytea;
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
    select substr(value, 1, 2) = '\x0101'
$$;
CREATE FUNCTION ha.hash(bytes bytea) RETURNS integer
    LANGUAGE sql IMMUTABLE
    AS $$
    select hashtext(encode(bytes, 'hex'))
$$;
CREATE FUNCTION ha.is_due(state ha.state, for_others boolean) RETURNS boolean
    LANGUAGE sql
    AS $$
    select state.generation is null or (for_others and state.due < clock_timestamp())
        or (state.deadline < clock_timestamp() and state.hold_until < clock_timestamp()) is true
$$;
CREATE FUNCTION ha.is_lost(c ha.caller, state ha.state) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
    select c.session is not null and state.deadline is null
$$;
CREATE PROCEDURE ha.leave(IN c ha.caller, IN state ha.state, IN bells bigint[], INOUT numbers bigint[])
    LANGUAGE plpgsql
    AS $$
declare clock timestamptz := clock_timestamp();
begin
    numbers := array["ha".is_lost(c, state)::int, coalesce(state.epoch, 0), state.generation,
        (select last_value from "ha".revision),
        "ha".micros(greatest(state.hold_until, clock) - clock),
        "ha".micros(greatest(state.due, clock) - clock)] || numbers;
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
    perform pg_advisory_xact_lock(c.lane), setval('"ha".barrier', 1);
    commit;
end $$;
CREATE FUNCTION ha.look(c ha.caller) RETURNS ha.state
    LANGUAGE plpgsql
    AS $$
declare state "ha".state;
begin
    select n.generation, n.hold_until, n.due, s.deadline, s.epoch into state
    from "ha".trusted n left join "ha".session s on s.id = c.session
    where n.space = c.space and n.generation >= c.generation
      and (select last_value from "ha".revision) >= c.revision;
    return state;
end $$;
CREATE FUNCTION ha.micros(span interval) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$
    select (date_part('epoch', span) * 1e6)::bigint
$$;
CREATE FUNCTION ha.number(n bigint) RETURNS bytea
    LANGUAGE plpgsql IMMUTABLE
    AS $$
declare bytes bytea := '';
begin
    while n > 127 loop
        bytes := bytes || set_byte('\x00', 0, (n & 127 | 128)::int);
        n := n >> 7;
    end loop;
    return bytes || set_byte('\x00', 0, n::int);
end $$;
CREATE PROCEDURE ha.open(IN c ha.caller, IN id bigint, IN node bytea, IN micros bigint, OUT numbers bigint[], OUT entries bytea[])
    LANGUAGE plpgsql
    AS $$
declare state "ha".state; bells bigint[]; ttl interval := "ha".span(micros);
begin
    call "ha".enter(c, 'shared', state, bells);
    if id is not null then
        insert into "ha".session values (id, c.space, node, ttl, clock_timestamp() + ttl);
        update "ha".namespace set longest = greatest(longest, ttl), due = least(due, clock_timestamp() + ttl)
        where space = c.space and (longest < ttl or due > clock_timestamp() + ttl);
    end if;
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE FUNCTION ha.pack(tag bigint, created bigint, modified bigint, owner bigint, name bytea, value bytea) RETURNS bytea
    LANGUAGE sql IMMUTABLE
    AS $$
    select int8send(tag) || int8send(created) || int8send(modified) || int8send(coalesce(owner, 0))
        || int2send(length(name)::int2) || name || value
$$;
CREATE FUNCTION ha.pages(wanted integer[], places bytea[], sorts "char"[], names bytea[], lows bigint[], highs bigint[], limits integer[]) RETURNS bytea[]
    LANGUAGE plpgsql
    AS $$
declare entries bytea[];
begin
    if 'y' = any (sorts) then entries := array(
        select e from unnest(wanted) page, lateral (
            select "ha".pack(page, created, modified, owner, name, value) e from "ha".entry
            where place = places[page] and created > 0 and created between lows[page] and highs[page]
            order by created desc, name desc limit limits[page]) one
        where sorts[page] = 'y');
    end if;
    if 'o' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select "ha".pack(page, created, modified, owner, name, value) e from "ha".entry
            where place = places[page] and created > 0 and created >= lows[page]
            order by created, name limit limits[page]) one
        where sorts[page] = 'o');
    end if;
    if 'n' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select "ha".pack(page, created, modified, owner, name, value) e from "ha".entry
            where place = places[page] and name > names[page] order by name limit limits[page]) one
        where sorts[page] = 'n');
    end if;
    if '1' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select "ha".pack(page, created, modified, owner, name, value) e from "ha".entry
            where place = places[page] and name = names[page] limit 1) one
        where sorts[page] = '1');
    end if;
    return entries;
end $$;
CREATE FUNCTION ha.place(VARIADIC segments text[]) RETURNS bytea
    LANGUAGE sql STABLE
    AS $$
    select string_agg(convert_to(segment, 'UTF8') || '\xff'::bytea, '' order by position)
    from unnest(segments) with ordinality parts (segment, position)
$$;
CREATE FUNCTION ha.prepare(space bytea, mode text) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    -- A cached plan outlives the time in which a table was small, so each has to use its index.
    perform set_config('synchronous_commit', 'off', true), set_config('lock_timeout', '2s', true),
        set_config('plan_cache_mode', 'force_generic_plan', true), set_config('jit', 'off', true),
        set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
        set_config('enable_sort', 'off', true),
        case mode
            when 'shared' then pg_advisory_xact_lock_shared("ha".hash(space), 0)
            when 'exclusive' then pg_advisory_xact_lock("ha".hash(space), 0)
        end;
end $$;
CREATE FUNCTION ha.read_item(value bytea, OUT until text, OUT payload bytea) RETURNS record
    LANGUAGE plpgsql IMMUTABLE
    AS $$
declare n bigint[] := '{0,0}';
begin
    for field in 1 .. 9 loop
        n := "ha".read_number(value, n[2]::int);
    end loop;
    until := lpad(nullif(encode(substr(value, n[2]::int + 1, n[1]::int), 'escape'), ''), 16, '0');
    n := "ha".read_number(value, (n[2] + n[1])::int);
    payload := substr(value, (n[2] + n[1])::int + 1);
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
declare state "ha".state; bells bigint[];
begin
    call "ha".enter(c, 'none', state, bells);
    update "ha".session set deadline = greatest(deadline, clock_timestamp() + ttl) where id = c.session
    returning deadline into state.deadline;
    delete from "ha".receipt
    where session = c.session and operation >= needless_from and operation < needed_from;
    call "ha".leave(c, state, bells, numbers);
end $$;
CREATE FUNCTION ha.require(guards ha.guard[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare g "ha".guard; session bigint; gates bigint[];
begin
    foreach g in array guards loop
        select owner into session from "ha".entry
        where place = g.place and name = g.name and created = g.created
          and modified = coalesce(g.modified, modified);
        if not found then perform "ha".refuse(); end if;
        gates := gates || array["ha".gate(g.place, g.name), session];
    end loop;
    return gates;
end $$;
CREATE FUNCTION ha.result(namespace text, fence text) RETURNS jsonb
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
declare item "ha".guard := ("ha".claim_guards(namespace, fence))[1];
begin
    return (select result from "ha".completed where place = item.place and name = item.name);
end $$;
CREATE FUNCTION ha.span(micros bigint) RETURNS interval
    LANGUAGE sql IMMUTABLE
    AS $$
    select micros * interval '1 microsecond'
$$;
CREATE FUNCTION ha.tell(at_place bytea, named bytea, born bigint, changed bigint) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare bells bigint[];
begin
    with sent as (
        insert into "ha".mail
        select watcher, pg_current_xact_id()::text::bigint, id, at_place, named, born, changed
        from "ha".watch where place = at_place and name = any (array[named, ''])
        returning watcher
    ) select array_agg(watcher) into bells from sent;
    return bells;
end $$;
CREATE FUNCTION ha.tend(c ha.caller) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
declare state "ha".state := "ha".look(c); bells bigint[]; ended bigint; retry timestamptz;
begin
    if not "ha".is_due(state, true) then return null; end if;
    if state.generation is null then
        bells := "ha".begin_generation(c);
        state := "ha".look(c);
    end if;
    perform set_config('lock_timeout', '500ms', true);
    for ended in
        select id from "ha".session
        where space = c.space and greatest(deadline, state.hold_until) < clock_timestamp() for update
    loop
        begin
            bells := bells || "ha".finish(c.space, ended);
        exception when lock_not_available or deadlock_detected then
            -- A transaction of a user is committing under its fence. The others get a turn.
            retry := clock_timestamp() + interval '500ms';
        end;
    end loop;
    -- Watchers run out too, so the next look is never far.
    update "ha".namespace set due = least(clock_timestamp() + interval '30s', (
        select min(greatest(deadline, state.hold_until, retry)) from "ha".session where space = c.space))
    where space = c.space;
    return bells || "ha".dismiss(c.space, clock_timestamp(), null);
end $$;
CREATE FUNCTION ha.unmark(steps integer[], places bytea[], names bytea[], contents bytea[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
begin
    delete from "ha".completed where ctid = any (array(
        select (
            select ctid from "ha".completed mark where place = places[step] and name = names[step]
            and case when contents[step] = '' or "ha".has_ended(contents[step]) then true else (
                select ("ha".read_item(e.value)).payload <> ("ha".read_item(contents[step])).payload
                from "ha".entry e where e.place = mark.place and e.name = mark.name) end)
        from unnest(steps) step));
end $$;
CREATE SEQUENCE ha.barrier
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
SET default_tablespace = '';
SET default_table_access_method = heap;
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
WITH (fillfactor='80', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_threshold='5000');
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
CREATE TABLE ha.outbox (
    work_set bytea NOT NULL,
    "position" bigint NOT NULL,
    id bytea NOT NULL,
    payload bytea NOT NULL,
    added timestamp with time zone DEFAULT clock_timestamp() NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000');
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
  WHERE ((w.started = pg_postmaster_start_time()) AND (w.home = ('ha.entry'::regclass)::oid) AND (w.xmin = (w.born)::xid));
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
CREATE TABLE public.fences (
    fence text
);
INSERT INTO ha.completed VALUES ('shop\377work\377billing\377item\377', 'completed', '{"invoice": 7}');
INSERT INTO ha.entry VALUES ('platform\377_ha\377', 'format', 1798421973624283, 1798421973624285, NULL, '{"format":1,"token_base":1000}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'abandoned', 1798421973624289, 1798421973624336, NULL, '\001\000\234\001\002\000\001\000\000,227-01a2ba4d8c1e-53300e2811b6a989-8.00000011\000{"item":"abandoned"}');
INSERT INTO ha.entry VALUES ('platform\377group\377rollout.packs\377members\377', '6e02e64215571b0b-5', 1798421973624411, 1798421973624411, 7927151465625754379, '{"node":"box-3","labels":{"mark":"5d41402abc4b2a76","version.packs":"1"},"weight":1,"ready":true}');
INSERT INTO ha.entry VALUES ('platform\377_ha\377nodes\377box-1\377', 'identity', 1798421973624292, 1798421973624292, 5994306669288794505, '{"ttl_ms":60000,"process":{"boot":"00000000-0000-0000-0000-000000000000","pid_namespace":"pid:[1]","time_namespace":"time:[1]","pid":27406,"started":1713843},"since":1798421973749}');
INSERT INTO ha.entry VALUES ('platform\377_ha\377nodes\377box-2\377', 'identity', 1798421973624293, 1798421973624293, 3558152697562645913, '{"ttl_ms":60000,"process":{"boot":"00000000-0000-0000-0000-000000000000","pid_namespace":"pid:[1]","time_namespace":"time:[1]","pid":27406,"started":1713843},"since":1798421973781}');
INSERT INTO ha.entry VALUES ('platform\377_ha\377nodes\377box-3\377', 'identity', 1798421973624294, 1798421973624294, 7927151465625754379, '{"ttl_ms":60000,"process":{"boot":"00000000-0000-0000-0000-000000000000","pid_namespace":"pid:[1]","time_namespace":"time:[1]","pid":27406,"started":1713843},"since":1798421973814}');
INSERT INTO ha.entry VALUES ('platform\377lock\377deploy\377', '53300e2811b6a989-1', 1798421973624295, 1798421973624295, 5994306669288794505, '{"kind":"mutex","node":"box-1","since":1798421973839,"note":"release 17"}');
INSERT INTO ha.entry VALUES ('platform\377lock\377deploy\377', '31611906cad1c599-1', 1798421973624296, 1798421973624296, 3558152697562645913, '{"kind":"mutex","node":"box-2","since":1798421973843}');
INSERT INTO ha.entry VALUES ('platform\377lock\377deploy\377', '6e02e64215571b0b-1', 1798421973624297, 1798421973624297, 7927151465625754379, '{"kind":"mutex","node":"box-3","since":1798421973860}');
INSERT INTO ha.entry VALUES ('platform\377lock\377config\377', '53300e2811b6a989-2', 1798421973624298, 1798421973624298, 5994306669288794505, '{"kind":"rw-lock","node":"box-1","share":"read","since":1798421973870}');
INSERT INTO ha.entry VALUES ('platform\377lock\377config\377', '31611906cad1c599-2', 1798421973624299, 1798421973624299, 3558152697562645913, '{"kind":"rw-lock","node":"box-2","share":"read","since":1798421973873}');
INSERT INTO ha.entry VALUES ('platform\377lock\377config\377', '6e02e64215571b0b-2', 1798421973624300, 1798421973624300, 7927151465625754379, '{"kind":"rw-lock","node":"box-3","since":1798421973876}');
INSERT INTO ha.entry VALUES ('platform\377lock\377runners\377', '53300e2811b6a989-3', 1798421973624301, 1798421973624301, 5994306669288794505, '{"kind":{"semaphore":{"permits":3}},"node":"box-1","share":{"permits":2},"since":1798421973886}');
INSERT INTO ha.entry VALUES ('platform\377lock\377runners\377', '31611906cad1c599-3', 1798421973624302, 1798421973624302, 3558152697562645913, '{"kind":{"semaphore":{"permits":3}},"node":"box-2","share":{"permits":1},"since":1798421973889}');
INSERT INTO ha.entry VALUES ('platform\377lock\377runners\377', '6e02e64215571b0b-3', 1798421973624303, 1798421973624303, 7927151465625754379, '{"kind":{"semaphore":{"permits":3}},"node":"box-3","share":{"permits":2},"since":1798421973893}');
INSERT INTO ha.entry VALUES ('platform\377lock\377volume-a\377', '31611906cad1c599-4', 1798421973624304, 1798421973624304, 3558152697562645913, '{"kind":"mutex","node":"box-2","since":1798421973895}');
INSERT INTO ha.entry VALUES ('platform\377lock\377volume-b\377', '31611906cad1c599-5', 1798421973624305, 1798421973624305, 3558152697562645913, '{"kind":"mutex","node":"box-2","since":1798421973898}');
INSERT INTO ha.entry VALUES ('platform\377slot\377ports\377', '0', 1798421973624306, 1798421973624306, 5994306669288794505, '{"node":"box-1","since":1798421973902}');
INSERT INTO ha.entry VALUES ('platform\377slot\377ports\377', '1', 1798421973624307, 1798421973624307, 3558152697562645913, '{"node":"box-2","since":1798421973908}');
INSERT INTO ha.entry VALUES ('platform\377election\377timers\377candidates\377', '53300e2811b6a989-4', 1798421973624308, 1798421973624308, 5994306669288794505, '{"node":"box-1","priority":5,"preempt":true,"since":1798421973917,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377election\377timers\377record\377', 'leader', 1798421973624308, 1798421973624308, 5994306669288794505, '{"node":"box-1","address":"10.0.0.1:8080","since":1798421973917,"after":{"released":{"node":"box-0"}}}');
INSERT INTO ha.entry VALUES ('platform\377election\377timers\377record\377', 'tenure', 1798421973624286, 1798421973624308, NULL, '{"node":"box-1","released":false}');
INSERT INTO ha.entry VALUES ('platform\377election\377timers\377candidates\377', '31611906cad1c599-6', 1798421973624309, 1798421973624309, 3558152697562645913, '{"node":"box-2","priority":0,"preempt":true,"since":1798421973926,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377election\377timers\377candidates\377', '6e02e64215571b0b-4', 1798421973624310, 1798421973624310, 7927151465625754379, '{"node":"box-3","priority":0,"preempt":true,"since":1798421973935,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377group\377crew\377members\377', '53300e2811b6a989-5', 1798421973624311, 1798421973624311, 5994306669288794505, '{"node":"box-1","address":"10.0.0.1:9000","zone":"north","roles":["runner","web"],"labels":{"disk":"ssd"},"weight":3,"ready":true}');
INSERT INTO ha.entry VALUES ('platform\377group\377crew\377ids\377box-1\377', 'member', 1798421973624311, 1798421973624311, 5994306669288794505, '{"member":"53300e2811b6a989-5","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('platform\377group\377crew\377members\377', '31611906cad1c599-7', 1798421973624312, 1798421973624312, 3558152697562645913, '{"node":"box-2","weight":1,"ready":false,"state":"warming up"}');
INSERT INTO ha.entry VALUES ('platform\377group\377rollout.packs\377ids\377box-3\377', 'member', 1798421973624411, 1798421973624411, 7927151465625754379, '{"member":"6e02e64215571b0b-5","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('platform\377group\377crew\377ids\377box-2\377', 'member', 1798421973624312, 1798421973624312, 3558152697562645913, '{"member":"31611906cad1c599-7","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377members\377', '31611906cad1c599-8', 1798421973624315, 1798421973624315, 3558152697562645913, '{"node":"box-2","weight":1,"ready":true}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377ids\377box-2\377', 'member', 1798421973624315, 1798421973624315, 3558152697562645913, '{"member":"31611906cad1c599-8","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377acks\377', '31611906cad1c599-8', 1798421973624316, 1798421973624316, 3558152697562645913, '\001\000\000\004\000\000\000\000\000\000\000');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377candidates\377', '31611906cad1c599-9', 1798421973624318, 1798421973624318, 3558152697562645913, '{"node":"box-2","priority":0,"preempt":true,"since":1798421973967,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377record\377', 'leader', 1798421973624318, 1798421973624318, 3558152697562645913, '{"node":"box-2","since":1798421973967,"after":"first"}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377record\377', 'tenure', 1798421973624318, 1798421973624318, NULL, '{"node":"box-2","released":false}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377plan\377', 'plan', 1798421973624320, 1798421973624320, NULL, '{"seq":1798421973624320,"count":4,"grown":0,"moves":0}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377assigned\377', '53300e2811b6a989-6', 1798421973624320, 1798421973624320, NULL, '\001\200\314\223\367\373\364\230\003\000\220N\000({"node":"box-1","weight":1,"ready":true}\001\200\314\223\367\373\364\230\003\000\002\000\001\000\000\000');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377assigned\377', '31611906cad1c599-8', 1798421973624320, 1798421973624320, NULL, '\001\200\314\223\367\373\364\230\003\000\220N\000({"node":"box-2","weight":1,"ready":true}\001\200\314\223\367\373\364\230\003\000\002\001\001\000\000\000');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377item\377', 'first', 1798421973624363, 1798421973624365, NULL, '\001\001\000\001\000\000\342\231\266\322\2534\254\314\223\367\373\364\230\003\013480fb82bce2\000null');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'failed', 1798421973624331, 1798421973624333, NULL, '\001\000d\001\001\000\336\345\362\250\212\223\001\000,0498a51cb2de-027-31611906cad1c599-a.0000000d\020no route to host{"item":"failed"}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377later\377', '0498a51cb2de-027-31611906cad1c599-a.0000000d', 1798421973624333, 1798421973624333, NULL, '\001\021\001\006failed');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377worker\377', '31611906cad1c599-a', 1798421973624330, 1798421973624333, 3558152697562645913, '\001\001\336\345\362\250\212\223\001');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'claimed-2', 1798421973624338, 1798421973624338, NULL, '\001\000d\000\000\000\000\000,027-01a2ba4d8c24-31611906cad1c599-a.0000000e\000{"item":"claimed-2"}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377claim\377', '31611906cad1c599-a.0000000f-5', 1798421973624339, 1798421973624339, NULL, '\001,027-01a2ba4d8c24-31611906cad1c599-a.0000000e\001\011claimed-2');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377tally\377', '31611906cad1c599-a', 1798421973624331, 1798421973624339, NULL, '\001\002\002\000\000');
INSERT INTO ha.entry VALUES ('platform\377job\377backup\377history\377', 'recent', 1798421973624347, 1798421973624348, NULL, '{"runs":[{"due":0,"node":"box-2","token":1798421973625346,"began":1798421974084,"finished":1798421974086}],"last_success":1798421974086,"scheduled":1798421973625346,"served":0,"upcoming":{"schedule":"every 1099511627776s","due":1099511627776000}}');
INSERT INTO ha.entry VALUES ('platform\377job\377backup\377runs\377', 'last', 1798421973624347, 1798421973624348, NULL, '{"due":0,"node":"box-2","token":1798421973625346,"began":1798421974084,"finished":1798421974086,"schedule":{"text":"every 1099511627776s","since":0}}');
INSERT INTO ha.entry VALUES ('platform\377job\377backup\377record\377', 'tenure', 1798421973624346, 1798421973624349, NULL, '{"node":"box-2","released":true}');
INSERT INTO ha.entry VALUES ('platform\377_ha\377wishes\377', 'work-set:mails', 1798421973624353, 1798421973624353, NULL, '{"wish":{"action":"pause","kind":"work-set","name":"mails","of":null,"by":"box-2","since":1798421974156},"address":null}');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377control\377', 'settings', 1798421973624361, 1798421973624361, NULL, '{"rate_limit":"2/8760h"}');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377worker\377', '31611906cad1c599-12', 1798421973624362, 1798421973624364, 3558152697562645913, '\001\001\000');
INSERT INTO ha.entry VALUES ('platform\377group\377crew\377status\377', 'box-2', 1798421973624313, 1798421973624313, NULL, '{"drained":true,"by":"box-1"}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377members\377', '53300e2811b6a989-6', 1798421973624314, 1798421973624314, 5994306669288794505, '{"node":"box-1","weight":1,"ready":true}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377ids\377box-1\377', 'member', 1798421973624314, 1798421973624314, 5994306669288794505, '{"member":"53300e2811b6a989-6","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377acks\377', '53300e2811b6a989-6', 1798421973624317, 1798421973624317, 5994306669288794505, '\001\000\000\004\000\000\000\000\000\000\000');
INSERT INTO ha.entry VALUES ('platform\377partition\377sensors\377candidates\377', '53300e2811b6a989-7', 1798421973624319, 1798421973624319, 5994306669288794505, '{"node":"box-1","priority":0,"preempt":true,"since":1798421973972,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'done', 1798421973624322, 1798421973624325, NULL, '\001\001d\001\000\000\361\227\266\322\2534\203\314\223\367\373\364\230\003\013480fb82bbf1\000{"files":3}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377done\377', '01a2ba4d8bf1-53300e2811b6a989-8.0000000c-2de41353000-f4240', 1798421973624325, 1798421973624325, NULL, '\001\000\001\004done');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377dead\377', 'dead', 1798421973624329, 1798421973624329, NULL, 'no such file');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'dead', 1798421973624326, 1798421973624329, NULL, '\001\002d\001\000\000\375\227\266\322\2534\000\000\014no such file{"item":"dead"}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'claimed-1', 1798421973624334, 1798421973624334, NULL, '\001\000d\000\000\000\000\000,027-01a2ba4d8c18-53300e2811b6a989-8.0000000f\000{"item":"claimed-1"}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377ready\377', '227-01a2ba4d8c1e-53300e2811b6a989-8.00000011', 1798421973624336, 1798421973624336, NULL, '\001\024\001\011abandoned');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377claim\377', '53300e2811b6a989-8.00000012-5', 1798421973624337, 1798421973624337, NULL, '\001,027-01a2ba4d8c18-53300e2811b6a989-8.0000000f\001\011claimed-1');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'ready', 1798421973624340, 1798421973624340, NULL, '\001\000\000\000\000\000\000\000,127-01a2ba4d8c2b-53300e2811b6a989-8.00000013\000{"file":"a.txt"}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'urgent', 1798421973624340, 1798421973624340, NULL, '\001\000\011\000\000\000\000\000,118-01a2ba4d8c2b-53300e2811b6a989-8.00000014\000{"file":"\303\244 b.txt"}');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'due', 1798421973624340, 1798421973624340, NULL, '\001\000\367\001\000\000\000\350\007\000,01a2ba4d8c2b-136-53300e2811b6a989-8.00000015\000null');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377item\377', 'later', 1798421973624340, 1798421973624340, NULL, '\001\000\000\000\000\000\253\370\212\334\217\220\001\000,0480fb82bc2b-127-53300e2811b6a989-8.00000016\000[1,2]');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377ready\377', '127-01a2ba4d8c2b-53300e2811b6a989-8.00000013', 1798421973624340, 1798421973624340, NULL, '\001\020\001\005ready');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377ready\377', '118-01a2ba4d8c2b-53300e2811b6a989-8.00000014', 1798421973624340, 1798421973624340, NULL, '\001\023\001\006urgent');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377later\377', '01a2ba4d8c2b-136-53300e2811b6a989-8.00000015', 1798421973624340, 1798421973624340, NULL, '\001\004\001\003due');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377later\377', '0480fb82bc2b-127-53300e2811b6a989-8.00000016', 1798421973624340, 1798421973624340, NULL, '\001\005\001\005later');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377tally\377', '53300e2811b6a989-8', 1798421973624322, 1798421973624340, NULL, '\001\012\002\002\002');
INSERT INTO ha.entry VALUES ('platform\377work\377jobs\377worker\377', '53300e2811b6a989-8', 1798421973624321, 1798421973624340, 5994306669288794505, '\001\001\253\370\212\334\217\220\001');
INSERT INTO ha.entry VALUES ('platform\377store\377settings\377', 'limits', 1798421973624341, 1798421973624341, NULL, '{"cpu":80,"hosts":["a","b"]}');
INSERT INTO ha.entry VALUES ('platform\377store\377settings\377', 'changed', 1798421973624342, 1798421973624343, NULL, '{"raised":true}');
INSERT INTO ha.entry VALUES ('platform\377store\377cursors\377', 'timers/\303\244 "1"', 1798421973624344, 1798421973624344, NULL, '\000\377\01217');
INSERT INTO ha.entry VALUES ('platform\377store\377cursors\377', 'empty', 1798421973624345, 1798421973624345, NULL, '');
INSERT INTO ha.entry VALUES ('platform\377_ha\377wishes\377', 'node:box-4', 1798421973624350, 1798421973624350, NULL, '{"wish":{"action":"drain","kind":"node","name":"box-4","of":null,"by":"box-1","since":1798421974098},"address":null}');
INSERT INTO ha.entry VALUES ('platform\377work\377mails\377worker\377', '53300e2811b6a989-17', 1798421973624351, 1798421973624351, 5994306669288794505, '\001\000\000');
INSERT INTO ha.entry VALUES ('platform\377work\377mails\377item\377', 'welcome', 1798421973624352, 1798421973624352, NULL, '\001\000\000\000\000\000\000\000-127-01a2ba4d8c7e-53300e2811b6a989-17.00000018\00017');
INSERT INTO ha.entry VALUES ('platform\377work\377mails\377ready\377', '127-01a2ba4d8c7e-53300e2811b6a989-17.00000018', 1798421973624352, 1798421973624352, NULL, '\001\002\001\007welcome');
INSERT INTO ha.entry VALUES ('platform\377work\377mails\377tally\377', '53300e2811b6a989-17', 1798421973624352, 1798421973624352, NULL, '\001\002\000\000\000');
INSERT INTO ha.entry VALUES ('platform\377store\377hactl-addresses\377', '192.0.2.100', 1798421973624356, 1798421973624356, NULL, '{"node":"box-1/front","token":1007,"lifetime_ms":7000}');
INSERT INTO ha.entry VALUES ('platform\377job\377report\377candidates\377', '53300e2811b6a989-25', 1798421973624357, 1798421973624357, 5994306669288794505, '{"node":"box-1","priority":0,"preempt":true,"since":1798421974205,"job_commands":true}');
INSERT INTO ha.entry VALUES ('platform\377job\377report\377record\377', 'leader', 1798421973624357, 1798421973624357, 5994306669288794505, '{"node":"box-1","since":1798421974205,"after":"first"}');
INSERT INTO ha.entry VALUES ('platform\377job\377report\377record\377', 'tenure', 1798421973624357, 1798421973624357, NULL, '{"node":"box-1","released":false}');
INSERT INTO ha.entry VALUES ('platform\377job\377report\377history\377', 'recent', 1798421973624358, 1798421973624358, NULL, '{"runs":[{"due":0,"node":"box-1","token":1798421973625357,"began":1798421974213,"finished":null}],"last_success":null,"scheduled":1798421973625357,"served":0,"upcoming":{"schedule":"every 1099511627776s","due":1099511627776000}}');
INSERT INTO ha.entry VALUES ('platform\377job\377report\377runs\377', 'last', 1798421973624358, 1798421973624358, NULL, '{"due":0,"node":"box-1","token":1798421973625357,"began":1798421974213,"finished":null,"schedule":{"text":"every 1099511627776s","since":0}}');
INSERT INTO ha.entry VALUES ('platform\377rate\377geocoder\377', 'uses', 1798421973624359, 1798421973624360, NULL, '\001\002\001\002\200\300\317\340\350\225\007\277\270\002\002\001\200\300\317\340\350\225\007\277\270\002');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377control\377', 'settings', 1798421973624367, 1798421973624368, NULL, '{"dead_retention_ms":3153600000000,"max_running":1}');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377dead\377', 'dead', 1798421973624372, 1798421973624372, NULL, 'too large');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377item\377', 'dead', 1798421973624370, 1798421973624372, NULL, '\001\002\000\001\000\000\377\231\266\322\2534\000\000\011too large17\012\011\012\015\012 \015 \015\011\012\011 \011\015\011\011\011\015\012\015\011\015 \011\011\015\012\015\011\012\011  \015 \015 \012\015\015 \015 \015\012  \012\015\015\011  \015  \011\011\012  \015 \015\011\015 \015\011\011\012  \015 \015 \015 \015 \015\012  \015 \015\011\012\011 \011\012 \015\011\015 \011\011\015 \012\011\015\011\011 \015 \015 \012\015\015 \015 \015\011\015\011 \011\015\011\011\011\015 \011\011\015\011  \015 \015\011\012\012\011');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377worker\377', '53300e2811b6a989-1a', 1798421973624369, 1798421973624381, 5994306669288794505, '\001\001\244\372\212\334\217\220\001');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377tally\377', '53300e2811b6a989-1a', 1798421973624370, 1798421973624382, NULL, '\001\004\002\004\002');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377item\377', 'interrupted', 1798421973624373, 1798421973624375, NULL, '\001\001\000\001\000\000\214\232\266\322\2534\000\013480fb82bd0c\000null');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377control\377', 'cancelled', 1798421973624375, 1798421973624375, NULL, '\001\001\001\013interrupted');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377done\377', '01a2ba4d8d0c-53300e2811b6a989-1a.0000001f-2de41353000-f4240', 1798421973624375, 1798421973624375, NULL, '\001\000\001\013interrupted');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377item\377', 'running', 1798421973624376, 1798421973624376, NULL, '\001\000\000\000\000\000\000\000-127-01a2ba4d8d11-53300e2811b6a989-1a.00000021\00017\012\011\012\015\012 \015 \015\011\012\011 \011\015\011\011\011\015\012\015\011\015 \011\011\015\012\015\011\012\011  \015 \015 \012\015\015 \015 \015\012  \012\015\015\011  \015  \011\011\012  \015 \015\011\015 \015\011\011\012  \015 \015 \015 \015 \015\012  \015 \015\011\012\011 \011\012 \015\011\015 \011\011\015 \012\011\015\011\011 \015 \015 \012\015\015 \015 \015\011\012 \015\011\012\011\011\011\015\012\015\011\015\012\015\011\015\015\011\011\015\012\015\011\015\011\012 \015 \015\011\012\012\011');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377claim\377', '53300e2811b6a989-1a.00000022-5', 1798421973624378, 1798421973624378, NULL, '\001-127-01a2ba4d8d11-53300e2811b6a989-1a.00000021\001\007running');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377rate\377', 'uses', 1798421973624371, 1798421973624378, NULL, '\001\000');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377item\377', 'cancelled', 1798421973624379, 1798421973624380, NULL, '\001\001\000\000\000\000\242\232\266\322\2534\000\013480fb82bd22\000null');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377rate\377', 'uses', 1798421973624364, 1798421973624364, NULL, '\001\001\001\001\200\300\317\340\350\225\007\237\302\036');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377done\377', '01a2ba4d8ce2-31611906cad1c599-12.00000015-2de41353000-f4240', 1798421973624365, 1798421973624365, NULL, '\001\000\001\005first');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377item\377', 'second', 1798421973624366, 1798421973624366, NULL, '\001\000\000\000\000\000\000\000-127-01a2ba4d8ce5-31611906cad1c599-12.00000016\00017\012\011\012\015\012 \015 \015\011\012\011 \011\015\011\011\011\015\012\015\011\015 \011\011\015\012\015\011\012\011  \015 \015 \012\015\015 \015 \015\012  \012\015\015\011  \015  \011\011\012  \015 \015\011\015 \015\011\011\012  \015 \015 \015 \015 \015\012  \015 \015\011\012\011 \011\012 \015\011\015 \011\011\015 \012\011\015\011\011 \015 \015 \012\015\015 \015 \015\011\012 \012\011\015\011\011\011\015 \012\011\015\012\012\011\015\012\015\011\015\011  \015 \015\011\012\012\011');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377item\377', 'third', 1798421973624366, 1798421973624366, NULL, '\001\000\000\000\000\000\000\000-127-01a2ba4d8ce5-31611906cad1c599-12.00000016\00017\012\011\012\015\012 \015 \015\011\012\011 \011\015\011\011\011\015\012\015\011\015 \011\011\015\012\015\011\012\011  \015 \015 \012\015\015 \015 \015\012  \012\015\015\011  \015  \011\011\012  \015 \015\011\015 \015\011\011\012  \015 \015 \015 \015 \015\012  \015 \015\011\012\011 \011\012 \015\011\015 \011\011\015 \012\011\015\011\011 \015 \015 \012\015\015 \015 \015\011\012\011 \011\015\015 \011\015\015\011\011\012 \015\011\015\011  \015 \015\011\012\012\011');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377ready\377', '127-01a2ba4d8ce5-31611906cad1c599-12.00000016', 1798421973624366, 1798421973624366, NULL, '\001\262\002\002\006second\005third');
INSERT INTO ha.entry VALUES ('platform\377work\377calls\377tally\377', '31611906cad1c599-12', 1798421973624363, 1798421973624366, NULL, '\001\004\000\002\000');
INSERT INTO ha.entry VALUES ('platform\377job\377cleanup\377control\377', 'pause', 1798421973624398, 1798421973624398, NULL, '{"by":"box-2","since":1798421974418}');
INSERT INTO ha.entry VALUES ('platform\377job\377sync\377history\377', 'recent', 1798421973624400, 1798421973624401, NULL, '{"runs":[{"due":0,"node":"box-2","token":1798421973625399,"began":1798421974434,"finished":1798421974436}],"last_success":1798421974436,"scheduled":1798421973625399,"served":0,"upcoming":{"schedule":"every 1099511627776s","due":1099511627776000}}');
INSERT INTO ha.entry VALUES ('platform\377job\377sync\377runs\377', 'last', 1798421973624400, 1798421973624401, NULL, '{"due":0,"node":"box-2","token":1798421973625399,"began":1798421974434,"finished":1798421974436,"schedule":{"text":"every 1099511627776s","since":0}}');
INSERT INTO ha.entry VALUES ('platform\377job\377sync\377record\377', 'tenure', 1798421973624399, 1798421973624402, NULL, '{"node":"box-2","released":true}');
INSERT INTO ha.entry VALUES ('platform\377group\377rollout.packs\377members\377', '31611906cad1c599-24', 1798421973624410, 1798421973624410, 3558152697562645913, '{"node":"box-2","labels":{"mark":"5d41402abc4b2a76","version.packs":"1"},"weight":1,"ready":true}');
INSERT INTO ha.entry VALUES ('platform\377group\377rollout.packs\377ids\377box-2\377', 'member', 1798421973624410, 1798421973624410, 3558152697562645913, '{"member":"31611906cad1c599-24","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('platform\377job\377cleanup\377record\377', 'tenure', 1798421973624384, 1798421973624397, NULL, '{"node":"box-1","released":true}');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377done\377', '01a2ba4d8d22-53300e2811b6a989-1a.00000024-2de41353000-f4240', 1798421973624380, 1798421973624380, NULL, '\001\000\001\011cancelled');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377item\377', 'postponed', 1798421973624379, 1798421973624381, NULL, '\001\000\000\000\000\000\244\372\212\334\217\220\001\000-0480fb82bd24-127-53300e2811b6a989-1a.00000025\00017\012\011\012\015\012 \015 \015\011\012\011 \011\015\011\011\011\015\012\015\011\015 \011\011\015\012\015\011\012\011  \015 \015 \012\015\015 \015 \015\012  \012\015\015\011  \015  \011\011\012  \015 \015\011\015 \015\011\011\012  \015 \015 \015 \015 \015\012  \015 \015\011\012\011 \011\012 \015\011\015 \011\011\015 \012\011\015\011\011 \015 \015 \012\015\015 \015 \015\011\012  \011\015\012\012\011\012 \012\011\012\011 \011\012  \011\015\012\012\011\015\012\015\011\015\011\011\011\015\011  \015 \015\011\012\012\011');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377later\377', '0480fb82bd24-127-53300e2811b6a989-1a.00000025', 1798421973624381, 1798421973624381, NULL, '\001\247\001\001\011postponed');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377item\377', 'replaced', 1798421973624382, 1798421973624383, NULL, '\001\000\000\000\000\000\000\000-127-01a2ba4d8d30-53300e2811b6a989-1a.00000027\00017\012\011\012\015\012 \015 \015\011\012\011 \011\015\011\011\011\015\012\015\011\015 \011\011\015\012\015\011\012\011  \015 \015 \012\015\015 \015 \015\012  \012\015\015\011  \015  \011\011\012  \015 \015\011\015 \015\011\011\012  \015 \015 \015 \015 \015\012  \015 \015\011\012\011 \011\012 \015\011\015 \011\011\015 \012\011\015\011\011 \015 \015 \012\015\015 \015 \015\011\012 \015\011\015\011\011\011\012  \011\015\012 \011\015 \011\011\015 \012\011\015\011\011\011\015\011  \015 \015\011\012\012\011');
INSERT INTO ha.entry VALUES ('platform\377work\377exports\377ready\377', '127-01a2ba4d8d30-53300e2811b6a989-1a.00000027', 1798421973624383, 1798421973624383, NULL, '\001\243\001\001\010replaced');
INSERT INTO ha.entry VALUES ('platform\377job\377sync\377control\377', 'request', 1798421973624403, 1798421973624403, NULL, '{"by":"box-1","since":1798421974450}');
INSERT INTO ha.entry VALUES ('platform\377job\377cleanup\377runs\377', 'last', 1798421973624385, 1798421973624386, NULL, '{"due":0,"node":"box-1","token":1798421973625384,"began":1798421974331,"finished":1798421974333,"schedule":{"text":"every 1099511627776s","since":0}}');
INSERT INTO ha.entry VALUES ('platform\377store\377hactl.rollouts\377', 'packs', 1798421973624404, 1798421973624404, NULL, '{"versions":[{"number":1,"mark":"5d41402abc4b2a76","at_a_time":null,"by":"box-0","time":1798400000000,"note":null,"is_complete":true},{"number":2,"mark":"b9719d911017c592","at_a_time":3,"by":"box-1","time":1798400060000,"note":"new rules","is_complete":false}],"turns":{"box-0":{"version":2,"attempts":1,"phase":"due"},"box-2":{"version":2,"attempts":0,"phase":{"failed":"the check has failed"}},"box-3":{"version":2,"attempts":1,"phase":"running"}},"stopped_by":null}');
INSERT INTO ha.entry VALUES ('platform\377store\377hactl.rollout.packs\377', '1', 1798421973624405, 1798421973624405, NULL, 'v1');
INSERT INTO ha.entry VALUES ('platform\377store\377hactl.rollout.packs\377', '2', 1798421973624406, 1798421973624406, NULL, 'v2');
INSERT INTO ha.entry VALUES ('platform\377store\377hactl.rollouts\377', 'conf', 1798421973624407, 1798421973624407, NULL, '{"versions":[{"number":1,"mark":"7d793037a0760186","at_a_time":1,"by":"box-1","time":1798400120000,"note":null,"is_complete":false}],"turns":{},"stopped_by":"box-2"}');
INSERT INTO ha.entry VALUES ('platform\377store\377hactl.rollout.conf\377', '1', 1798421973624408, 1798421973624408, NULL, '{"mode": "fast"}');
INSERT INTO ha.entry VALUES ('platform\377group\377rollout.packs\377members\377', '53300e2811b6a989-43', 1798421973624409, 1798421973624409, 5994306669288794505, '{"node":"box-1","labels":{"mark":"b9719d911017c592","version.packs":"2"},"weight":1,"ready":true}');
INSERT INTO ha.entry VALUES ('platform\377job\377cleanup\377history\377', 'recent', 1798421973624385, 1798421973624396, NULL, '{"runs":[{"due":1798421974386,"node":"box-1","token":1798421973625393,"began":1798421974386,"finished":1798421974404,"failure":"timeout after 90s","timed_out":true,"requested_by":"box-2"},{"due":1798421974350,"node":"box-1","token":1798421973625388,"began":1798421974350,"finished":1798421974367,"failure":"disk is full","requested_by":"box-2"},{"due":0,"node":"box-1","token":1798421973625384,"began":1798421974331,"finished":1798421974333}],"last_success":1798421974333,"scheduled":1798421973625384,"served":1798421973624394,"upcoming":{"schedule":"every 1099511627776s","due":1099511627776000}}');
INSERT INTO ha.entry VALUES ('platform\377group\377rollout.packs\377ids\377box-1\377', 'member', 1798421973624409, 1798421973624409, 5994306669288794505, '{"member":"53300e2811b6a989-43","ttl_ms":60000}');
INSERT INTO ha.entry VALUES ('shop\377_ha\377', 'format', 1798421973624414, 1798421973624414, NULL, '{"format":1,"token_base":0}');
INSERT INTO ha.entry VALUES ('shop\377_ha\377nodes\377till\377', 'identity', 1798421973624415, 1798421973624415, 3613464057586506611, '{"ttl_ms":60000,"process":{"boot":"00000000-0000-0000-0000-000000000000","pid_namespace":"pid:[1]","time_namespace":"time:[1]","pid":27406,"started":1713843},"since":1798421974632}');
INSERT INTO ha.entry VALUES ('shop\377work\377billing\377worker\377', '32259a6a5915db73-1', 1798421973624416, 1798421973624416, 3613464057586506611, '\001\001\000');
INSERT INTO ha.entry VALUES ('shop\377work\377billing\377item\377', 'completed', 1798421973624417, 1798421973624417, NULL, '\001\000\000\000\000\000\000\000"127-01a2ba4d8e76-sql.663a7bee4e661\0001');
INSERT INTO ha.entry VALUES ('shop\377work\377billing\377claim\377', '32259a6a5915db73-1.00000002-5', 1798421973624419, 1798421973624419, NULL, '\001"127-01a2ba4d8e76-sql.663a7bee4e661\001\011completed');
INSERT INTO ha.entry VALUES ('shop\377work\377billing\377tally\377', '32259a6a5915db73-1', 1798421973624418, 1798421973624419, NULL, '\001\000\002\000\000');
INSERT INTO ha.entry VALUES ('shop\377work\377billing\377item\377', 'admitted', 1798421973624420, 1798421973624420, NULL, '\001\000\000\000\000\000\000\000"127-01a2ba4d8ebc-sql.663a7bee4e664\0002');
INSERT INTO ha.entry VALUES ('shop\377work\377billing\377ready\377', '127-01a2ba4d8ebc-sql.663a7bee4e664', 1798421973624420, 1798421973624420, NULL, '\001\001\001\010admitted');
INSERT INTO ha.entry VALUES ('shop\377work\377billing\377tally\377', 'sql', 1798421973624420, 1798421973624420, NULL, '\001\002\000\000\000');
INSERT INTO ha.namespace VALUES ('', 1798421973624281, '1970-01-01 00:00:00+00', '00:00:00', '-infinity');
INSERT INTO ha.namespace VALUES ('platform\377', 1798421973624282, '1970-01-01 00:00:00+00', '00:01:00', '2026-12-28 01:40:03.640707+00');
INSERT INTO ha.namespace VALUES ('shop\377', 1798421973624413, '1970-01-01 00:00:00+00', '00:01:00', '2026-12-28 01:40:04.615142+00');
INSERT INTO ha.outbox OVERRIDING SYSTEM VALUE VALUES ('shop\377work\377billing\377', 3, 'in the outbox', '3', '2026-12-28 01:39:34.736061+00');
INSERT INTO ha.receipt VALUES (5994306669288794505, 1, 1798421973624292);
INSERT INTO ha.receipt VALUES (3558152697562645913, 1, 1798421973624293);
INSERT INTO ha.receipt VALUES (7927151465625754379, 1, 1798421973624294);
INSERT INTO ha.receipt VALUES (5994306669288794505, 2, 1798421973624295);
INSERT INTO ha.receipt VALUES (3558152697562645913, 2, 1798421973624296);
INSERT INTO ha.receipt VALUES (7927151465625754379, 2, 1798421973624297);
INSERT INTO ha.receipt VALUES (5994306669288794505, 3, 1798421973624298);
INSERT INTO ha.receipt VALUES (3558152697562645913, 3, 1798421973624299);
INSERT INTO ha.receipt VALUES (7927151465625754379, 3, 1798421973624300);
INSERT INTO ha.receipt VALUES (5994306669288794505, 4, 1798421973624301);
INSERT INTO ha.receipt VALUES (3558152697562645913, 4, 1798421973624302);
INSERT INTO ha.receipt VALUES (7927151465625754379, 4, 1798421973624303);
INSERT INTO ha.receipt VALUES (3558152697562645913, 5, 1798421973624304);
INSERT INTO ha.receipt VALUES (3558152697562645913, 6, 1798421973624305);
INSERT INTO ha.receipt VALUES (5994306669288794505, 5, 1798421973624306);
INSERT INTO ha.receipt VALUES (3558152697562645913, 7, 1798421973624307);
INSERT INTO ha.receipt VALUES (5994306669288794505, 6, 1798421973624308);
INSERT INTO ha.receipt VALUES (3558152697562645913, 8, 1798421973624309);
INSERT INTO ha.receipt VALUES (7927151465625754379, 5, 1798421973624310);
INSERT INTO ha.receipt VALUES (5994306669288794505, 7, 1798421973624311);
INSERT INTO ha.receipt VALUES (3558152697562645913, 9, 1798421973624312);
INSERT INTO ha.receipt VALUES (5994306669288794505, 8, 1798421973624313);
INSERT INTO ha.receipt VALUES (5994306669288794505, 9, 1798421973624314);
INSERT INTO ha.receipt VALUES (3558152697562645913, 10, 1798421973624315);
INSERT INTO ha.receipt VALUES (3558152697562645913, 11, 1798421973624316);
INSERT INTO ha.receipt VALUES (5994306669288794505, 10, 1798421973624317);
INSERT INTO ha.receipt VALUES (3558152697562645913, 12, 1798421973624318);
INSERT INTO ha.receipt VALUES (5994306669288794505, 11, 1798421973624319);
INSERT INTO ha.receipt VALUES (3558152697562645913, 13, 1798421973624320);
INSERT INTO ha.receipt VALUES (5994306669288794505, 12, 1798421973624321);
INSERT INTO ha.receipt VALUES (5994306669288794505, 13, 1798421973624322);
INSERT INTO ha.receipt VALUES (5994306669288794505, 14, 1798421973624323);
INSERT INTO ha.receipt VALUES (5994306669288794505, 15, 1798421973624324);
INSERT INTO ha.receipt VALUES (5994306669288794505, 16, 1798421973624325);
INSERT INTO ha.receipt VALUES (5994306669288794505, 17, 1798421973624326);
INSERT INTO ha.receipt VALUES (5994306669288794505, 18, 1798421973624327);
INSERT INTO ha.receipt VALUES (5994306669288794505, 19, 1798421973624328);
INSERT INTO ha.receipt VALUES (5994306669288794505, 20, 1798421973624329);
INSERT INTO ha.receipt VALUES (3558152697562645913, 14, 1798421973624330);
INSERT INTO ha.receipt VALUES (3558152697562645913, 15, 1798421973624331);
INSERT INTO ha.receipt VALUES (3558152697562645913, 16, 1798421973624332);
INSERT INTO ha.receipt VALUES (3558152697562645913, 17, 1798421973624333);
INSERT INTO ha.receipt VALUES (5994306669288794505, 21, 1798421973624334);
INSERT INTO ha.receipt VALUES (5994306669288794505, 22, 1798421973624335);
INSERT INTO ha.receipt VALUES (5994306669288794505, 23, 1798421973624336);
INSERT INTO ha.receipt VALUES (5994306669288794505, 24, 1798421973624337);
INSERT INTO ha.receipt VALUES (3558152697562645913, 18, 1798421973624338);
INSERT INTO ha.receipt VALUES (3558152697562645913, 19, 1798421973624339);
INSERT INTO ha.receipt VALUES (5994306669288794505, 25, 1798421973624340);
INSERT INTO ha.receipt VALUES (5994306669288794505, 26, 1798421973624341);
INSERT INTO ha.receipt VALUES (5994306669288794505, 27, 1798421973624342);
INSERT INTO ha.receipt VALUES (5994306669288794505, 28, 1798421973624343);
INSERT INTO ha.receipt VALUES (5994306669288794505, 29, 1798421973624344);
INSERT INTO ha.receipt VALUES (5994306669288794505, 30, 1798421973624345);
INSERT INTO ha.receipt VALUES (3558152697562645913, 20, 1798421973624346);
INSERT INTO ha.receipt VALUES (3558152697562645913, 21, 1798421973624347);
INSERT INTO ha.receipt VALUES (3558152697562645913, 22, 1798421973624348);
INSERT INTO ha.receipt VALUES (3558152697562645913, 23, 1798421973624349);
INSERT INTO ha.receipt VALUES (5994306669288794505, 31, 1798421973624350);
INSERT INTO ha.receipt VALUES (5994306669288794505, 32, 1798421973624351);
INSERT INTO ha.receipt VALUES (5994306669288794505, 33, 1798421973624352);
INSERT INTO ha.receipt VALUES (3558152697562645913, 24, 1798421973624353);
INSERT INTO ha.receipt VALUES (3558152697562645913, 25, 1798421973624354);
INSERT INTO ha.receipt VALUES (5994306669288794505, 34, 1798421973624355);
INSERT INTO ha.receipt VALUES (5994306669288794505, 35, 1798421973624356);
INSERT INTO ha.receipt VALUES (5994306669288794505, 36, 1798421973624357);
INSERT INTO ha.receipt VALUES (5994306669288794505, 37, 1798421973624358);
INSERT INTO ha.receipt VALUES (5994306669288794505, 38, 1798421973624359);
INSERT INTO ha.receipt VALUES (3558152697562645913, 26, 1798421973624360);
INSERT INTO ha.receipt VALUES (3558152697562645913, 27, 1798421973624361);
INSERT INTO ha.receipt VALUES (3558152697562645913, 28, 1798421973624362);
INSERT INTO ha.receipt VALUES (3558152697562645913, 29, 1798421973624363);
INSERT INTO ha.receipt VALUES (3558152697562645913, 30, 1798421973624364);
INSERT INTO ha.receipt VALUES (3558152697562645913, 31, 1798421973624365);
INSERT INTO ha.receipt VALUES (3558152697562645913, 32, 1798421973624366);
INSERT INTO ha.receipt VALUES (5994306669288794505, 39, 1798421973624367);
INSERT INTO ha.receipt VALUES (5994306669288794505, 40, 1798421973624368);
INSERT INTO ha.receipt VALUES (5994306669288794505, 41, 1798421973624369);
INSERT INTO ha.receipt VALUES (5994306669288794505, 42, 1798421973624370);
INSERT INTO ha.receipt VALUES (5994306669288794505, 43, 1798421973624371);
INSERT INTO ha.receipt VALUES (5994306669288794505, 44, 1798421973624372);
INSERT INTO ha.receipt VALUES (5994306669288794505, 45, 1798421973624373);
INSERT INTO ha.receipt VALUES (5994306669288794505, 46, 1798421973624374);
INSERT INTO ha.receipt VALUES (5994306669288794505, 47, 1798421973624375);
INSERT INTO ha.receipt VALUES (5994306669288794505, 49, 1798421973624376);
INSERT INTO ha.receipt VALUES (5994306669288794505, 50, 1798421973624377);
INSERT INTO ha.receipt VALUES (5994306669288794505, 51, 1798421973624378);
INSERT INTO ha.receipt VALUES (5994306669288794505, 52, 1798421973624379);
INSERT INTO ha.receipt VALUES (5994306669288794505, 53, 1798421973624380);
INSERT INTO ha.receipt VALUES (5994306669288794505, 54, 1798421973624381);
INSERT INTO ha.receipt VALUES (5994306669288794505, 55, 1798421973624382);
INSERT INTO ha.receipt VALUES (5994306669288794505, 56, 1798421973624383);
INSERT INTO ha.receipt VALUES (5994306669288794505, 57, 1798421973624384);
INSERT INTO ha.receipt VALUES (5994306669288794505, 58, 1798421973624385);
INSERT INTO ha.receipt VALUES (5994306669288794505, 59, 1798421973624386);
INSERT INTO ha.receipt VALUES (5994306669288794505, 60, 1798421973624387);
INSERT INTO ha.receipt VALUES (5994306669288794505, 61, 1798421973624388);
INSERT INTO ha.receipt VALUES (3558152697562645913, 33, 1798421973624389);
INSERT INTO ha.receipt VALUES (5994306669288794505, 62, 1798421973624390);
INSERT INTO ha.receipt VALUES (5994306669288794505, 63, 1798421973624391);
INSERT INTO ha.receipt VALUES (5994306669288794505, 64, 1798421973624392);
INSERT INTO ha.receipt VALUES (5994306669288794505, 65, 1798421973624393);
INSERT INTO ha.receipt VALUES (3558152697562645913, 34, 1798421973624394);
INSERT INTO ha.receipt VALUES (5994306669288794505, 66, 1798421973624395);
INSERT INTO ha.receipt VALUES (5994306669288794505, 67, 1798421973624396);
INSERT INTO ha.receipt VALUES (5994306669288794505, 68, 1798421973624397);
INSERT INTO ha.receipt VALUES (3558152697562645913, 35, 1798421973624398);
INSERT INTO ha.receipt VALUES (3558152697562645913, 36, 1798421973624399);
INSERT INTO ha.receipt VALUES (3558152697562645913, 37, 1798421973624400);
INSERT INTO ha.receipt VALUES (3558152697562645913, 38, 1798421973624401);
INSERT INTO ha.receipt VALUES (3558152697562645913, 39, 1798421973624402);
INSERT INTO ha.receipt VALUES (5994306669288794505, 69, 1798421973624403);
INSERT INTO ha.receipt VALUES (5994306669288794505, 70, 1798421973624404);
INSERT INTO ha.receipt VALUES (5994306669288794505, 71, 1798421973624405);
INSERT INTO ha.receipt VALUES (5994306669288794505, 72, 1798421973624406);
INSERT INTO ha.receipt VALUES (5994306669288794505, 73, 1798421973624407);
INSERT INTO ha.receipt VALUES (5994306669288794505, 74, 1798421973624408);
INSERT INTO ha.receipt VALUES (5994306669288794505, 75, 1798421973624409);
INSERT INTO ha.receipt VALUES (3558152697562645913, 40, 1798421973624410);
INSERT INTO ha.receipt VALUES (7927151465625754379, 6, 1798421973624411);
INSERT INTO ha.receipt VALUES (3613464057586506611, 1, 1798421973624414);
INSERT INTO ha.receipt VALUES (3613464057586506611, 2, 1798421973624415);
INSERT INTO ha.receipt VALUES (3613464057586506611, 3, 1798421973624416);
INSERT INTO ha.receipt VALUES (3613464057586506611, 4, 1798421973624418);
INSERT INTO ha.receipt VALUES (3613464057586506611, 5, 1798421973624419);
INSERT INTO ha.session VALUES (5994306669288794505, 'platform\377', 'box-1', '00:01:00', '2026-12-28 01:40:33.737769+00', 0);
INSERT INTO ha.session VALUES (3558152697562645913, 'platform\377', 'box-2', '00:01:00', '2026-12-28 01:40:33.770295+00', 0);
INSERT INTO ha.session VALUES (7927151465625754379, 'platform\377', 'box-3', '00:01:00', '2026-12-28 01:40:33.802692+00', 0);
INSERT INTO ha.session VALUES (3613464057586506611, 'shop\377', 'till', '00:01:00', '2026-12-28 01:40:34.616228+00', 0);
INSERT INTO ha.watch VALUES (817873205689361675, 1, 'platform\377_ha\377wishes\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 1, 'platform\377_ha\377wishes\377', '');
INSERT INTO ha.watch VALUES (3263538404130923396, 1, 'platform\377_ha\377wishes\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 2, 'platform\377lock\377deploy\377', '53300e2811b6a989-1');
INSERT INTO ha.watch VALUES (3263538404130923396, 2, 'platform\377lock\377deploy\377', '31611906cad1c599-1');
INSERT INTO ha.watch VALUES (3263538404130923396, 3, 'platform\377lock\377config\377', '31611906cad1c599-2');
INSERT INTO ha.watch VALUES (3263538404130923396, 4, 'platform\377lock\377runners\377', '31611906cad1c599-3');
INSERT INTO ha.watch VALUES (3263538404130923396, 5, 'platform\377lock\377runners\377', '53300e2811b6a989-3');
INSERT INTO ha.watch VALUES (817873205689361675, 2, 'platform\377slot\377ports\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 3, 'platform\377slot\377ports\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 3, 'platform\377election\377timers\377record\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 4, 'platform\377election\377timers\377candidates\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 4, 'platform\377election\377timers\377record\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 5, 'platform\377election\377timers\377candidates\377', '');
INSERT INTO ha.watch VALUES (3263538404130923396, 6, 'platform\377election\377timers\377record\377', '');
INSERT INTO ha.watch VALUES (3263538404130923396, 7, 'platform\377election\377timers\377candidates\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 5, 'platform\377group\377crew\377members\377', '53300e2811b6a989-5');
INSERT INTO ha.watch VALUES (4909018221964274509, 6, 'platform\377group\377crew\377members\377', '31611906cad1c599-7');
INSERT INTO ha.watch VALUES (4909018221964274509, 7, 'platform\377partition\377sensors\377members\377', '31611906cad1c599-8');
INSERT INTO ha.watch VALUES (817873205689361675, 7, 'platform\377partition\377sensors\377members\377', '53300e2811b6a989-6');
INSERT INTO ha.watch VALUES (4909018221964274509, 8, 'platform\377partition\377sensors\377assigned\377', '31611906cad1c599-8');
INSERT INTO ha.watch VALUES (4909018221964274509, 9, 'platform\377partition\377sensors\377acks\377', '31611906cad1c599-8');
INSERT INTO ha.watch VALUES (4909018221964274509, 10, 'platform\377partition\377sensors\377record\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 11, 'platform\377partition\377sensors\377candidates\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 8, 'platform\377partition\377sensors\377assigned\377', '53300e2811b6a989-6');
INSERT INTO ha.watch VALUES (817873205689361675, 9, 'platform\377partition\377sensors\377acks\377', '53300e2811b6a989-6');
INSERT INTO ha.watch VALUES (817873205689361675, 10, 'platform\377partition\377sensors\377record\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 11, 'platform\377partition\377sensors\377candidates\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 12, 'platform\377partition\377sensors\377members\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 13, 'platform\377partition\377sensors\377status\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 14, 'platform\377partition\377sensors\377acks\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 15, 'platform\377partition\377sensors\377assigned\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 12, 'platform\377work\377jobs\377worker\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 13, 'platform\377work\377jobs\377control\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 16, 'platform\377work\377jobs\377worker\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 17, 'platform\377work\377jobs\377control\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 14, 'platform\377job\377report\377record\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 15, 'platform\377job\377report\377candidates\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 22, 'platform\377work\377calls\377worker\377', '');
INSERT INTO ha.watch VALUES (4909018221964274509, 23, 'platform\377work\377calls\377control\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 18, 'platform\377work\377exports\377worker\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 19, 'platform\377work\377exports\377control\377', '');
INSERT INTO ha.watch VALUES (817873205689361675, 26, 'platform\377group\377rollout.packs\377members\377', '53300e2811b6a989-43');
INSERT INTO ha.watch VALUES (4909018221964274509, 26, 'platform\377group\377rollout.packs\377members\377', '31611906cad1c599-24');
INSERT INTO ha.watch VALUES (3263538404130923396, 8, 'platform\377group\377rollout.packs\377members\377', '6e02e64215571b0b-5');
INSERT INTO ha.watch VALUES (4187059780058823064, 1, 'shop\377_ha\377wishes\377', '');
INSERT INTO ha.watch VALUES (4187059780058823064, 2, 'shop\377work\377billing\377worker\377', '');
INSERT INTO ha.watch VALUES (4187059780058823064, 3, 'shop\377work\377billing\377control\377', '');
INSERT INTO ha.watcher VALUES (817873205689361675, 'platform\377', 5994306669288794505, '2026-12-28 01:40:03.771265+00');
INSERT INTO ha.watcher VALUES (4909018221964274509, 'platform\377', 3558152697562645913, '2026-12-28 01:40:03.800655+00');
INSERT INTO ha.watcher VALUES (3263538404130923396, 'platform\377', 7927151465625754379, '2026-12-28 01:40:03.834567+00');
INSERT INTO ha.watcher VALUES (4187059780058823064, 'shop\377', 3613464057586506611, '2026-12-28 01:40:04.64874+00');
INSERT INTO ha.witness VALUES ('', '2026-12-28 01:39:33.532579+00', 16416, '726');
INSERT INTO ha.witness VALUES ('platform\377', '2026-12-28 01:39:33.532579+00', 16416, '727');
INSERT INTO ha.witness VALUES ('shop\377', '2026-12-28 01:39:33.532579+00', 16416, '1130');
INSERT INTO public.fences VALUES ('fence1-02010304776f726b0762696c6c696e67046974656d09636f6d706c65746564e1cc93f7fbf49803e1cc93f7fbf4980300000304776f726b0762696c6c696e6705636c61696d1d333232353961366135393135646237332d312e30303030303030322d35e3cc93f7fbf49803e3cc93f7fbf4980300');
SELECT pg_catalog.setval('ha.barrier', 1, true);
SELECT pg_catalog.setval('ha.outbox_position_seq', 3, true);
SELECT pg_catalog.setval('ha.revision', 1798421973624420, true);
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
REVOKE ALL ON FUNCTION ha.add(namespace text, work_set text, id text, payload jsonb) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.admit(space bytea, base bytea, only_ids bytea[], OUT rung bigint[], OUT is_full boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.apply(session bigint, first integer, last integer, txns integer[], revisions bigint[], kinds "char"[], places bytea[], names bytea[], contents bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.at_commit() FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.begin_generation(c ha.caller) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.certify(named bytea, until timestamp with time zone, ttl interval) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.check_fence(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.claim_guards(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.collections(IN c ha.caller, IN prefix bytea, IN start bytea, IN most integer, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.commit(IN c ha.caller, IN epoch bigint, IN recipes bytea[], IN rounds integer[], IN operations bigint[], IN grants boolean[], IN last_steps integer[], IN last_pages integer[], IN txns integer[], IN kinds "char"[], IN places bytea[], IN names bytea[], IN stamps bigint[], IN contents bytea[], IN page_places bytea[], IN sorts "char"[], IN page_names bytea[], IN lows bigint[], IN highs bigint[], IN limits integer[], OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.complete(namespace text, fence text, result jsonb) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.count_admitted(tallies bytea, changed bigint, ready bigint, renewed bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.dismiss(named bytea, before timestamp with time zone, of_session bigint) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.end_session(IN c ha.caller, IN ended bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.enter(IN c ha.caller, IN mode text, INOUT state ha.state, INOUT bells bigint[], IN ids bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.fence(IN c ha.caller, IN stale bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.find(IN c ha.caller, IN sought bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.finish(named bytea, ended bigint) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.follow(IN c ha.caller, IN me bigint, IN oldest bigint, IN ended bigint[], IN begun bigint[], IN recipes bytea[], IN places bytea[], IN names bytea[], OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.formats() FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.gate(place bytea, name bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.guards(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.has_ended(value bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.hash(bytes bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.is_due(state ha.state, for_others boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.is_lost(c ha.caller, state ha.state) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.leave(IN c ha.caller, IN state ha.state, IN bells bigint[], INOUT numbers bigint[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.look(c ha.caller) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.micros(span interval) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.number(n bigint) FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.open(IN c ha.caller, IN id bigint, IN node bytea, IN micros bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.pack(tag bigint, created bigint, modified bigint, owner bigint, name bytea, value bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.pages(wanted integer[], places bytea[], sorts "char"[], names bytea[], lows bigint[], highs bigint[], limits integer[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.place(VARIADIC segments text[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.prepare(space bytea, mode text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_item(value bytea, OUT until text, OUT payload bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.read_number(bytes bytea, at integer) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.recipe_lock(recipe bytea) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.refuse() FROM PUBLIC;
REVOKE ALL ON PROCEDURE ha.renew(IN c ha.caller, IN needless_from bigint, IN needed_from bigint, OUT numbers bigint[], OUT entries bytea[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.require(guards ha.guard[]) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.result(namespace text, fence text) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.span(micros bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.tell(at_place bytea, named bytea, born bigint, changed bigint) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.tend(c ha.caller) FROM PUBLIC;
REVOKE ALL ON FUNCTION ha.unmark(steps integer[], places bytea[], names bytea[], contents bytea[]) FROM PUBLIC;
