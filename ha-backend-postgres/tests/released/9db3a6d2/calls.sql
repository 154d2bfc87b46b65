-- What could be called at commit 9db3a6d2 beyond 43b8afe9. `faults/released.rs` explains the form.
-- The calls run on the sources of the moves. The node `today` is in the namespace `stayed`.

-- A producer.
select ha.add('moved', 'orders', 'late', '1');
-- ! HA004…
select ha.add('exported', 'orders', 'late', '1');
-- ! HA004…
select ha.add('stayed', 'orders', 'in the outbox', '1');
-- =

-- A mover of the release checks its rights, lists the sessions, and looks for unfinished rows.
select pg_has_role(relowner, 'usage')
    and (to_regproc('ha.refuse_addition') is not null or has_schema_privilege(relnamespace, 'create'))
    from pg_class where oid = 'ha.outbox'::regclass;
-- = t
select pg_typeof(id), convert_from(node, 'utf8') from ha.session where space = 'stayed\377';
-- = bigint | today
select encode(found, 'escape') from (select unnest(ha.work_sets_in_outbox('stayed\377work\377')) union
    select substr(place, 1, length(place) - 7) from ha.entry
    where place > 'stayed\377work\377' and place < 'stayed\377work\377' || E'\\xff'::bytea and name = 'rows'
    and substr(place, length(place) - 7) = E'\\377outbox\\377'::bytea) as work_sets (found);
-- = stayed\377work\377orders\377
select name from ha.completed
    where place > 'stayed\377work\377' and place < 'stayed\377work\377' || E'\\xff'::bytea limit 1;
-- =

-- It sends the body of this function as a `do` block, to refuse producers or to admit them again.
create function pg_temp.set_refusal() returns void language plpgsql as $$
declare
    call jsonb := current_setting('toolkit.move');
    space bytea := decode(call ->> 'space', 'hex');
    refusal text := 'moved_' || encode(substr(sha256(space), 1, 16), 'hex');
    is_refused bool;
begin
    perform from ha.entry where place = decode(call ->> 'place', 'hex') and name = decode(call ->> 'name', 'hex')
        and modified = (call ->> 'modified')::bigint for no key update;
    if not found then return; end if;
    is_refused := exists (select from pg_trigger where tgrelid = 'ha.outbox'::regclass and tgname = refusal);
    if is_refused = (call ->> 'refuse')::bool then return; end if;
    if is_refused then
        execute format('drop trigger %I on ha.outbox', refusal);
        return;
    end if;

    lock table ha.outbox in share row exclusive mode;
    if to_regproc('ha.refuse_addition') is null then
        create function ha.refuse_addition() returns trigger language plpgsql as $body$
        begin
            raise 'the namespace is closed here, because it moves to or from another store'
                using errcode = 'HA004', hint = 'Add the item to the store that has the namespace after the move.';
        end $body$;
    end if;
    execute format('create trigger %I before insert on ha.outbox for each row
        when (substr(new.work_set, 1, %s) = %L::bytea and get_byte(new.id, 0) <> 255)
        execute function ha.refuse_addition()', refusal, length(space), space);
    execute format('alter table ha.outbox enable always trigger %I', refusal);
end $$;
-- =
create function pg_temp.refuse(namespace text, refuse bool) returns bool language sql as $$
    select set_config('toolkit.move', json_build_object(
        'space', encode(namespace::bytea || '\377', 'hex'), 'place', encode(place, 'hex'),
        'name', encode(name, 'hex'), 'modified', modified, 'refuse', refuse)::text, true)
    from ha.entry where place = namespace::bytea || '\377_ha\377' and name = 'format';
    select pg_temp.set_refusal();
    select true $$;
-- =
select pg_temp.refuse('stayed', true);
-- = t
select ha.add('stayed', 'orders', 'refused', '1');
-- ! HA004…
select pg_temp.refuse('moved', false);
-- = t
select ha.add('moved', 'orders', 'admitted', '1');
-- =
