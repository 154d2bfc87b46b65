-- Makes `ha.add` fail in one namespace, or lets it work again: see the gate in add.sql. This is no part of the
-- installation. The setting `toolkit.move` has the arguments.
--
-- An earlier release refuses producers by a trigger on the outbox. Dropping that waits for all users of the
-- table, and they queue behind that wait. So it is short, and the caller repeats it.
set local lock_timeout = '500ms';

do $$
declare
    call jsonb := current_setting('toolkit.move');
    action text := call ->> 'action';
    space bytea := decode(call ->> 'space', 'hex');
    refusal text := 'moved_' || encode(substr(sha256(space), 1, 16), 'hex');
    has_trigger bool;
begin
    -- Two of these calls for one namespace take turns, and the record cannot change under either.
    perform from ha.entry where place = space || ha.place('_ha') and name = 'format'
        and modified = coalesce((call ->> 'modified')::bigint, modified) for no key update;
    if not found then return; end if;
    has_trigger := exists (select from pg_trigger where tgrelid = 'ha.outbox'::regclass and tgname = refusal);
    if action = 'replace-trigger' and not has_trigger then return; end if;

    if has_trigger and action <> 'refuse' then
        execute format('drop trigger %I on ha.outbox', refusal);
    end if;
    -- A new row fails the transaction of a producer that takes the old one for left behind.
    delete from ha.outbox where id = E'\\xff' and work_set = space;
    if action <> 'admit' then
        insert into ha.outbox (work_set, position, id, payload) overriding system value values (space, 0, E'\\xff', '');
    end if;
end $$;
