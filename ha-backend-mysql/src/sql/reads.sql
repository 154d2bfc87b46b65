-- Reads. Each is a call too, so a proxy that sends queries to replicas sends it to the primary. It
-- takes no lock, and all parts of its answer show one instant.

-- Begins a transaction that reads, and sends its state.
create procedure hatk_snapshot_v2(in_space varbinary(200), in_session bigint) sql security invoker
begin
    set transaction isolation level repeatable read;
    start transaction with consistent snapshot, read only;
    call hatk_answer_v2(in_space, in_session);
end;

-- Sends one result with those `wanted` entries that exist, and a result for each of the `pages`. `page.rs`
-- describes the arguments. The caller has begun a transaction.
--
-- If the `places` of the pages are given, a result before the pages says whether those have few entries. One
-- result with all of these then stands for the pages.
create procedure hatk_pages_v2(newest bigint, wanted longtext charset latin1, places longtext charset latin1,
    pages longblob, data longblob) sql security invoker
begin
    declare at int default 1;
    declare kind, most int;
    declare of_place varbinary(1005);
    declare of_name varbinary(200);
    declare up_to bigint;
    declare are_few boolean;
    if wanted <> '[]' then
        select e.name, e.created, e.modified, e.owner, e.value, s.step
        from json_table(wanted, $key) s straight_join hatk_entry e on e.place = $place and e.name = $name;
    end if;
    if places <> '[]' then
        set most = 4 * json_length(places);
        select count(*) < most into are_few from (
            select 1 from json_table(places, $range) s straight_join hatk_entry e force index (primary)
            on e.place = $place limit most
        ) d;
        select are_few;
        if are_few then
            select e.name, e.created, e.modified, e.owner, e.value, s.step
            from json_table(places, $range) s straight_join hatk_entry e force index (primary) on e.place = $place;
            set pages = '';
        end if;
    end if;
    while at < length(pages) do
        set kind = substring(pages, at, 1), most = substring(pages, at + 1, 10),
            up_to = substring(pages, at + 11, 19),
            of_place = substring(pages, at + 37, substring(pages, at + 30, 4)),
            of_name = substring(pages, at + 37 + length(of_place), substring(pages, at + 34, 3)),
            at = at + 37 + length(of_place) + length(of_name);
        case kind
        when 0 then
            select name, created, modified, owner, value from hatk_entry force index (primary)
            where place = of_place and name > of_name order by name limit most;
        when 1 then
            select name, created, modified, owner, value from hatk_entry force index (by_age)
            where place = of_place order by created, name limit most;
        else
            if up_to < 0 then set up_to = newest; end if;
            select name, created, modified, owner, value from hatk_entry force index (by_age)
            where place = of_place and created <= up_to order by created desc, name desc limit most;
        end case;
    end while;
end;

-- Sends the state, and the answer of `hatk_pages_v2`.
--
-- With `since`, two results come between them: the revision up to which the log is pruned, and the
-- entries that have changed since, if `watched` has the checksum of their place or their key. A
-- deleted entry has only a place, a name and `created`.
create procedure hatk_read_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, since bigint, watched longtext charset latin1,
    wanted longtext charset latin1, places longtext charset latin1, pages longblob, data longblob)
sql security invoker
begin
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_snapshot_v2(in_space, in_session);
    if since is not null then
        select pruned from hatk_space where space = in_space;
        select c.name, coalesce(e.created, c.created), e.modified, e.owner, e.value, c.place
        from (
            select place, name, max(created) as created from hatk_change
            where space = in_space and revision > since and $is_watched
            group by place, name
        ) c left join hatk_entry e on e.place = c.place and e.name = c.name;
    end if;
    call hatk_pages_v2(9223372036854775807, wanted, places, pages, data);
    commit;
end;

-- Sends the state, and the segments that follow `prefix` in the places from `start` on. Each ends with FF.
create procedure hatk_collections_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, prefix varbinary(1005), start varbinary(2048), most int)
sql security invoker
begin
    declare found varbinary(1005);
    declare segments longblob default x'';
    declare continue handler for not found begin end;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_snapshot_v2(in_space, in_session);
    search: while most > 0 do
        -- On MySQL, a subquery in `set` would lock the rows that it reads.
        set found = null;
        select place into found from hatk_entry force index (primary)
        where place > start and place < concat(prefix, x'ff') order by place limit 1;
        if found is null then leave search; end if;
        set found = left(found, locate(x'ff', found, length(prefix) + 1));
        set segments = concat(segments, substring(found, length(prefix) + 1)), start = concat(found, x'ff'),
            most = most - 1;
    end while;
    commit;
    select segments;
end;

-- Sends the state, and the open sessions.
create procedure hatk_sessions_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint) sql security invoker
begin
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_snapshot_v2(in_space, in_session);
    select id, node from hatk_session where space = in_space;
    commit;
end;

-- Sends the state, and the time with the takeover that identifies its clock.
create procedure hatk_clock_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint) sql security invoker
begin
    declare now bigint;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_answer_v2(in_space, in_session);
    set now = $now;
    select claimed, now from hatk_space where space = in_space;
end;

-- Sends the shortest and the longest ttl of the live sessions, and what the probe sends.
create procedure hatk_survey_v2(in_space varbinary(200)) sql security invoker
begin
    select coalesce(min(ttl), 0), coalesce(max(ttl), 0) from hatk_session where space = in_space and deadline > $now;
    call hatk_probe_v2();
end;

-- Tells a new connection whether this server is the one to use. It is installed last, so its presence
-- shows that all others exist.
create procedure hatk_probe_v2() sql security invoker
begin
    declare own_server varbinary(1024);
    declare is_own, was_new boolean;
    declare since, restoring, own_start, own_tables bigint;
    call hatk_is_own_v2(is_own, since, was_new, restoring);
    call hatk_witness_v2(false, own_server, own_start, own_tables);
    select is_own, since, (select coalesce(max(promotions), 0) from hatk_store), own_server, restoring;
    select origin, server, cluster, claimed = since, is_accepted from hatk_primary;
    select 'version', @@version
    union all select 'max_allowed_packet', @@global.max_allowed_packet
    union all select 'read_only', if($is_read_only, 'ON', 'OFF')
    union all select 'server', /*!80000 @@server_uuid */ /*M! @@global.server_id */
    union all select 'log_bin', if(@@log_bin, 'ON', 'OFF')
    union all select 'innodb_flush_log_at_trx_commit', @@innodb_flush_log_at_trx_commit
    union all select 'sync_binlog', @@sync_binlog;
    -- Only `show` can ask for a variable that a server may lack. A busy MySQL answers ten of those
    -- a second, so it is spared them unless it can be in a cluster.
    if exists (select 1 from information_schema.plugins where plugin_name in ('wsrep', 'group_replication')) then
        show global variables where variable_name in
            ('wsrep_on', 'group_replication_group_name', 'group_replication_single_primary_mode');
    else
        select '', '' limit 0;
    end if;
    -- MySQL has these only with a plugin. As in `hatk_witness_v2`, the session's status is the cheap one.
    if /*M! true or */ exists (
        select 1 from information_schema.plugins where plugin_name = 'wsrep' or plugin_name like 'rpl_semi_sync%'
    ) then
        show session status where variable_name in ('slaves_connected', 'rpl_semi_sync_source_clients',
            'rpl_semi_sync_master_clients', 'wsrep_cluster_state_uuid');
    else
        select '', '' limit 0;
    end if;
end;
