
-- The life of a session. Each procedure answers with `numbers` and `entries`.

-- Opens the session `id`. Without one it shows that an observer can work.
create or replace procedure ha.open(c ha.caller, id bigint, node bytea, micros bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; ttl interval := ha.span(micros);
begin
    call ha.enter(c, 'shared', state, bells);
    if id is not null then
        insert into ha.session values (id, c.space, node, ttl, clock_timestamp() + ttl);
        update ha.namespace set longest = greatest(longest, ttl), due = least(due, clock_timestamp() + ttl)
        where space = c.space and (longest < ttl or due > clock_timestamp() + ttl);
    end if;
    call ha.leave(c, state, bells, numbers);
end $$;

-- It locks only the row of the session, so it waits for no commit. It also deletes the receipts
-- that the process needs no more.
create or replace procedure ha.renew(c ha.caller, needless_from bigint, needed_from bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'none', state, bells);
    update ha.session set deadline = greatest(deadline, clock_timestamp() + ttl) where id = c.session
    returning deadline into state.deadline;
    delete from ha.receipt
    where session = c.session and operation >= needless_from and operation < needed_from;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Ends the caller's session, or another one.
create or replace procedure ha.end_session(c ha.caller, ended bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'exclusive', state, bells);
    if not ha.is_lost(c, state) then
        bells := bells || ha.finish(c.space, ended);
    end if;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Leaves the epoch `stale`. The lock waits for the commits that were admitted in it.
create or replace procedure ha.fence(c ha.caller, stale bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'exclusive', state, bells);
    update ha.session set epoch = greatest(epoch, stale + 1) where id = c.session
    returning epoch into state.epoch;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Answers with the revision at which an operation was applied, if it was.
create or replace procedure ha.find(c ha.caller, sought bigint,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[];
begin
    call ha.enter(c, 'shared', state, bells);
    numbers := array(select revision from ha.receipt where session = c.session and operation = sought);
    call ha.leave(c, state, bells, numbers);
end $$;
