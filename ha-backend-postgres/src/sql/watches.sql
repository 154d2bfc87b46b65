
-- Watches. A commit leaves a row in `mail` for each watch that it concerns, and the watcher fetches it.

-- Records one change for its watches. Returns the watchers to notify.
create or replace function ha.send_change(at_place bytea, named bytea, born bigint, changed bigint)
returns bigint[] language plpgsql as $$
declare watchers bigint[];
begin
    with sent as (
        insert into ha.mail
        select watcher, pg_current_xact_id()::text::bigint, id, at_place, named, born, changed
        from ha.watch where place = at_place and name = any (array[named, ''])
        returning watcher
    ) select array_agg(watcher) into watchers from sent;
    return watchers;
end $$;

-- Ends the watchers that run out `before` a time, and those of a session. Returns them, to be notified.
create or replace function ha.delete_watchers(of_space bytea, before timestamptz, of_session bigint)
returns bigint[] language plpgsql as $$
declare gone bigint[];
begin
    with deleted as (
        delete from ha.watcher where space = of_space and (deadline < before or session = of_session)
        returning id
    ) select array_agg(id) into gone from deleted;
    delete from ha.watch where watcher = any (gone);
    delete from ha.mail where watcher = any (gone);
    return gone;
end $$;

-- Ends and begins watches, and fetches the changes for the watcher `me`. A new watch is a page with
-- its id as the tag.
--
-- It answers with the `oldest_sender` for the next call, the changes, and the snapshots of the new
-- watches. The first call has no `oldest_sender`. A watcher that the store has forgotten gets none.
create or replace procedure ha.poll_watches(caller ha.caller, me bigint, oldest_sender bigint,
    ended bigint[], begun ha.page[], recipes bytea[], out answer record) language plpgsql as $$
declare
    state ha.call_state; status ha.status; until timestamptz; life interval := '30s';
    next_sender bigint; changes ha.tagged_entry[] := '{}'; snapshots ha.tagged_entry[] := '{}';
begin
    call ha.begin_call(caller, 'shared', state);
    if oldest_sender is null and not ha.has_lost_session(caller, state) then
        insert into ha.watcher values (me, caller.space, caller.session, clock_timestamp() + life);
    end if;
    select deadline into until from ha.watcher where id = me;
    if found then
        if until < clock_timestamp() + life * 0.7 then
            update ha.watcher set deadline = clock_timestamp() + life where id = me;
        end if;
        if cardinality(ended) > 0 then
            delete from ha.watch where watcher = me and id = any (ended);
        end if;
        if cardinality(begun) > 0 then
            -- So a snapshot lies between two commits of its recipe.
            perform ha.lock_recipes(caller.space, recipes, true);
            insert into ha.watch select me, tag, place, name from unnest(begun) on conflict do nothing;
            snapshots := ha.read_pages(begun);
        end if;
        -- All transactions before this one have ended, so the next statement sees their changes.
        next_sender := pg_snapshot_xmin(pg_current_snapshot())::text::bigint;
        -- One statement has one snapshot, so each entry is in the state of its latest change.
        with fetched as (
            delete from ha.mail where watcher = me and sender >= coalesce(oldest_sender, 0) returning *
        ) select array(
            select row(m.watch, m.name, coalesce(e.created, m.created), coalesce(e.modified, m.revision),
                e.owner, e.value)::ha.tagged_entry
            from (select distinct on (watch, name) * from fetched order by watch, name, revision desc) m
            left join lateral (select * from ha.entry where place = m.place and name = m.name offset 0) e on true)
        into changes;
        if cardinality(begun) = 0 and cardinality(changes) = 0 then
            caller.barrier := 0;
        end if;
    end if;
    call ha.end_call(caller, state, status);
    answer := row(status, next_sender, changes, snapshots, ha.clock());
end $$;
