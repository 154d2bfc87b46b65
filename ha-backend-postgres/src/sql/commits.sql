
-- Commits. A lateral subquery finds each row: the plan of a join would suit the size that the table
-- once had.

-- Writes the operations among `steps`, each at the revision of its transaction. It skips those whose
-- transaction has none. `addresses` has the rows of the first steps. Returns the watchers to notify.
create or replace function ha.write_steps(session bigint, round ha.round, addresses tid[], revisions bigint[])
returns bigint[] language plpgsql as $$
declare steps ha.step[] := round.steps; watchers bigint[];
begin
    -- A store on which `ha.complete` is not used pays nothing for it.
    if round.kinds && '{update,delete}' and pg_relation_size('ha.completed') > 0 then
        perform ha.delete_marks(steps, revisions);
    end if;
    if round.kinds && '{create,create_owned}' then
        insert into ha.entry
        select place, name, revisions[txn], revisions[txn], case when kind = 'create_owned' then session end, value
        from unnest(steps) where kind in ('create', 'create_owned') and revisions[txn] is not null;
    end if;
    if 'update' = any (round.kinds) then
        update ha.entry set value = new.value, modified = new.revision from (
            select value, revisions[txn] revision, coalesce(addresses[ordinality],
                (select ctid from ha.entry where place = step.place and name = step.name)) address
            from unnest(steps) with ordinality step
            where kind = 'update' and revisions[txn] is not null offset 0) new
        where ctid = address;
    end if;
    if 'delete' = any (round.kinds) then
        delete from ha.entry where ctid = any (array(
            select coalesce(addresses[ordinality],
                (select ctid from ha.entry where place = step.place and name = step.name))
            from unnest(steps) with ordinality step where kind = 'delete' and revisions[txn] is not null));
    end if;
    if exists (select from ha.watch where place = any (round.places)) then
        with sent as (
            insert into ha.mail
            select watcher, pg_current_xact_id()::text::bigint, id, place, name, created, revisions[txn]
            from unnest(steps) step, lateral (
                select watcher, id from ha.watch
                where place = step.place and name = any (array[step.name, '']) offset 0) watch
            where kind in ('create', 'create_owned', 'update', 'delete') and revisions[txn] is not null
            returning watcher
        ) select array_agg(watcher) into watchers from sent;
    end if;
    return watchers;
end $$;

-- Decides and applies one round. The caller holds the locks of its recipes.
create or replace function ha.apply_round(session bigint, round ha.round, is_on_hold bool,
    out result ha.round_result, out watchers bigint[], out has_written bool) language plpgsql as $$
declare
    -- For each step: its row, and its transaction if it fails or is blocked.
    addresses tid[]; failed int[]; blocked int[];
    txn ha.txn; number int := 0; revisions bigint[]; receipts ha.receipt[]; outcomes ha.outcome[] := '{}';
    plan record; taken ha.step[] := '{}'; claimed ha.claimed; claims ha.claimed[] := '{}';
    entries ha.tagged_entry[] := '{}';
begin
    if cardinality(round.steps) > 0 then
        select array_agg(coalesce(e.ctid, '(0,0)')),
            array_agg(case when coalesce(case
                when e.ctid is null then kind in ('absent', 'create', 'create_owned')
                when kind in ('update', 'unchanged') then e.modified = step.modified
                when kind in ('delete', 'held') then e.created = step.created
                else kind = 'present'
            end, false) then 0 else step.txn end),
            array_agg(case when kind in ('update', 'delete')
                and not pg_try_advisory_xact_lock(ha.fence_lock(place, name)) then step.txn else 0 end)
        into addresses, failed, blocked
        from unnest(round.steps) step left join lateral (
            select ctid, created, modified from ha.entry where place = step.place and name = step.name
            offset 0) e on true;
    end if;
    foreach txn in array round.txns loop
        number := number + 1;
        if (txn.is_granting and is_on_hold) or number = any (failed) or number = any (blocked) then
            outcomes := outcomes || row(
                case when txn.is_granting and is_on_hold then 'held'
                     when number = any (failed) then 'conflict' else 'blocked' end,
                null, array_position(failed, number))::ha.outcome;
            continue;
        end if;
        if (txn.take).ready is not null then
            plan := ha.plan_take(txn.take);
            txn.has_operations := txn.has_operations or cardinality(plan.steps) > 0;
            taken := taken || plan.steps;
            round.steps := round.steps || plan.steps;
            round.kinds := round.kinds || plan.kinds;
            round.places := round.places || plan.places;
            claims := claims || row(number, (txn.take).items, plan.ids)::ha.claimed;
        end if;
        if txn.has_operations then
            revisions[number] := nextval('ha.revision');
            receipts := receipts || row(session, txn.receipt, revisions[number])::ha.receipt;
        end if;
        outcomes := outcomes || row('applied', coalesce(revisions[number], ha.last_revision()), null)::ha.outcome;
    end loop;
    has_written := receipts is not null;
    if has_written then
        insert into ha.receipt select * from unnest(receipts);
        watchers := ha.write_steps(session, round, addresses, revisions);
    end if;
    if cardinality(round.pages) > 0 then
        entries := ha.read_pages(round.pages);
    end if;
    foreach claimed in array claims loop
        entries := entries || ha.read_claimed(claimed);
    end loop;
    result := row(outcomes, entries, taken)::ha.round_result;
end $$;

-- Answers with the results of `rounds`. A batch of a lost session, or of an old epoch or generation,
-- gets none. With `waits` the call queues for its fence locks, instead of being `blocked`.
create or replace procedure ha.commit_batch(caller ha.caller, epoch bigint, recipes bytea[], rounds ha.round[],
    waits bool, out answer record) language plpgsql as $$
declare
    state ha.call_state; status ha.status; fence_locks bigint[]; pages ha.page[]; ignored text;
    round ha.round; written bytea; applied record; results ha.round_result[] := '{}';
begin
    if waits then
        fence_locks := array(
            select ha.fence_lock(place, name) from unnest(rounds) r, unnest(r.steps)
            where kind in ('update', 'delete') order by 1);
    end if;
    if cardinality(caller.work_sets) > 0 then
        pages := array[row(0, 'commit', null, null, null, null, null)::ha.page];
        foreach round in array rounds loop
            pages := pages || round.pages;
            foreach written in array round.places loop
                if written like E'%\\377keyed\\377tail\\377'::bytea then
                    pages := pages || array(select row(0, 'tail', place, name, null, null, null)::ha.page
                        from unnest(round.steps) where kind in ('create', 'update') and place = written);
                elsif written like E'%\\377item\\377'::bytea then
                    pages := pages || array(select row(0, 'only', place, name, null, null, null)::ha.page
                        from unnest(round.steps) where kind = 'create' and place = written);
                end if;
            end loop;
        end loop;
    end if;
    call ha.begin_call(caller, 'shared', state, fence_locks, pages);
    if state.generation = caller.generation and coalesce(state.epoch <= epoch, caller.session is null) then
        ignored := ha.lock_recipes(caller.space, recipes, false);
        foreach round in array rounds loop
            applied := ha.apply_round(caller.session, round, state.hold_until > clock_timestamp());
            results := results || applied.result;
            state.watchers := state.watchers || applied.watchers;
            caller.barrier := caller.barrier | applied.has_written::int;
        end loop;
    end if;
    call ha.end_call(caller, state, status);
    answer := row(status, results, ha.clock());
end $$;
