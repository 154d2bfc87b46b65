-- Detects rollbacks, and ends expired sessions. Each call begins with `hatk_enter_v2`.
--
-- No procedure sends a row while it holds a lock, so a client that stops reading blocks no other.
-- The errors 45001 to 45005 are listed in `error.rs`.

-- What identifies this run of this server, and this incarnation of the tables. A promoted replica and
-- another node of Galera differ in `server`, a restart in `started`, a restored dump in `installed`.
-- The last one is slow to read, so only calls that write read it.
create procedure hatk_witness_v2(with_tables boolean, out server varbinary(1024), out started bigint,
    out installed bigint) sql security invoker
begin
    set server = concat_ws(' ', @@server_id, @@hostname, @@port, @@datadir);
    -- This is slow to read, and no connection outlives its server. The global status has the same value,
    -- but sums over all connections under one lock. A crowd that connects would then never get through.
    if @hatk_started is null then
        select unix_timestamp() - variable_value into @hatk_started
        from /*!80000 performance_schema.session_status */ /*M! information_schema.session_status */
        where variable_name = 'Uptime';
    end if;
    set started = @hatk_started;
    if with_tables then call hatk_installed_v2(installed); end if;
end;

-- When the table of entries was created. Within a transaction, that holds until its end.
create procedure hatk_installed_v2(out installed bigint) sql security invoker
begin
    -- This takes the lock that `drop table` waits for.
    do (select 1 from hatk_entry limit 0);
    select coalesce(max(unix_timestamp(create_time)), 0) into installed from information_schema.tables
    where table_schema = database() and table_name = 'hatk_entry';
end;

-- Whether the store names this server and these tables.
--
-- `restoring` is not null if a dump seems to be half restored, and then tells that restore from
-- others. A dump replaces `hatk_store` last, and fills each table after it has created it.
create procedure hatk_is_own_v2(out is_own boolean, out since bigint, out was_new boolean, out restoring bigint)
sql security invoker
begin
    declare own_server varbinary(1024);
    declare own_start, own_tables, stored_tables, stored_format bigint;
    declare is_same_run boolean;
    call hatk_witness_v2(true, own_server, own_start, own_tables);
    select coalesce(max(server = own_server and started = own_start), false), max(installed),
        coalesce(max(claimed), 0), max(is_first), max(format)
    into is_same_run, stored_tables, since, was_new, stored_format from hatk_store where id = 1;
    if stored_format <> 1 then
        signal sqlstate '45000' set mysql_errno = 45004, message_text = 'the store has a newer format';
    end if;
    set is_own = is_same_run and stored_tables = own_tables;
    if stored_tables is null then
        select if(count(*) > 0, own_tables, null) into restoring from hatk_space;
    elseif is_same_run and not is_own then
        select if(max(unix_timestamp(create_time)) < own_tables, own_tables, null) into restoring
        from information_schema.tables where table_schema = database() and table_name = 'hatk_store';
    end if;
end;

-- Takes the store over, if this is still the server `probed`. A process calls this if none of its hosts
-- is named by the store.
--
-- The server serves sessions too if it is the recorded primary, or if that one is `stopped`. A row in a table
-- that is being restored would abort the restore. So it refuses during one, unless that has `stalled`.
create procedure hatk_claim_v2(probed varbinary(1024), in_origin bigint, in_server varbinary(200),
    in_cluster varbinary(200), stopped varbinary(200), is_safe boolean, stalled bigint) sql security invoker
begin
    declare own_server varbinary(1024);
    declare own_start, own_tables, since, restoring, now bigint;
    declare is_own, was_new, is_known, succeeds boolean;
    declare exit handler for sqlexception begin rollback; resignal; end;
    if $is_read_only then
        signal sqlstate '45000' set mysql_errno = 45002, message_text = 'the server is read-only';
    end if;
    set now = $now;
    set transaction isolation level read committed;
    start transaction;
    call hatk_witness_v2(true, own_server, own_start, own_tables);
    if own_server <> probed then
        signal sqlstate '45000' set mysql_errno = 45003, message_text = 'a proxy has changed the server';
    end if;
    call hatk_is_own_v2(is_own, since, was_new, restoring);
    if restoring <> stalled then
        signal sqlstate '45000' set mysql_errno = 45005, message_text = 'the tables are being replaced';
    end if;
    -- This also locks the row.
    insert into hatk_store values (1, 1, own_server, own_start, own_tables, now, true, 0)
    on duplicate key update id = id;
    insert into hatk_primary values (1, in_origin, in_server, in_cluster, 0, false) on duplicate key update id = id;
    select server = in_server or (cluster <> '' and cluster = in_cluster), server <=> stopped
    into is_known, succeeds from hatk_primary where id = 1;
    call hatk_is_own_v2(is_own, since, was_new, restoring);
    -- The hold of a successor begins now, even if it has taken the store over before.
    if not is_own or (succeeds and not is_known) then
        -- Outside of a cluster, a known server with another witness only has a new name.
        update hatk_store set promotions = promotions + 1
        where id = 1 and if(is_known, in_cluster <> '' and server <> own_server, succeeds);
        update hatk_store set server = own_server, started = own_start, installed = own_tables,
            claimed = greatest(claimed + 1, now), is_first = false
        where id = 1;
    end if;
    if is_known or succeeds then
        update hatk_primary set server = in_server, cluster = in_cluster, is_accepted = is_accepted or is_safe,
            claimed = (select claimed from hatk_store where id = 1)
        where id = 1;
    end if;
    commit;
end;

-- Ends a session, and deletes its entries at one revision. The caller has locked the head row.
create procedure hatk_delete_session_v2(in_space varbinary(200), ended bigint) sql security invoker
begin
    declare next bigint;
    delete from hatk_session where space = in_space and id = ended;
    if row_count() > 0 then
        select revision + 1 into next from hatk_space where space = in_space;
        insert into hatk_change select in_space, next, place, name, created from hatk_entry where owner = ended;
        delete from hatk_entry where owner = ended;
        delete from hatk_receipt where session = ended;
        call hatk_advance_v2(in_space, next);
    end if;
end;

-- Sets the revision, and keeps the log at about 4,096 revisions. The caller has locked the head row.
create procedure hatk_advance_v2(in_space varbinary(200), next bigint) sql security invoker
if next % 32 = 0 then
    delete from hatk_change where space = in_space and revision <= next - 4096;
    update hatk_space set revision = next, pruned = greatest(pruned, next - 4096) where space = in_space;
else
    update hatk_space set revision = next where space = in_space;
end if;

-- Creates the namespace, begins a generation, or ends the sessions that have run out.
--
-- Revisions begin at the time, and a generation raises them to it. No server commits a million times
-- a second, so they exceed all that were lost.
create procedure hatk_maintain_v2(in_space varbinary(200), known_generation bigint, known_revision bigint,
    in_ttl bigint) sql security invoker
begin
    declare now, since, restoring, held, ended bigint;
    declare is_own, was_new boolean;
    declare exit handler for sqlexception begin rollback; resignal; end;
    set transaction isolation level read committed;
    start transaction;
    -- Within the transaction, so a restore gets no further than the table of entries meanwhile.
    call hatk_is_own_v2(is_own, since, was_new, restoring);
    if restoring is not null then
        signal sqlstate '45000' set mysql_errno = 45005, message_text = 'the tables are being replaced';
    elseif not is_own then
        signal sqlstate '45000' set mysql_errno = 45003, message_text = 'the store names another server';
    end if;
    set now = $now;
    -- The namespace may have existed on another server, and never have reached this one.
    insert into hatk_space values (in_space, now, 0, since, if(was_new, 0, since + in_ttl), in_ttl, 0, now, now)
    on duplicate key update due = due;
    set now = $now;
    update hatk_space set
        generation = greatest(generation + 1, known_generation + 1, now div 1000),
        revision = greatest(revision + 1, known_revision + 1, now),
        pruned = revision,
        claimed = greatest(claimed, since),
        hold_until = now + greatest(longest_ttl, in_ttl)
    where space = in_space and (claimed < since or generation < known_generation or revision < known_revision
        or (generation = 0 and known_revision between 1 and origin - 1));
    select hold_until into held from hatk_space where space = in_space;
    expiry: while held < now do
        set ended = null;
        select min(id) into ended from hatk_session where space = in_space and deadline < now for update;
        if ended is null then leave expiry; end if;
        call hatk_delete_session_v2(in_space, ended);
    end while;
    update hatk_space set due = coalesce(
        (select greatest(min(deadline), held) from hatk_session where space = in_space), 9223372036854775807)
    where space = in_space;
    commit;
end;

-- Refuses a server that may lack commits, and brings the namespace up to date. `known_…` is the newest
-- state that the caller has seen, and `in_ttl` the longest ttl that it knows.
create procedure hatk_enter_v2(in_space varbinary(200), known_generation bigint, known_revision bigint,
    in_ttl bigint, with_tables boolean) sql security invoker
begin
    declare own_server varbinary(1024);
    declare own_start, own_tables bigint;
    declare is_ready boolean default false;
    declare continue handler for not found begin end;
    -- An administrator's account could write even there.
    if $is_read_only then
        signal sqlstate '45000' set mysql_errno = 45002, message_text = 'the server is read-only';
    end if;
    -- The usual case takes one query.
    call hatk_witness_v2(with_tables, own_server, own_start, own_tables);
    select true into is_ready from hatk_store t, hatk_space n where t.id = 1 and n.space = in_space and $is_ready;
    if not is_ready then call hatk_maintain_v2(in_space, known_generation, known_revision, in_ttl); end if;
end;

-- Reads the state that each answer begins with. It fails if `in_session` has ended, or if this server
-- serves no session. 0 is an observer. Unless `in_tables` is null, the store has to name those.
create procedure hatk_state_v2(in_space varbinary(200), in_session bigint, in_tables bigint,
    out out_generation bigint, out out_revision bigint, out out_hold bigint, out out_epoch bigint) sql security invoker
begin
    declare is_serving boolean;
    select $state, $is_serving and (in_tables is null or in_tables <=> t.installed)
    into out_generation, out_revision, out_hold, out_epoch, is_serving from $state_tables where n.space = in_space;
    if not is_serving then
        signal sqlstate '45000' set mysql_errno = 45003, message_text = 'the store names another primary or table';
    end if;
    if out_epoch is null then
        signal sqlstate '45000' set mysql_errno = 45001, message_text = 'the session has ended';
    end if;
end;

-- Sends that state, and the time.
create procedure hatk_answer_v2(in_space varbinary(200), in_session bigint) sql security invoker
begin
    declare generation, revision, hold, epoch bigint;
    call hatk_state_v2(in_space, in_session, null, generation, revision, hold, epoch);
    select generation, revision, hold, epoch, $now;
end;
