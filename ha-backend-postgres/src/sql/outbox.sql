
-- The outbox of `ha.add`: rows that wait until a call *admits* them to their work-set. This file
-- knows the stored form of items, lists, tallies and the queues of keys.
--
-- An upgrade cannot add a column or an index, because that would wait for each open transaction that
-- has added an item. So the column `work_set` also sorts the rows into groups, and the index on it
-- finds the first rows of each. After the place of the work-set, it has:
--
--   nothing         the rows with priority 0, and all that earlier releases have added
--   00, then rank   the rows with a higher priority
--   01, then key    the rows with this key
--   02, then rank   the rows with a lower priority
--
-- A rank is one byte, 127 minus the priority. An urgent row with a key also has a *pointer* among the
-- urgent rows. The id of a pointer is the byte FF and the key, and its payload is the group of the key.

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

-- Whether the work-set at the place `base` has keys.
create or replace function ha.has_keys(base bytea) returns bool language plpgsql stable as $$
begin
    return exists (select from ha.entry where place = base || ha.place('control') and name = 'settings'
        and position('"keys":'::bytea in value) > 0);
end $$;

-- Choosing rows ------------------------------------------------------------------------------------

-- The first rows of the groups from `first` to `last`, in the order of the groups.
create or replace function ha.first_rows(first bytea, last bytea, most int) returns ha.outbox[]
language plpgsql as $$
begin
    return array(select o from ha.outbox o where work_set between first and last and position > 0
        order by work_set, position limit most);
end $$;

-- The first rows of one group, up to the position `last`.
create or replace function ha.rows_up_to(of_group bytea, last bigint, most int) returns ha.outbox[]
language plpgsql as $$
begin
    return array(select o from ha.outbox o where work_set = of_group and position > 0 and position <= last
        order by position limit most);
end $$;

-- A time as the names of lists have it.
create or replace function ha.hex_millis(at timestamptz) returns text language sql immutable as $$
    select lpad(to_hex(ha.micros(at - to_timestamp(0)) / 1000), 12, '0')
$$;

-- Whether the stored item `value` has ended, and its retention is over.
create or replace function ha.has_expired(value bytea) returns bool language sql stable as $$
    select case when ha.has_ended(value) then (ha.read_item(value)).until < '0000' || ha.hex_millis(now()) collate "C"
        else false end
$$;

-- The rows that a call needs, because it reads or creates the items `ids`. A row with a key
-- needs the earlier rows of that key, unless it is a duplicate.
create or replace function ha.rows_of_ids(base bytea, ids bytea[]) returns ha.outbox[] language plpgsql as $$
declare rows ha.outbox[] := '{}'; one ha.outbox;
begin
    for one in
        select o.* from (select distinct unnest(ids)) wanted (name), lateral (
            select * from ha.outbox where id = name and work_set >= base and work_set < base || E'\\x03'::bytea
            limit 1) o
    loop
        if substr(one.work_set, length(base) + 1, 1) = E'\\x01' and not exists (select from ha.entry
            where place = base || ha.place('keyed', 'item') and name = one.id and not ha.has_expired(value))
        then
            return rows || ha.rows_up_to(one.work_set, one.position, 100);
        end if;
        rows := rows || one;
    end loop;
    return rows;
end $$;

-- The rows of the keys behind the group `after`, about `most` in all. The keys take turns, so that a key
-- with many rows holds up no other.
create or replace function ha.rows_of_next_keys(base bytea, inout after bytea, most int, out rows ha.outbox[])
language plpgsql as $$
declare groups bytea[] := '{}'; next bytea;
begin
    while cardinality(groups) < most loop
        select work_set into next from ha.outbox
        where work_set > greatest(after, base || E'\\x01'::bytea) and work_set < base || E'\\x02'::bytea
          and position > 0
        order by work_set, position limit 1;
        exit when not found and (after = '' or cardinality(groups) > 0);
        if found then groups := groups || next; end if;
        after := coalesce(next, '');
    end loop;
    rows := array(select o from unnest(groups) of_key, lateral (
        select o from ha.outbox o where work_set = of_key and position > 0
        order by position limit most / greatest(cardinality(groups), 1)) first order by (o).position);
    if cardinality(groups) < most then after := ''; end if;
end $$;

-- The first urgent rows. Each pointer comes behind the first rows of its key, and only once.
create or replace function ha.urgent_rows(base bytea, out rows ha.outbox[], out first ha.outbox)
language plpgsql as $$
declare one ha.outbox; pointers bytea[] := '{}';
begin
    rows := '{}';
    foreach one in array ha.first_rows(base || E'\\x00'::bytea, base || E'\\x00ff'::bytea, 100) loop
        if cardinality(rows) = 0 then first := one; end if;
        continue when one.id = any (pointers);
        if get_byte(one.id, 0) = 255 then
            pointers := pointers || one.id;
            rows := rows || ha.rows_up_to(one.payload, one.position, 10);
        end if;
        rows := rows || one;
        exit when cardinality(rows) >= 100;
    end loop;
end $$;

-- The next rows that are not urgent, and the group of the last key that has had its turn.
create or replace function ha.ordinary_rows(base bytea, inout last_key bytea, out rows ha.outbox[])
language plpgsql as $$
declare of_keys record;
begin
    rows := ha.first_rows(base, base, 100);
    of_keys := ha.rows_of_next_keys(base, last_key, greatest(100 - cardinality(rows), 50));
    last_key := of_keys.after;
    rows := rows[:100 - cardinality(of_keys.rows)] || of_keys.rows;
    if cardinality(rows) = 0 then
        rows := ha.first_rows(base || E'\\x02'::bytea, base || E'\\x03'::bytea, 100);
    end if;
end $$;

-- Whether the largest claim finds enough ready items that rank before the row `next`.
create or replace function ha.has_enough_ready(base bytea, next ha.outbox) returns bool language plpgsql as $$
declare
    rank int := case when substr(next.work_set, length(base) + 1, 1) in (E'\\x00', E'\\x02')
        then get_byte(next.work_set, length(base) + 1) else 127 end;
    behind bytea := convert_to(lpad(rank::text, 3, '0') || '-' || ha.hex_millis(next.added) || '.', 'UTF8');
    list bytea; items bigint := 0;
begin
    for list in select value from ha.entry
        where place = ha.items_base(base) || ha.place('ready') and name < behind order by name limit 200
    loop
        items := items + (ha.read_list(list, 0)).count;
        if items >= 200 then return true; end if;
    end loop;
    return false;
end $$;

-- The next rows by priority, and the group of the last key that has had its turn. With `is_lazy`, rows
-- wait while enough items are ready.
create or replace function ha.next_rows(base bytea, is_lazy bool, inout last_key bytea, out rows ha.outbox[])
language plpgsql as $$
declare urgent record := ha.urgent_rows(base); ordinary record;
begin
    rows := urgent.rows;
    if is_lazy and cardinality(rows) > 0 and ha.has_enough_ready(base, urgent.first) then
        rows := '{}';
    elsif cardinality(rows) < 100 then
        ordinary := ha.ordinary_rows(base, last_key);
        if cardinality(ordinary.rows) > 0 and not (is_lazy and ha.has_enough_ready(base, ordinary.rows[1])) then
            rows := rows || ordinary.rows;
            last_key := ordinary.last_key;
        end if;
    end if;
end $$;

-- Admitting rows -----------------------------------------------------------------------------------

-- The place below which the work-set at `base` has its items and lists.
create or replace function ha.items_base(base bytea) returns bytea language sql stable as $$
    select case when ha.has_keys(base) then base || ha.place('keyed') else base end
$$;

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

-- Deletes the row `one`, and later rows with its id. Returns how many that were, and whether `one` was the
-- first with its id. If not, the first one stays.
create or replace function ha.take_row(base bytea, one ha.outbox, out rows bigint, out is_first bool)
language plpgsql as $$
begin
    with same as (
        select ctid, position, min(position) over () first from (
            select ctid, position from ha.outbox
            where id = one.id and work_set >= base and work_set < base || E'\\x03'::bytea limit 10000) some_rows
    ), deleted as (
        delete from ha.outbox where ctid = any (array(
            select ctid from same where position > first or position = one.position))
        returning position
    ) select count(*), coalesce(bool_or(position = one.position) and min(position) = (select min(first) from same), false)
    into rows, is_first from deleted;
end $$;

-- Deletes the pointers to a key whose first rows were just admitted. If they point at more rows, a new one
-- goes to the end of their group. Returns by how many rows the outbox has shrunk.
create or replace function ha.take_pointers(pointer ha.outbox) returns bigint language plpgsql as $$
declare rows bigint; last bigint;
begin
    with deleted as (
        delete from ha.outbox where ctid = any (array(
            select ctid from ha.outbox where id = pointer.id and work_set = pointer.work_set limit 10000))
        returning position
    ) select count(*), max(position) into rows, last from deleted;
    if cardinality(ha.rows_up_to(pointer.payload, last, 1)) = 0 then return rows; end if;
    insert into ha.outbox (work_set, id, payload) values (pointer.work_set, pointer.id, pointer.payload);
    return rows - 1;
end $$;

-- Puts `id` at the end of the queue of `key`, whose tail has the value `tail`. A full tail becomes a page.
create or replace function ha.append_to_queue(keyed bytea, key bytea, tail bytea, id bytea, revision bigint)
returns void language plpgsql as $$
declare start bigint[] := ha.read_number(tail, 1); count bigint[] := ha.read_number(tail, start[2]::int);
begin
    tail := E'\\x01'::bytea || ha.number(start[1]) || ha.number(count[1] + 1)
        || substr(tail, count[2]::int + 1) || ha.number(length(id)) || id;
    if count[1] + 1 = 32 then
        insert into ha.entry values (keyed || ha.place('page'),
            key || convert_to('/' || to_hex(start[1] / 32), 'UTF8'), revision, revision, null, tail);
        tail := E'\\x01'::bytea || ha.number(start[1] + 32) || ha.number(0);
    end if;
    insert into ha.entry values (keyed || ha.place('tail'), key, revision, revision, null, tail)
    on conflict (place, name) do update set value = excluded.value, modified = revision;
end $$;

-- Stores `item` unless its id exists. An item whose retention is over does not count. `born` is null if
-- nothing was stored.
create or replace function ha.store_item(items bytea, id bytea, item bytea, revision bigint,
    out born bigint, out is_renewed bool) language plpgsql as $$
begin
    -- `do update` would wait for a user's transaction that has locked the item.
    insert into ha.entry values (items, id, revision, revision, null, item)
    on conflict do nothing returning created into born;
    is_renewed := not found;
    if is_renewed then
        update ha.entry e set value = item, modified = revision
        where place = items and name = id and ha.has_expired(e.value)
        returning created into born;
    end if;
end $$;

-- Turns `rows` into items and their lists, as the core would write them, as far as they fit into one list.
-- Returns how many rows it has deleted, and by how much the items change the counts of ready, done and dead.
create or replace function ha.admit_rows(base bytea, rows ha.outbox[], revision bigint,
    out watchers bigint[], out taken bigint, out ready bigint, out done bigint, out dead bigint)
language plpgsql as $$
declare
    home bytea := ha.items_base(base); items bytea := home || ha.place('item'); tails bytea := home || ha.place('tail');
    -- The time in the names of the lists in `ready`, and their end, which no worker has.
    since text := ha.hex_millis(rows[1].added); suffix text := 'sql.' || to_hex(revision);
    new ha.outbox; removed record; added record; stored record; rank text; list bytea; item bytea;
    key bytea; tail bytea; n bigint[]; place_in_queue bigint; bytes int := 0; letter bytea;
    added_at bytea; wakes_workers bool := false;
    lost_keys constant bytea := 'it has a key, and its work-set was deleted before it was committed';
    -- For each item that goes into a list.
    lists bytea[]; is_delayed bool[]; ids bytea[]; sizes int[];
begin
    select 0, 0, 0, 0 into taken, ready, done, dead;
    foreach new in array rows loop
        exit when cardinality(ids) = 100 or bytes + length(new.payload) > 512 * 1024;
        if get_byte(new.id, 0) = 255 then
            taken := taken + ha.take_pointers(new);
            continue;
        end if;
        removed := ha.take_row(base, new);
        taken := taken + removed.rows;
        continue when not removed.is_first;
        added := ha.read_addition(new.payload);
        rank := lpad(((127 - added.priority) & 255)::text, 3, '0');
        list := convert_to(case when added.due = 0 then concat_ws('-', rank, since, suffix)
            else concat_ws('-', lpad(to_hex(added.due), 12, '0'), rank, suffix) end, 'UTF8');
        key := case when substr(new.work_set, length(base) + 1, 1) = E'\\x01' then substr(new.work_set, length(base) + 2) end;
        item := '';
        if key is not null and home <> base then
            tail := coalesce((select value from ha.entry where place = tails and name = key), E'\\x010000');
            n := ha.read_number(tail, 1);
            place_in_queue := n[1] + (ha.read_number(tail, n[2]::int))[1];
            item := E'\\x02'::bytea || ha.number(length(key)) || key || ha.number(place_in_queue);
            if place_in_queue > 0 then list := ''; end if;
        end if;
        added_at := ha.number(ha.micros(new.added - to_timestamp(0)) / 1000);
        letter := case when key is not null and home = base then added_at end;
        item := item || case when letter is null
            then E'\\x0100'::bytea || ha.number(added.priority) || E'\\x000000'::bytea || ha.number(added.due)
                || added_at || ha.number(length(list)) || list || E'\\x00'::bytea
            else E'\\x0102'::bytea || ha.number(added.priority) || E'\\x000000'::bytea || letter
                || added_at || E'\\x00'::bytea || ha.number(length(lost_keys)) || lost_keys
        end || added.payload;
        stored := ha.store_item(items, new.id, item, revision);
        continue when stored.born is null;
        watchers := watchers || ha.send_change(items, new.id, stored.born, revision);
        bytes := bytes + length(added.payload);
        done := done - stored.is_renewed::int;
        if letter is not null then
            insert into ha.entry values (base || ha.place('dead'), new.id, revision, revision, null,
                E'\\xff'::bytea || letter || lost_keys) on conflict do nothing;
            dead := dead + 1;
            continue;
        end if;
        ready := ready + 1;
        if key is not null then
            perform ha.append_to_queue(home, key, tail, new.id, revision);
            -- A tail that begins with 2 has room for this item. A notice makes a worker give it a turn.
            if get_byte(tail, 0) = 2 then
                insert into ha.entry values (home || ha.place('turn'), convert_to(suffix || '-' || ready, 'UTF8'),
                    revision, revision, null, E'\\x02'::bytea || ha.number(length(key)) || key || E'\\x0000'::bytea);
                wakes_workers := true;
            end if;
        end if;
        continue when list = '';
        lists := lists || list;
        is_delayed := is_delayed || (added.due <> 0);
        ids := ids || new.id;
        sizes := sizes || length(added.payload);
    end loop;
    if wakes_workers or true = any (is_delayed) then
        -- Waiting workers watch neither `later` nor the notices. They read both when a worker leaves. So they
        -- are told that a worker has come and gone.
        watchers := watchers || ha.send_change(base || ha.place('worker'), 'sql', revision, revision);
    end if;
    if ids is null then return; end if;
    with listed as (
        insert into ha.entry
        select home || ha.place(case when delayed then 'later' else 'ready' end), name, revision, revision, null,
            E'\\x01'::bytea || ha.number(sum(size)) || ha.number(count(*))
                || string_agg(ha.number(length(id)) || id, '' order by position)
        from unnest(lists, is_delayed, ids, sizes) with ordinality i (name, delayed, id, size, position)
        group by delayed, name returning place, name
    ) select watchers || array(select unnest(ha.send_change(place, name, revision, revision)) from listed)
    into watchers;
end $$;

-- Adds `counts` to the tally `sql`: ready, claimed, done and dead. A worker that takes this tally over
-- compares only `created`, so it is replaced, not updated.
create or replace function ha.add_to_tally(base bytea, revision bigint, counts bigint[]) returns bigint[]
language plpgsql as $$
declare tallies bytea := base || ha.place('tally'); earlier bytea; tally bytea := E'\\x01'; n bigint[] := '{0,1}';
begin
    delete from ha.entry where place = tallies and name = 'sql' returning value into earlier;
    for state in 1 .. 4 loop
        n := ha.read_number(coalesce(earlier, E'\\x0100000000'), n[2]::int);
        tally := tally || ha.signed_number(((n[1] >> 1) # -(n[1] & 1)) + counts[state]);
    end loop;
    insert into ha.entry values (tallies, 'sql', revision, revision, null, tally);
    return ha.send_change(tallies, 'sql', revision, revision);
end $$;

-- Whether a call has to look at the outbox of the work-set at `base`.
create or replace function ha.has_outbox(base bytea) returns bool language plpgsql as $$
begin
    return exists (select from ha.outbox where work_set >= base and work_set < base || E'\\x03'::bytea and position > 0)
        or exists (select from ha.entry where place = base || E'outbox\\377'::bytea and name = 'rows');
end $$;

-- Admits one batch of rows. `must_go_on` says that the call may need more of them, and `may_go_on` that
-- more are useful.
--
-- First come the rows of the `ids` that the call names. Then come those of the `keys` whose tails it writes,
-- until one of those tails has changed: the call then has a conflict, and so cannot overtake them. Then come
-- the other rows by priority. In a backlog they wait while enough items are ready, unless `is_eager`.
--
-- Rows that are left count as ready items, so that the work-set is not drained. The entry `outbox/rows` has
-- the number that is counted, then the group of the last key that has had its turn.
create or replace function ha.admit_batch(space bytea, base bytea, ids bytea[], inout keys bytea[], is_eager bool,
    out watchers bigint[], out must_go_on bool, out may_go_on bool) language plpgsql as $$
declare
    marks bytea := base || ha.place('outbox'); mark bytea; n bigint[] := '{0,0}'; last_key bytea; left_over bigint;
    rows ha.outbox[]; is_of_keys bool := false; chosen record; admitted record; revision bigint;
begin
    perform pg_advisory_xact_lock(ha.hash(space), ha.recipe_lock(base));
    select value into mark from ha.entry where place = marks and name = 'rows';
    if found then n := ha.read_number(mark, 0); end if;
    last_key := coalesce(substr(mark, n[2]::int + 1), '');
    rows := ha.rows_of_ids(base, ids);
    if cardinality(rows) = 0 then
        rows := array(select unnest(ha.first_rows(of_key, of_key, 100))
            from unnest(keys) key, lateral (select base || E'\\x01'::bytea || key) groups (of_key) limit 100);
        is_of_keys := cardinality(rows) > 0;
    end if;
    must_go_on := cardinality(rows) > 0;
    may_go_on := false;
    if not must_go_on then
        chosen := ha.next_rows(base, mark is not null and not is_eager, last_key);
        rows := chosen.rows;
        last_key := chosen.last_key;
        if cardinality(rows) = 0 and cardinality(ha.first_rows(base, base || E'\\x03'::bytea, 1)) > 0 then return; end if;
    end if;
    revision := nextval('ha.revision');
    admitted := ha.admit_rows(base, rows, revision);
    if is_of_keys and admitted.ready > 0 then keys := '{}'; end if;
    may_go_on := cardinality(ha.first_rows(base, base || E'\\x03'::bytea, 1)) > 0;
    left_over := case when may_go_on then n[1] - admitted.taken else 0 end;
    if may_go_on and left_over <= 0 then
        left_over := (select count(*) from (select from ha.outbox
            where work_set >= base and work_set < base || E'\\x03'::bytea and position > 0 limit 1000000) counted);
    end if;
    if left_over > 0 then
        insert into ha.entry values (marks, 'rows', revision, revision, null, ha.number(left_over) || last_key)
        on conflict (place, name) do update set value = excluded.value, modified = revision;
    elsif mark is not null then
        delete from ha.entry where place = marks and name = 'rows';
    end if;
    watchers := admitted.watchers;
    if (admitted.ready + left_over - n[1], admitted.done, admitted.dead) <> (0, 0, 0) then
        watchers := watchers || ha.add_to_tally(base, revision,
            array[admitted.ready + left_over - n[1], 0, admitted.done, admitted.dead]);
    end if;
end $$;

-- Admits rows for the call that reads `pages`. It begins and ends with the namespace locked in `mode`.
--
-- A commit has a page of the sort `commit`, and one for each tail that it writes and each item that it
-- creates. It admits one batch, so that a worker keeps its pace. Other calls admit for a quarter of
-- a second.
create or replace procedure ha.admit(caller ha.caller, base bytea, mode text, inout state ha.call_state,
    fence_locks bigint[], pages ha.page[]) language plpgsql as $$
declare
    ids bytea[]; keys bytea[]; lists_items bool; is_commit bool; batch record; goes_on bool := true;
    of_items bytea[] := array[base || ha.place('item'), base || ha.place('keyed', 'item')];
begin
    select array_agg(name) filter (where sort = 'only' and place = any (of_items)),
        array_agg(name) filter (where sort = 'tail' and place = base || ha.place('keyed', 'tail')),
        coalesce(bool_or(sort = 'name' and place = any (of_items)), false), coalesce(bool_or(sort = 'commit'), false)
    into ids, keys, lists_items, is_commit from unnest(pages);
    while goes_on and state.generation is not null loop
        batch := ha.admit_batch(caller.space, base, ids, keys, lists_items);
        keys := batch.keys;
        state.watchers := state.watchers || batch.watchers;
        goes_on := batch.may_go_on and (batch.must_go_on
            or (not is_commit and clock_timestamp() < statement_timestamp() + '250ms'));
        commit and chain;
        state := ha.lock_namespace(caller, mode, case when not goes_on then fence_locks end, state);
    end loop;
end $$;

-- The work-sets below the place `prefix` that have rows in the outbox.
create or replace function ha.work_sets_in_outbox(prefix bytea) returns bytea[] language plpgsql as $$
declare bases bytea[] := '{}'; start bytea := prefix; of_group bytea; size int;
begin
    loop
        select work_set into of_group from ha.outbox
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
