
-- The procedures that processes of the formats 1 and 2 call. Each passes its arguments on, and answers
-- with an array of numbers and an array of packed entries. The numbers begin with the status.

create or replace function ha.status_as_numbers(status ha.status) returns bigint[] language sql immutable as $$
    select array[status.is_lost::int, status.epoch, status.generation, status.revision,
        status.hold_micros, status.due_micros]
$$;

-- A removal has its negative revision as `modified`. `sign` is that of the tags.
create or replace function ha.pack_entries(entries ha.tagged_entry[], sign int) returns bytea[]
language plpgsql immutable as $$
begin
    return array(
        select int8send(sign * tag) || int8send(created)
            || int8send(case when value is null then -modified else modified end) || int8send(coalesce(owner, 0))
            || int2send(length(name)::int2) || name || coalesce(value, '')
        from unnest(entries));
end $$;

-- Such a process does not call `expire_sessions`, so its call does that at its end.
create or replace procedure ha.finish_expiry(c ha.caller, status ha.status) language plpgsql as $$
declare answer record;
begin
    if status.is_expiry_blocked then call ha.expire_sessions(c, answer); end if;
end $$;

create or replace procedure ha.open(c ha.caller, id bigint, node bytea, micros bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare answer record;
begin
    call ha.open_session(c, id, node, micros, answer);
    numbers := ha.status_as_numbers(answer.f1);
end $$;

create or replace procedure ha.renew(c ha.caller, needless_from bigint, needed_from bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare answer record;
begin
    call ha.renew_session(c, needless_from, needed_from, answer);
    numbers := ha.status_as_numbers(answer.f1);
end $$;

create or replace procedure ha.end_session(c ha.caller, ended bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare answer record;
begin
    call ha.close_session(c, ended, answer);
    numbers := ha.status_as_numbers(answer.f1);
end $$;

create or replace procedure ha.fence(c ha.caller, stale bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare answer record;
begin
    call ha.leave_epoch(c, stale, answer);
    numbers := ha.status_as_numbers(answer.f1);
end $$;

create or replace procedure ha.find(c ha.caller, sought bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare answer record;
begin
    call ha.find_receipt(c, sought, answer);
    numbers := array_remove(ha.status_as_numbers(answer.f1) || answer.f2, null);
end $$;

create or replace procedure ha.collections(c ha.caller, prefix bytea, start bytea, most int,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare answer record;
begin
    call ha.list_collections(c, prefix, start, most, answer);
    numbers := ha.status_as_numbers(answer.f1);
    entries := ha.pack_entries(array(select row(0, name, 0, 0, 0, '')::ha.tagged_entry from unnest(answer.f2) name), 1);
end $$;

-- The tag of a change is the negative id of its watch, and that of a snapshot is its position in `begun`.
create or replace procedure ha.follow(c ha.caller, me bigint, oldest bigint, ended bigint[],
    begun bigint[], recipes bytea[], places bytea[], names bytea[],
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare
    answer record; status ha.status;
    pages ha.page[] := array(
        select row(id, case name when '' then 'name' else 'only' end, place, name, null, null, null)::ha.page
        from unnest(begun, places, names) watch (id, place, name));
begin
    call ha.poll_watches(c, me, oldest, ended, pages, recipes, answer);
    status := answer.f1;
    numbers := array_remove(ha.status_as_numbers(status) || answer.f2, null);
    entries := ha.pack_entries(answer.f3, -1) || ha.pack_entries(array(
        select row(array_position(begun, tag), name, created, modified, owner, value)::ha.tagged_entry
        from unnest(answer.f4)), 1);
    call ha.finish_expiry(c, status);
end $$;

-- `rounds` has the last transaction of each round. A transaction has an operation (0 if it only
-- reads), and the numbers of its last step and its last page. `stamps` has the revision that a step
-- compares. Kinds and sorts are single letters.
--
-- The numbers are the revisions of the transactions, then their verdicts: 0 if it is applied, -1 if
-- the hold refuses it, or its failed step. The tag of an entry is the number of its page.
create or replace procedure ha.commit(c ha.caller, epoch bigint, recipes bytea[], rounds int[],
    operations bigint[], grants bool[], last_steps int[], last_pages int[],
    txns int[], kinds "char"[], places bytea[], names bytea[], stamps bigint[], contents bytea[],
    page_places bytea[], sorts "char"[], page_names bytea[], lows bigint[], highs bigint[], limits int[],
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare
    kind_of jsonb := '{"a": "absent", "p": "present", "h": "held", "u": "unchanged",
        "O": "create_owned", "C": "create", "U": "update", "D": "delete"}';
    sort_of jsonb := '{"n": "name", "1": "only", "o": "oldest", "y": "newest"}';
    batch ha.round[] := '{}'; round ha.round; first int := 1; last int;
    answer record; status ha.status; result ha.round_result; outcome ha.outcome;
    txn int := 0; steps_before int; revisions bigint[]; verdicts bigint[];
begin
    foreach last in array rounds loop
        round.txns := array(select row(operations[t], operations[t] > 0, grants[t], null)::ha.txn
            from generate_series(first, last) t);
        select coalesce(array_agg(row(txns[s] - first + 1, kind_of ->> kinds[s]::text, places[s], names[s],
                stamps[s], stamps[s], contents[s])::ha.step), '{}'),
            array_agg(kind_of ->> kinds[s]::text), array_agg(places[s])
        into round.steps, round.kinds, round.places
        from generate_series(coalesce(last_steps[first - 1], 0) + 1, last_steps[last]) s;
        round.pages := array(
            select row(p, sort_of ->> sorts[p]::text, page_places[p], page_names[p], lows[p], highs[p],
                limits[p])::ha.page
            from generate_series(coalesce(last_pages[first - 1], 0) + 1, last_pages[last]) p);
        batch := batch || round;
        first := last + 1;
    end loop;
    call ha.commit_batch(c, epoch, recipes, batch, true, answer);
    status := answer.f1;
    foreach result in array answer.f2 loop
        steps_before := coalesce(last_steps[txn], 0);
        foreach outcome in array result.outcomes loop
            if outcome.verdict = 'blocked' then
                -- The process learns from the receipts which of the others were applied.
                raise lock_not_available using message = 'a transaction is committing under a fence';
            end if;
            txn := txn + 1;
            revisions := revisions || coalesce(outcome.revision, status.revision);
            verdicts := verdicts || case outcome.verdict when 'applied' then 0
                when 'conflict' then steps_before + outcome.failed_step - coalesce(last_steps[txn - 1], 0)
                else -1 end::bigint;
        end loop;
        entries := entries || ha.pack_entries(result.entries, 1);
    end loop;
    numbers := ha.status_as_numbers(status) || revisions || verdicts;
    call ha.finish_expiry(c, status);
end $$;
