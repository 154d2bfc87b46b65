
-- Items in the transactions of users: `complete`, `result` and `add`. This file knows the stored
-- form of a work-set.

-- Reads a stored item: eight numbers, two texts, and the payload with its headers. The first text of
-- a done item is the end of its retention, in hexadecimal milliseconds.
create or replace function ha.read_item(value bytea, out until text, out payload bytea)
language plpgsql immutable as $$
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
create or replace function ha.has_ended(value bytea) returns bool language sql immutable as $$
    select substr(value, 1, 2) = E'\\x0101'
$$;

-- The guards of a claim. The first one is that of its item.
create or replace function ha.claim_guards(namespace text, fence text) returns ha.guard[]
language plpgsql stable as $$
declare guards ha.guard[] := ha.guards(namespace, fence);
begin
    if (guards[1]).place not like E'%\\377work\\377%\\377item\\377'::bytea
        or (guards[1]).modified is null then
        raise invalid_parameter_value using message = 'this is not the fence of a claim',
            hint = 'Other grants have check_fence. In a combined fence the claim comes first.';
    end if;
    return guards;
end $$;

-- The result with which this transaction or an earlier one has completed the item of this claim,
-- or null.
--
-- It must take no predicate lock. One on a page of `ha.completed` or on `ha.pending` would make
-- serializable transactions fail each other, although their items differ.
create or replace function ha.result(namespace text, fence text) returns jsonb language plpgsql
security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_tidscan = on as $$
declare
    item ha.guard := (ha.claim_guards(namespace, fence))[1];
    own tid[] := nullif(current_setting(
        format('toolkit.marks_%s_%s', 'ha.pending'::regclass::oid, ha.hash(item.name) & 63), true), '');
    mark jsonb;
begin
    select p.result into mark from ha.pending p
    where p.ctid = any (own) and (p.guards[1]).place = item.place and (p.guards[1]).name = item.name;
    if found then return mark; end if;
    if current_setting('transaction_isolation') <> 'serializable'
        or current_setting('transaction_read_only')::bool then
        return (select c.result from ha.completed c where c.place = item.place and c.name = item.name);
    end if;
    -- An insertion finds the row that it conflicts with, and takes no predicate lock for that. It
    -- is rolled back, so that it holds up no later claim. No mark is an empty array.
    begin
        insert into ha.completed as c values (item.place, item.name, '[]')
        on conflict (place, name) do update set result = jsonb_build_array(c.result)
        returning c.result -> 0 into mark;
        raise sqlstate 'HA003';
    exception when sqlstate 'HA003' then
        return mark;
    end;
end $$;

-- Like check_fence, and marks the item at COMMIT. Returns false if it has that mark already.
create or replace function ha.complete(namespace text, fence text, result jsonb default 'null') returns bool
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
declare
    guards ha.guard[] := ha.claim_guards(namespace, fence); locks bigint[] := ha.require(guards);
    -- Lists the rows of `ha.pending` with the marks of this transaction, for `ha.result`. A rollback
    -- to a savepoint resets it too. There are several lists, to keep each short in a large batch.
    list text :=
        format('toolkit.marks_%s_%s', 'ha.pending'::regclass::oid, ha.hash((guards[1]).name) & 63);
    address tid;
begin
    if octet_length(convert_to(result::text, 'UTF8')) > 32768 then
        raise program_limit_exceeded using message = 'a result has at most 32768 bytes of JSON';
    end if;
    if ha.result(namespace, fence) is not null then
        -- The caller is going to skip its work. If it writes anyway, the fence holds for that too.
        insert into ha.pending values (guards, locks, null);
        return false;
    end if;
    insert into ha.pending values (guards, locks, coalesce(result, 'null')) returning ctid into address;
    perform set_config(list, (nullif(current_setting(list, true), '')::tid[] || address)::text, true);
    return true;
end $$;

-- Deletes the marks of the items that `steps` are about to end, remove or replace. A retry, a rescue
-- and a redrive keep the payload, and so the mark. `revisions` shows which transactions are applied.
create or replace function ha.delete_marks(steps ha.step[], revisions bigint[]) returns void
language plpgsql as $$
begin
    delete from ha.completed where ctid = any (array(
        select (
            select ctid from ha.completed mark where place = step.place and name = step.name
            and case when kind = 'delete' or ha.has_ended(step.value) then true else (
                select (ha.read_item(e.value)).payload <> (ha.read_item(step.value)).payload
                from ha.entry e where e.place = mark.place and e.name = mark.name) end)
        from unnest(steps) step where kind in ('update', 'delete') and revisions[txn] is not null));
end $$;

-- Headers as the core stores them behind a payload: a line feed, then their JSON as white space.
create or replace function ha.encode_headers(headers jsonb) returns bytea language plpgsql stable as $$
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
end $$;

-- Adds an item if the transaction commits. It writes only the outbox, so it locks no work-set.
create or replace function ha.add(namespace text, work_set text, id text, payload jsonb,
    priority int default 0, delay interval default null, headers jsonb default null,
    not_before timestamptz default null) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    -- The text of a jsonb never ends in white space. The core reserves that part of a payload.
    json bytea := convert_to(coalesce(payload, 'null')::text, 'UTF8');
    start timestamptz := greatest(clock_timestamp() + delay, not_before);
    due bigint := 0; name text;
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
    if priority not between -128 and 127 then
        raise invalid_parameter_value using message = 'a priority is a number from -128 to 127';
    end if;
    if start > clock_timestamp() then
        due := least(ceil(extract(epoch from start) * 1000), (1::bigint << 48) - 1);
    end if;
    -- These stand in front of the payload, behind a byte that begins no JSON. Adding columns would
    -- have to wait for each open transaction that has added an item, and for `pg_dump`.
    if priority <> 0 or due <> 0 then
        json := E'\\x00'::bytea || ha.number(coalesce(priority, 0) & 255) || ha.number(due) || json;
    end if;
    insert into ha.outbox (work_set, id, payload)
    values (ha.place(namespace, 'work', add.work_set), convert_to(add.id, 'UTF8'),
        json || ha.encode_headers(headers));
end $$;

-- Counts items that have become ready, of which `renewed` were done. A worker that takes this tally
-- over compares only `created`, so it is replaced, not updated.
create or replace function ha.count_admitted(tallies bytea, changed bigint, ready bigint, renewed bigint)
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
    insert into ha.entry values (tallies, 'sql', changed, changed, null, E'\\x01'::bytea
        || ha.number(2 * ready) || ha.number(0) || ha.number(greatest(2 * renewed - 1, 0)) || ha.number(0));
    return ha.send_change(tallies, 'sql', changed, changed);
end $$;

-- Reads the `payload` of a row of the outbox. `priority` is its stored form, from 0 to 255.
create or replace function ha.read_addition(inout payload bytea, out priority int, out due bigint)
language plpgsql immutable as $$
declare n bigint[];
begin
    priority := 0;
    due := 0;
    if get_byte(payload, 0) <> 0 then return; end if;
    n := ha.read_number(payload, 1);
    priority := n[1];
    n := ha.read_number(payload, n[2]::int);
    due := n[1];
    payload := substr(payload, n[2]::int + 1);
end $$;

-- Turns rows of the outbox into open items and their lists, as the core would write them. It takes
-- the first rows, or those with `only_ids`. A row is dropped if its id exists, unless that item has
-- ended and its retention is over.
create or replace function ha.admit_outbox(space bytea, base bytea, only_ids bytea[],
    out watchers bigint[], out is_full bool) language plpgsql as $$
declare
    items bytea := base || ha.place('item');
    clock text := lpad(to_hex(ha.micros(clock_timestamp() - to_timestamp(0)) / 1000), 16, '0');
    revision bigint; born bigint; new ha.outbox; added record; item bytea;
    taken int := 0; renewed int := 0; bytes int := 0;
    -- The time in the names of the lists in `ready`, and their end, which no worker has.
    since text; suffix text; rank text; list bytea;
    -- For each new item.
    lists bytea[]; is_delayed bool[]; ids bytea[]; sizes int[];
begin
    perform pg_advisory_xact_lock(ha.hash(space), ha.recipe_lock(base));
    is_full := false;
    revision := nextval('ha.revision');
    suffix := 'sql.' || to_hex(revision);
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
        added := ha.read_addition(new.payload);
        since := coalesce(since, lpad(to_hex(ha.micros(new.added - to_timestamp(0)) / 1000), 12, '0'));
        rank := lpad(((127 - added.priority) & 255)::text, 3, '0');
        list := convert_to(case when added.due = 0 then concat_ws('-', rank, since, suffix)
            else concat_ws('-', lpad(to_hex(added.due), 12, '0'), rank, suffix) end, 'UTF8');
        item := E'\\x0100'::bytea || ha.number(added.priority) || E'\\x000000'::bytea || ha.number(added.due)
            || E'\\x00'::bytea || ha.number(length(list)) || list || E'\\x00'::bytea || added.payload;
        -- `do update` would wait for a user's transaction that has locked the item.
        insert into ha.entry values (items, new.id, revision, revision, null, item)
        on conflict do nothing returning created into born;
        if not found then
            update ha.entry e set value = item, modified = revision where place = items and name = new.id
              and case when ha.has_ended(e.value) then (ha.read_item(e.value)).until < clock collate "C" end
            returning created into born;
            continue when not found;
            renewed := renewed + 1;
        end if;
        lists := lists || list;
        is_delayed := is_delayed || (added.due <> 0);
        ids := ids || new.id;
        sizes := sizes || length(added.payload);
        bytes := bytes + length(added.payload);
        watchers := watchers || ha.send_change(items, new.id, born, revision);
    end loop;
    if ids is null then return; end if;
    with listed as (
        insert into ha.entry
        select base || ha.place(case when delayed then 'later' else 'ready' end), name, revision, revision, null,
            E'\\x01'::bytea || ha.number(sum(size)) || ha.number(count(*))
                || string_agg(ha.number(length(id)) || id, '' order by position)
        from unnest(lists, is_delayed, ids, sizes) with ordinality i (name, delayed, id, size, position)
        group by delayed, name returning place, name
    ) select watchers || array(select unnest(ha.send_change(place, name, revision, revision)) from listed)
    into watchers;
    watchers := watchers || ha.count_admitted(base || ha.place('tally'), revision, cardinality(ids), renewed);
    if true = any (is_delayed) then
        -- Waiting workers do not watch `later`. They read it when a worker leaves, since that one may
        -- have delayed an item. So they are told that a worker has come and gone.
        watchers := watchers || ha.send_change(base || ha.place('worker'), 'sql', revision, revision);
    end if;
end $$;
