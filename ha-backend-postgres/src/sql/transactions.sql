
-- Fences in the transactions of users: `check_fence`, and the check at their COMMIT.

create or replace function ha.place(variadic segments text[]) returns bytea language sql stable as $$
    select string_agg(convert_to(segment, 'UTF8') || E'\\xff'::bytea, '' order by position)
    from unnest(segments) with ordinality parts (segment, position)
$$;

-- The core stores a number with seven bits in each byte, the lowest first.
create or replace function ha.number(n bigint) returns bytea language plpgsql immutable as $$
declare bytes bytea := '';
begin
    while n > 127 loop
        bytes := bytes || set_byte(E'\\x00', 0, (n & 127 | 128)::int);
        n := n >> 7;
    end loop;
    return bytes || set_byte(E'\\x00', 0, n::int);
end $$;

-- The number at the offset `at`, and the offset behind it.
create or replace function ha.read_number(bytes bytea, at int) returns bigint[]
language plpgsql immutable as $$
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

-- Reads the text of a `Fence`.
create or replace function ha.guards(namespace text, fence text) returns ha.guard[]
language plpgsql stable as $$
declare guards ha.guard[]; g ha.guard; bytes bytea; n bigint[]; kind bigint; parts int;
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
        kind := n[1];
        n := ha.read_number(bytes, n[2]::int);
        parts := least(n[1], length(bytes));
        g.place := '';
        g.name := convert_to(namespace, 'UTF8');
        for part in 0 .. parts loop
            g.place := g.place || g.name || E'\\xff'::bytea;
            n := ha.read_number(bytes, n[2]::int);
            n[1] := least(n[1], length(bytes));
            g.name := substr(bytes, n[2]::int + 1, n[1]::int);
            n[2] := n[2] + n[1];
        end loop;
        n := ha.read_number(bytes, n[2]::int);
        g.created := n[1];
        n := ha.read_number(bytes, n[2]::int);
        g.modified := case when kind not in (0, 2) then n[1] end;
        -- A term on two stores has an entry of one name in each of its sessions.
        if kind = 2 then
            select created into g.created from ha.entry where place = g.place and name = g.name;
        end if;
        -- The detail of a stamp, which is empty on this store.
        n := ha.read_number(bytes, n[2]::int);
        guards := guards || g;
    end loop;
    if guards is null or n[1] <> 0 or n[2] <> length(bytes) then
        raise invalid_parameter_value using message = 'this is not the whole text of a fence of this store';
    end if;
    return guards;
end $$;

create or replace function ha.refuse() returns void language plpgsql as $$
begin
    raise 'the grant is not held any more' using errcode = 'HA001',
        hint = 'Roll back and stop the work. If this happens every time, check the namespace.';
end $$;

-- Fails unless the guards hold now. It locks nothing. Returns the fence locks of their entries
-- and owners.
create or replace function ha.require(guards ha.guard[]) returns bigint[] language plpgsql as $$
declare g ha.guard; session bigint; locks bigint[];
begin
    foreach g in array guards loop
        select owner into session from ha.entry
        where place = g.place and name = g.name and created = g.created
          and modified = coalesce(g.modified, modified);
        if not found then perform ha.refuse(); end if;
        locks := locks || array[ha.fence_lock(g.place, g.name), session];
    end loop;
    return locks;
end $$;

-- From here to the end of the COMMIT no process can release, expire or take over the grant.
create or replace function ha.at_commit() returns trigger language plpgsql
security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_tidscan = on as $$
declare g ha.guard;
begin
    -- SET CONSTRAINTS can run this early. A client that freezes then must not keep the locks.
    perform set_config('idle_in_transaction_session_timeout', '1s', true),
        pg_advisory_xact_lock_shared(lock)
    from (select lock from unnest(new.gates) lock where lock is not null order by 1) locks;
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

-- Fails now if the grant is gone, and makes COMMIT fail if it is gone by then.
create or replace function ha.check_fence(namespace text, fence text) returns void language plpgsql
security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
declare guards ha.guard[] := ha.guards(namespace, fence);
begin
    insert into ha.pending values (guards, ha.require(guards), null);
end $$;
