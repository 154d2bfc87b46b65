
-- Chooses the items that a worker claims, as `Take::plan` in `ha-core` does. `Wanted` there describes
-- the names and values of the lists.

-- Reads a list and its first `wanted` ids. Those are the bytes from `ids_from` up to `ids_to`. A
-- malformed list counts as empty, so that the take deletes it.
create or replace function ha.read_list(list bytea, wanted int,
    out bytes bigint, out count bigint, out ids bytea[], out ids_from int, out ids_to int)
language plpgsql immutable as $$
declare n bigint[]; size int;
begin
    n := ha.read_number(list, 1);
    bytes := n[1];
    n := ha.read_number(list, n[2]::int);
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

-- A number with its sign in the lowest bit.
create or replace function ha.signed_number(n bigint) returns bytea language sql immutable as $$
    select ha.number((n << 1) # (n >> 63))
$$;

-- Returns the operations of a take, with their kinds and places, and the ids that it claims.
create or replace function ha.plan_take(take ha.take,
    out steps ha.step[], out kinds text[], out places bytea[], out ids bytea[]) language plpgsql as $$
declare
    txn int := (take.claim).txn; step ha.step;
    due ha.entry[]; next_due int := 1; list ha.entry; after bytea := '';
    content record; taken int; rest bigint; bytes numeric := 0; claim bytea := E'\\x01';
begin
    steps := '{}';
    ids := '{}';
    due := array(select e from ha.entry e where place = take.later and name < take.first_not_due
        order by name limit take.due_max + 1);
    if cardinality(due) > take.due_max and not take.is_sorted then
        take.items_max := 0;
    elsif cardinality(due) > 1 then
        due := array(select e from unnest(due) e order by substr(e.name, 14, 3), e.name);
    end if;
    while cardinality(ids) < take.items_max and cardinality(steps) < take.lists_max loop
        select * into list from ha.entry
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
        content := ha.read_list(list.value,
            case when list.name like '%-s' then 1 else take.items_max - cardinality(ids) end);
        bytes := bytes + content.bytes;
        exit when bytes > take.bytes_max and cardinality(steps) > 0;
        take.takes_suspect := take.takes_suspect and list.name not like '%-s';
        taken := cardinality(content.ids);
        rest := content.count - taken;
        steps := steps || row(txn, case when rest > 0 then 'update' else 'delete' end,
            list.place, list.name, list.created, list.modified,
            case when rest > 0 then E'\\x01'::bytea
                || ha.number(div(content.bytes::numeric * rest, content.count)::bigint)
                || ha.number(rest) || substr(list.value, content.ids_to + 1)
            else '' end)::ha.step;
        continue when taken = 0;
        ids := ids || content.ids;
        claim := claim || ha.number(length(list.name)) || list.name || ha.number(taken)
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
            || ha.signed_number(take.counts[1] - taken) || ha.signed_number(take.counts[2] + taken)
            || ha.signed_number(take.counts[3]) || ha.signed_number(take.counts[4]);
        steps := steps || step;
    end if;
    foreach step in array steps loop
        kinds := kinds || step.kind;
        places := places || step.place;
    end loop;
end $$;

-- The claimed items that exist, in their order.
create or replace function ha.read_claimed(claimed ha.claimed) returns ha.tagged_entry[] language plpgsql as $$
declare tag bigint := -claimed.txn; items bytea := claimed.place;
begin
    return array(
        select row(tag, id, created, modified, owner, value)::ha.tagged_entry
        from unnest(claimed.ids) id, lateral (select * from ha.entry where place = items and name = id offset 0) item);
end $$;
