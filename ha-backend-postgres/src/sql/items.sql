
-- Items in the transactions of users: `complete` and `result`. This file knows the stored form of an item.

-- Reads a stored item: eight numbers, two texts, and the payload with its headers. The first text of
-- a done item is the end of its retention, in hexadecimal milliseconds. An item with a key begins with
-- the number 2, its key and its position. After the number 3, one more number follows those.
create or replace function ha.read_item(value bytea, out until text, out payload bytea)
language plpgsql immutable as $$
declare n bigint[] := '{0,0}';
begin
    if get_byte(value, 0) in (2, 3) then
        n := ha.read_number(value, 1);
        n := ha.read_number(value, (n[2] + n[1])::int);
        if get_byte(value, 0) = 3 then n := ha.read_number(value, n[2]::int); end if;
    end if;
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
