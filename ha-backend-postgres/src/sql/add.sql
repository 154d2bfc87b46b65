
-- `ha.add`, and the *gate* at which a move stops it in one namespace.
--
-- A transaction shares the advisory lock of the gate, and then looks for the *stop row*: the row of the
-- outbox with the namespace as its work-set, the id FF and the position 0. A move commits that row, and then
-- waits for the lock. So it needs no lock of a table, and waits for no other namespace.
--
-- A move runs this file by itself if an earlier release has installed the routines.

-- Adds an item if the transaction commits. It writes only the outbox, so it locks no work-set.
create or replace function ha.add(namespace text, work_set text, id text, payload jsonb,
    priority int default 0, delay interval default null, headers jsonb default null,
    not_before timestamptz default null, key text default null) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off as $$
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
    space := ha.place(namespace);
    gate := hashtextextended(encode(space, 'hex'), 'ha.outbox'::regclass::oid::bigint);
    -- A rollback to a savepoint resets the setting together with the lock.
    if current_setting('toolkit.passed_gate', true) is distinct from gate::text then
        perform pg_advisory_xact_lock_shared(gate);
        if sees_commits then
            is_stopped := exists (select from ha.outbox o where o.id = E'\\xff' and o.work_set = space);
        else
            -- An insertion finds a row that is newer than the snapshot, and takes no predicate lock.
            begin
                insert into ha.outbox (work_set, position, id, payload) overriding system value
                values (space, 0, E'\\xff', '');
                raise sqlstate 'HA003';
            exception
                when unique_violation then is_stopped := true;
                when sqlstate 'HA003' then null;
            end;
        end if;
        if is_stopped then
            -- An earlier release leaves the row behind when it opens the namespace.
            delete from ha.outbox o where o.id = E'\\xff' and o.work_set = space and not exists (
                select from ha.entry e where e.place = space || ha.place('_ha') and e.name = 'format'
                  and position('"closed":'::bytea in e.value) > 0);
            if not found and (not sees_commits
                or exists (select from ha.outbox o where o.id = E'\\xff' and o.work_set = space)) then
                raise 'the namespace is closed here, because it moves to or from another store'
                    using errcode = 'HA004', hint = 'Add the item to the store that has the namespace after the move.';
            end if;
        end if;
        perform set_config('toolkit.passed_gate', gate::text, true);
    end if;
    base := ha.place(namespace, 'work', add.work_set);
    if key is not null then
        if octet_length(convert_to(key, 'UTF8')) not between 1 and 180 then
            raise invalid_parameter_value using message = 'a key has 1 to 180 bytes';
        end if;
        if not ha.has_keys(base) then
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
        json := E'\\x00'::bytea || ha.number(coalesce(priority, 0) & 255) || ha.number(due) || json;
    end if;
    if priority <> 0 then
        by_rank := base || set_byte(case when priority > 0 then E'\\x0000'::bytea else E'\\x0200' end, 1, 127 - priority);
    end if;
    insert into ha.outbox (work_set, id, payload)
    values (coalesce(by_key, by_rank, base), convert_to(add.id, 'UTF8'), json || ha.encode_headers(headers));
    if key is not null and priority > 0 then
        insert into ha.outbox (work_set, id, payload) values (by_rank, E'\\xff'::bytea || convert_to(key, 'UTF8'), by_key);
    end if;
end $$;
