
-- The life of a session.

-- Opens the session `id`. Without one it shows that an observer can work.
create or replace procedure ha.open_session(caller ha.caller, id bigint, node bytea, ttl_micros bigint,
    out answer record) language plpgsql as $$
declare state ha.call_state; status ha.status; ttl interval := ha.span(ttl_micros);
begin
    call ha.begin_call(caller, 'shared', state);
    if id is not null then
        insert into ha.session values (id, caller.space, node, ttl, clock_timestamp() + ttl);
        update ha.namespace set longest = greatest(longest, ttl), due = least(due, clock_timestamp() + ttl)
        where space = caller.space and (longest < ttl or due > clock_timestamp() + ttl);
    end if;
    call ha.end_call(caller, state, status);
    answer := row(status, (select ha.micros(longest) from ha.namespace where space = caller.space), ha.clock());
end $$;

-- It locks only the row of the session, so it waits for no commit. It also deletes the receipts
-- that the process needs no more. Like `open_session`, it answers with the longest ttl.
create or replace procedure ha.renew_session(caller ha.caller, needless_from bigint, needed_from bigint,
    out answer record) language plpgsql as $$
declare state ha.call_state; status ha.status;
begin
    if caller.barrier & 4 <> 0 then
        call ha.review(greatest(ha.span(caller.hold), '10s'));
    end if;
    call ha.begin_call(caller, 'none', state);
    update ha.session set deadline = greatest(deadline, clock_timestamp() + ttl) where id = caller.session
    returning deadline into state.deadline;
    delete from ha.receipt
    where session = caller.session and operation >= needless_from and operation < needed_from;
    call ha.end_call(caller, state, status);
    answer := row(status, (select ha.micros(longest) from ha.namespace where space = caller.space), ha.clock());
end $$;

-- Ends a session, and deletes its entries at one revision. Returns the watchers to notify. The
-- caller holds the session's fence lock, and the lock of the namespace exclusively.
create or replace function ha.delete_session(of_space bytea, ended bigint) returns bigint[]
language plpgsql as $$
declare watchers bigint[]; e record; revision bigint;
begin
    delete from ha.session where id = ended and space = of_space;
    if not found then return null; end if;
    -- Its own watches end, and do not show these deletions.
    watchers := ha.delete_watchers(of_space, '-infinity', ended);
    revision := nextval('ha.revision');
    for e in delete from ha.entry where owner = ended returning place, name, created loop
        watchers := watchers || ha.send_change(e.place, e.name, e.created, revision);
    end loop;
    delete from ha.receipt where session = ended;
    return watchers;
end $$;

-- Ends the caller's session, or another one.
create or replace procedure ha.close_session(caller ha.caller, id bigint, out answer record)
language plpgsql as $$
declare state ha.call_state; status ha.status;
begin
    call ha.begin_call(caller, 'exclusive', state, array[id]);
    if not ha.has_lost_session(caller, state) then
        if not pg_try_advisory_xact_lock(id) then
            raise lock_not_available using message = 'a transaction is committing under a fence of the session';
        end if;
        state.watchers := state.watchers || ha.delete_session(caller.space, id);
    end if;
    call ha.end_call(caller, state, status);
    answer := row(status, ha.clock());
end $$;

-- Ends the sessions and watchers that have run out. The namespace is locked exclusively.
create or replace function ha.expire(of_space bytea, inout state ha.call_state) language plpgsql as $$
declare ended bigint; retry timestamptz;
begin
    for ended in
        select id from ha.session
        where space = of_space and greatest(deadline, state.hold_until) < clock_timestamp() for update
    loop
        if pg_try_advisory_xact_lock(ended) then
            state.watchers := state.watchers || ha.delete_session(of_space, ended);
        else
            state.is_expiry_blocked := true;
            retry := clock_timestamp() + interval '500ms';
        end if;
    end loop;
    -- Watchers run out too, so the next time is never far.
    update ha.namespace set due = least(clock_timestamp() + interval '30s', (
        select min(greatest(deadline, state.hold_until, retry)) from ha.session where space = of_space))
    where space = of_space;
    state.watchers := state.watchers || ha.delete_watchers(of_space, clock_timestamp(), null);
end $$;

-- Ends the sessions whose expiry a user's transaction has blocked. It waits for those transactions,
-- so a process calls it beside its other requests.
create or replace procedure ha.expire_sessions(caller ha.caller, out answer record) language plpgsql as $$
declare
    state ha.call_state; status ha.status;
    -- The order varies, so that one transaction that hangs does not keep all other sessions alive.
    overdue bigint[] := array(
        select id from ha.session where space = caller.space and deadline < clock_timestamp() order by random());
begin
    call ha.begin_call(caller, 'exclusive', state, overdue);
    state := ha.expire(caller.space, state);
    -- The next call that finds the expiry due starts the next wait.
    state.is_expiry_blocked := false;
    call ha.end_call(caller, state, status);
    answer := row(status, ha.clock());
end $$;

-- Leaves the epoch `stale`. The lock waits for the commits that were admitted in it.
create or replace procedure ha.leave_epoch(caller ha.caller, stale bigint, out answer record)
language plpgsql as $$
declare state ha.call_state; status ha.status;
begin
    call ha.begin_call(caller, 'exclusive', state);
    update ha.session set epoch = greatest(epoch, stale + 1) where id = caller.session
    returning epoch into state.epoch;
    call ha.end_call(caller, state, status);
    answer := row(status, ha.clock());
end $$;

-- Answers with the revision at which a commit was applied, if it was.
create or replace procedure ha.find_receipt(caller ha.caller, receipt bigint, out answer record)
language plpgsql as $$
declare state ha.call_state; status ha.status; applied_at bigint;
begin
    call ha.begin_call(caller, 'shared', state);
    select revision into applied_at from ha.receipt r
    where r.session = caller.session and r.operation = find_receipt.receipt;
    call ha.end_call(caller, state, status);
    answer := row(status, applied_at, ha.clock());
end $$;
