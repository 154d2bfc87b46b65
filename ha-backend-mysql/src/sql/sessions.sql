-- The life of a session. A session has ended once its row is deleted, which needs the head row's lock.

-- Opens the session `in_session`. For an observer it only shows that calls work. Like a renewal, it
-- sends the longest ttl of the namespace.
create procedure hatk_open_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, in_node varbinary(200), own_ttl bigint) sql security invoker
begin
    declare now bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, true);
    if in_session <> 0 then
        set now = $now;
        set transaction isolation level read committed;
        start transaction;
        update hatk_space set longest_ttl = greatest(longest_ttl, in_ttl), due = least(due, now + own_ttl)
        where space = in_space;
        insert into hatk_session values (in_space, in_session, in_node, own_ttl, now + own_ttl, 0);
        commit;
    end if;
    call hatk_answer_v2(in_space, in_session);
    select longest_ttl from hatk_space where space = in_space;
end;

-- It locks only the row of the session, so it waits for no commit unless an expiry is due.
create procedure hatk_renew_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint) sql security invoker
begin
    declare now bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    begin
        -- Nothing is granted while the tables are being replaced, and a hold follows. So holders can stay.
        declare continue handler for 45005 begin end;
        call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, true);
    end;
    set now = $now;
    set transaction isolation level read committed;
    start transaction;
    update hatk_session set deadline = greatest(deadline, now + ttl) where space = in_space and id = in_session;
    commit;
    call hatk_answer_v2(in_space, in_session);
    select longest_ttl from hatk_space where space = in_space;
end;

-- Ends the caller's session, or another one.
create procedure hatk_end_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, ended bigint) sql security invoker
begin
    declare generation, head, hold, epoch bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, true);
    set transaction isolation level read committed;
    start transaction;
    select revision into head from hatk_space where space = in_space for update;
    call hatk_state_v2(in_space, in_session, null, generation, head, hold, epoch);
    call hatk_delete_session_v2(in_space, ended);
    commit;
    call hatk_answer_v2(in_space, if(ended = in_session, 0, in_session));
end;

-- Leaves the epoch `stale`. The lock waits for a commit that was admitted in it.
create procedure hatk_fence_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, stale bigint) sql security invoker
begin
    declare head bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, true);
    set transaction isolation level read committed;
    start transaction;
    select revision into head from hatk_space where space = in_space for update;
    update hatk_session set epoch = greatest(epoch, stale + 1) where space = in_space and id = in_session;
    commit;
    call hatk_answer_v2(in_space, in_session);
end;
