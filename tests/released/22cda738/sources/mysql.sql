use `app`;
set session sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION';
delimiter //
create table if not exists hatk_store (
    id tinyint not null primary key,
    format int not null,
    server varbinary(1024) not null,
    started bigint not null,
    installed bigint not null,
    claimed bigint not null,
    is_first boolean not null,
    promotions bigint not null
) engine = InnoDB row_format = dynamic//
create table if not exists hatk_space (
    space varbinary(200) not null primary key,
    revision bigint not null,
    generation bigint not null,
    claimed bigint not null,
    hold_until bigint not null,
    longest_ttl bigint not null,
    due bigint not null,
    pruned bigint not null,
    origin bigint not null
) engine = InnoDB row_format = dynamic//
create table if not exists hatk_session (
    space varbinary(200) not null,
    id bigint not null,
    node varbinary(200) not null,
    ttl bigint not null,
    deadline bigint not null,
    epoch bigint not null,
    primary key (space, id)
) engine = InnoDB row_format = dynamic//
create table if not exists hatk_entry (
    place varbinary(1005) not null,
    name varbinary(200) not null,
    created bigint not null,
    modified bigint not null,
    owner bigint,
    value mediumblob not null,
    primary key (place, name),
    key by_age (place, created, name),
    key by_owner (owner)
) engine = InnoDB row_format = dynamic//
create table if not exists hatk_change (
    space varbinary(200) not null,
    revision bigint not null,
    place varbinary(1005) not null,
    name varbinary(200) not null,
    created bigint not null,
    primary key (space, revision, place, name)
) engine = InnoDB row_format = dynamic//
create table if not exists hatk_receipt (
    session bigint not null,
    slot int not null,
    number bigint not null,
    revision bigint not null,
    refused_parts bigint not null,
    primary key (session, slot)
) engine = InnoDB row_format = dynamic//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_witness_v1(with_tables boolean, out server varbinary(1024), out started bigint,
    out installed bigint) sql security invoker
begin
    set server = concat_ws(' ', @@server_id, @@hostname, @@port, @@datadir);
    set started = (uuid_short() >> 24) & 4294967295;
    if with_tables then call hatk_installed_v1(installed); end if;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_installed_v1(out installed bigint) sql security invoker
begin
    do (select 1 from hatk_entry limit 0);
    select coalesce(max(unix_timestamp(create_time)), 0) into installed from information_schema.tables
    where table_schema = database() and table_name = 'hatk_entry';
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_is_own_v1(with_tables boolean, out is_own boolean, out since bigint, out was_new boolean)
sql security invoker
begin
    declare own_server varbinary(1024);
    declare own_start, own_tables, stored_format bigint;
    call hatk_witness_v1(with_tables, own_server, own_start, own_tables);
    select
        coalesce(max(server = own_server and installed = coalesce(own_tables, installed)
            and (own_start = started or own_start between started and claimed div 1000000 - 1)), false),
        coalesce(max(claimed), 0), max(is_first), max(format)
    into is_own, since, was_new, stored_format from hatk_store where id = 1;
    if stored_format <> 1 then
        signal sqlstate '45000' set mysql_errno = 45004, message_text = 'the store has a newer format';
    end if;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_claim_v1() sql security invoker
begin
    declare own_server varbinary(1024);
    declare own_start, own_tables, since, now bigint;
    declare is_own, was_new boolean;
    declare exit handler for sqlexception begin rollback; resignal; end;
    if @@read_only not in ('0', 'OFF') then
        signal sqlstate '45000' set mysql_errno = 45002, message_text = 'the server is read-only';
    end if;
    call hatk_witness_v1(true, own_server, own_start, own_tables);
    set now = timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6));
    set transaction isolation level read committed;
    start transaction;
    insert into hatk_store values (1, 1, own_server, own_start, own_tables, now, true, 0)
    on duplicate key update id = id;
    call hatk_is_own_v1(true, is_own, since, was_new);
    if not is_own then
        update hatk_store set promotions = promotions + 1 where id = 1 and server <> own_server;
        update hatk_store set server = own_server, started = own_start, installed = own_tables,
            claimed = greatest(claimed + 1, now), is_first = false
        where id = 1;
    end if;
    commit;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_delete_session_v1(in_space varbinary(200), ended bigint) sql security invoker
begin
    declare next bigint;
    delete from hatk_session where space = in_space and id = ended;
    if row_count() > 0 then
        select revision + 1 into next from hatk_space where space = in_space;
        insert into hatk_change select in_space, next, place, name, created from hatk_entry where owner = ended;
        delete from hatk_entry where owner = ended;
        delete from hatk_receipt where session = ended;
        call hatk_advance_v1(in_space, next);
    end if;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_advance_v1(in_space varbinary(200), next bigint) sql security invoker
if next % 32 = 0 then
    delete from hatk_change where space = in_space and revision <= next - 4096;
    update hatk_space set revision = next, pruned = greatest(pruned, next - 4096) where space = in_space;
else
    update hatk_space set revision = next where space = in_space;
end if//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_maintain_v1(in_space varbinary(200), known_generation bigint, known_revision bigint,
    in_ttl bigint, since bigint, was_new boolean) sql security invoker
begin
    declare now, held, ended bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    set now = timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6));
    set transaction isolation level read committed;
    start transaction;
    insert into hatk_space values (in_space, now, 0, since, if(was_new, 0, since + in_ttl), in_ttl, 0, now, now)
    on duplicate key update due = due;
    set now = timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6));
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
        call hatk_delete_session_v1(in_space, ended);
    end while;
    update hatk_space set due = coalesce(
        (select greatest(min(deadline), held) from hatk_session where space = in_space), 9223372036854775807)
    where space = in_space;
    commit;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_enter_v1(in_space varbinary(200), known_generation bigint, known_revision bigint,
    in_ttl bigint, with_tables boolean) sql security invoker
begin
    declare own_server varbinary(1024);
    declare own_start, own_tables, since bigint;
    declare is_ready, is_own, was_new boolean default false;
    declare continue handler for not found begin end;
    if @@read_only not in ('0', 'OFF') then
        signal sqlstate '45000' set mysql_errno = 45002, message_text = 'the server is read-only';
    end if;
    call hatk_witness_v1(with_tables, own_server, own_start, own_tables);
    select true into is_ready from hatk_store t, hatk_space n
    where t.id = 1 and t.format = 1 and t.server = own_server and t.started = own_start
    and t.installed = coalesce(own_tables, t.installed)
    and n.space = in_space and n.claimed >= t.claimed and n.due >= timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6))
    and n.generation >= known_generation and n.revision >= known_revision
    and not (n.generation = 0 and known_revision between 1 and n.origin - 1);
    if not is_ready then
        call hatk_is_own_v1(with_tables, is_own, since, was_new);
        if not is_own then
            signal sqlstate '45000' set mysql_errno = 45003, message_text = 'the store names another server';
        end if;
        call hatk_maintain_v1(in_space, known_generation, known_revision, in_ttl, since, was_new);
    end if;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_state_v1(in_space varbinary(200), in_session bigint, out out_generation bigint,
    out out_revision bigint, out out_hold bigint, out out_epoch bigint) sql security invoker
begin
    select n.generation, n.revision, greatest(n.hold_until - timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6)), 0), if(in_session = 0, 0, s.epoch)
    into out_generation, out_revision, out_hold, out_epoch
    from hatk_space n left join hatk_session s on s.space = n.space and s.id = in_session
    where n.space = in_space;
    if out_epoch is null then
        signal sqlstate '45000' set mysql_errno = 45001, message_text = 'the session has ended';
    end if;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_answer_v1(in_space varbinary(200), in_session bigint) sql security invoker
begin
    declare generation, revision, hold, epoch bigint;
    call hatk_state_v1(in_space, in_session, generation, revision, hold, epoch);
    select generation, revision, hold, epoch;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_open_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, in_node varbinary(200), own_ttl bigint) sql security invoker
begin
    declare now bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, true);
    if in_session <> 0 then
        set now = timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6));
        set transaction isolation level read committed;
        start transaction;
        update hatk_space set longest_ttl = greatest(longest_ttl, in_ttl), due = least(due, now + own_ttl)
        where space = in_space;
        insert into hatk_session values (in_space, in_session, in_node, own_ttl, now + own_ttl, 0);
        commit;
    end if;
    call hatk_answer_v1(in_space, in_session);
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_renew_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint) sql security invoker
begin
    declare now bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, true);
    set now = timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6));
    set transaction isolation level read committed;
    start transaction;
    update hatk_session set deadline = greatest(deadline, now + ttl) where space = in_space and id = in_session;
    commit;
    call hatk_answer_v1(in_space, in_session);
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_end_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, ended bigint) sql security invoker
begin
    declare generation, head, hold, epoch bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, true);
    set transaction isolation level read committed;
    start transaction;
    select revision into head from hatk_space where space = in_space for update;
    call hatk_state_v1(in_space, in_session, generation, head, hold, epoch);
    call hatk_delete_session_v1(in_space, ended);
    commit;
    call hatk_answer_v1(in_space, if(ended = in_session, 0, in_session));
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_fence_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, stale bigint) sql security invoker
begin
    declare head bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, true);
    set transaction isolation level read committed;
    start transaction;
    select revision into head from hatk_space where space = in_space for update;
    update hatk_session set epoch = greatest(epoch, stale + 1) where space = in_space and id = in_session;
    commit;
    call hatk_answer_v1(in_space, in_session);
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_commit_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, in_epoch bigint, in_slot int, in_number bigint,
    granting bigint, putting bigint, deleting bigint, steps longtext charset latin1,
    wanted longtext charset latin1, pages longblob, data longblob)
sql security invoker
begin
    declare generation, head, hold, epoch, own_tables, refused bigint default 0;
    declare failed longtext charset latin1;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, false);
    set transaction isolation level read committed;
    start transaction;
    if steps <> '[]' then
        call hatk_installed_v1(own_tables);
        if not exists (select 1 from hatk_store where id = 1 and installed = own_tables) then
            signal sqlstate '45000' set mysql_errno = 45003, message_text = 'the store names other tables';
        end if;
        select revision into head from hatk_space where space = in_space for update;
    end if;
    call hatk_state_v1(in_space, in_session, generation, head, hold, epoch);
    if generation <> known_generation or in_epoch < epoch then
        rollback;
        select generation, head, hold, epoch, null, null;
    else
        if steps <> '[]' then
            set session group_concat_max_len = 1048576;
            select bit_or(1 << s.part), group_concat(s.step) into refused, failed
            from json_table(steps, '$[*]' columns (step for ordinality, place_at int path '$[0]', place_bytes int path '$[1]', name_at int path '$[2]', name_bytes int path '$[3]', value_bytes int path '$[4]', kind int path '$[5]', part int path '$[6]', created bigint path '$[7]', modified bigint path '$[8]')) s left join hatk_entry e on e.place = substring(data, s.place_at, s.place_bytes) and e.name = substring(data, s.name_at, s.name_bytes)
            where case
                when s.kind in (0, 4, 5) then e.created is not null
                when s.kind = 1 then e.created is null
                when s.kind in (2, 6) then not (e.created <=> s.created and e.modified <=> s.modified)
                else not (e.created <=> s.created)
            end;
        end if;
        if hold > 0 then set refused = refused | granting; end if;
        if (putting | deleting) & ~refused then
            set head = head + 1;
            if putting & ~refused then
                insert into hatk_entry
                select substring(data, s.place_at, s.place_bytes), substring(data, s.name_at, s.name_bytes), head, head, if(s.kind = 5, in_session, null), substring(data, s.name_at + s.name_bytes, s.value_bytes)
                from json_table(steps, '$[*]' columns (step for ordinality, place_at int path '$[0]', place_bytes int path '$[1]', name_at int path '$[2]', name_bytes int path '$[3]', value_bytes int path '$[4]', kind int path '$[5]', part int path '$[6]', created bigint path '$[7]', modified bigint path '$[8]')) s where s.kind in (4, 5, 6) and not refused >> s.part & 1
                on duplicate key update modified = head, value = substring(data, s.name_at + s.name_bytes, s.value_bytes);
            end if;
            if deleting & ~refused then
                delete hatk_entry from json_table(steps, '$[*]' columns (step for ordinality, place_at int path '$[0]', place_bytes int path '$[1]', name_at int path '$[2]', name_bytes int path '$[3]', value_bytes int path '$[4]', kind int path '$[5]', part int path '$[6]', created bigint path '$[7]', modified bigint path '$[8]')) s straight_join hatk_entry
                on hatk_entry.place = substring(data, s.place_at, s.place_bytes) and hatk_entry.name = substring(data, s.name_at, s.name_bytes)
                where s.kind = 7 and not refused >> s.part & 1;
            end if;
            insert into hatk_change
            select in_space, head, substring(data, s.place_at, s.place_bytes), substring(data, s.name_at, s.name_bytes), if(s.kind in (4, 5), head, s.created)
            from json_table(steps, '$[*]' columns (step for ordinality, place_at int path '$[0]', place_bytes int path '$[1]', name_at int path '$[2]', name_bytes int path '$[3]', value_bytes int path '$[4]', kind int path '$[5]', part int path '$[6]', created bigint path '$[7]', modified bigint path '$[8]')) s where s.kind >= 4 and not refused >> s.part & 1;
            insert into hatk_receipt values (in_session, in_slot, in_number, head, refused)
            on duplicate key update number = in_number, revision = head, refused_parts = refused;
            call hatk_advance_v1(in_space, head);
        end if;
        commit;
        select generation, head, hold, epoch, refused, failed;
        if wanted <> '[]' or pages <> '' then
            call hatk_pages_v1(in_space, in_session, head, null, null, wanted, pages, data);
        end if;
    end if;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_find_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, in_slot int, in_number bigint) sql security invoker
begin
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, true);
    call hatk_snapshot_v1(in_space, in_session);
    select revision, refused_parts from hatk_receipt
    where session = in_session and slot = in_slot and number = in_number;
    commit;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_snapshot_v1(in_space varbinary(200), in_session bigint) sql security invoker
begin
    set transaction isolation level repeatable read;
    start transaction with consistent snapshot, read only;
    call hatk_answer_v1(in_space, in_session);
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_pages_v1(in_space varbinary(200), in_session bigint, newest bigint, since bigint,
    watched longtext charset latin1, wanted longtext charset latin1, pages longblob, data longblob)
sql security invoker
begin
    declare at int default 1;
    declare kind, most int;
    declare of_place varbinary(1005);
    declare of_name varbinary(200);
    declare up_to bigint;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_snapshot_v1(in_space, in_session);
    if since is not null then
        select pruned from hatk_space where space = in_space;
        select c.name, coalesce(e.created, c.created), e.modified, e.owner, e.value, c.place
        from (
            select place, name, max(created) as created from hatk_change
            where space = in_space and revision > since
            and (find_in_set(crc32(place), watched) or find_in_set(crc32(concat(place, name)), watched))
            group by place, name
        ) c left join hatk_entry e on e.place = c.place and e.name = c.name;
    end if;
    if wanted <> '[]' then
        select e.name, e.created, e.modified, e.owner, e.value, s.step
        from json_table(wanted, '$[*]' columns (step for ordinality, place_at int path '$[0]', place_bytes int path '$[1]', name_at int path '$[2]', name_bytes int path '$[3]')) s straight_join hatk_entry e on e.place = substring(data, s.place_at, s.place_bytes) and e.name = substring(data, s.name_at, s.name_bytes);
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
    commit;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_read_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, since bigint, watched longtext charset latin1,
    wanted longtext charset latin1, pages longblob, data longblob) sql security invoker
begin
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_pages_v1(in_space, in_session, 9223372036854775807, since, watched, wanted, pages, data);
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_collections_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, prefix varbinary(1005), start varbinary(2048), most int)
sql security invoker
begin
    declare found varbinary(1005);
    declare segments longblob default x'';
    declare continue handler for not found begin end;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_snapshot_v1(in_space, in_session);
    search: while most > 0 do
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
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_sessions_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint) sql security invoker
begin
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_snapshot_v1(in_space, in_session);
    select id, node from hatk_session where space = in_space;
    commit;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_clock_v1(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint) sql security invoker
begin
    declare now bigint;
    call hatk_enter_v1(in_space, known_generation, known_revision, in_ttl, false);
    call hatk_answer_v1(in_space, in_session);
    set now = timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6));
    select claimed, now from hatk_space where space = in_space;
end//
create procedure /*!80029 if not exists */ /*M! if not exists */ hatk_probe_v1() sql security invoker
begin
    declare is_own, was_new boolean;
    declare since bigint;
    call hatk_is_own_v1(true, is_own, since, was_new);
    select version(), @@max_allowed_packet, @@read_only not in ('0', 'OFF'), is_own, since,
        (select coalesce(max(promotions), 0) from hatk_store);
end//
delimiter ;
begin;
insert into hatk_change values ('exported', 1799168598506134, x'6578706f72746564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598506134), ('exported', 1799168598506135, x'6578706f72746564ff5f6861ff', 'format', 1799168598506135), ('exported', 1799168598506136, x'6578706f72746564ff5f6861ff', 'format', 1799168598506135), ('exported', 1799168598506137, x'6578706f72746564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598506134), ('exported', 1799168598506138, x'6578706f72746564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598506138), ('exported', 1799168598506139, x'6578706f72746564ff776f726bff6f7264657273ff776f726b6572ff', '6f6477cc25d75e3a-1', 1799168598506139), ('exported', 1799168598506140, x'6578706f72746564ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598506140), ('exported', 1799168598506140, x'6578706f72746564ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598506140), ('exported', 1799168598506140, x'6578706f72746564ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce2205-6f6477cc25d75e3a-1.00000002', 1799168598506140), ('exported', 1799168598506140, x'6578706f72746564ff776f726bff6f7264657273ff74616c6c79ff', '6f6477cc25d75e3a-1', 1799168598506140), ('exported', 1799168598506141, x'6578706f72746564ff6c6f636bff6465706c6f79ff', '6f6477cc25d75e3a-3', 1799168598506141), ('exported', 1799168598506142, x'6578706f72746564ff6c6f636bff6465706c6f79ff', '6f6477cc25d75e3a-3', 1799168598506141), ('exported', 1799168598506143, x'6578706f72746564ff73746f7265ff73657474696e6773ff', 'token', 1799168598506143), ('exported', 1799168598506144, x'6578706f72746564ff73746f7265ff73657474696e6773ff', 'limit', 1799168598506144), ('exported', 1799168598506145, x'6578706f72746564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598506138), ('exported', 1799168598506145, x'6578706f72746564ff776f726bff6f7264657273ff776f726b6572ff', '6f6477cc25d75e3a-1', 1799168598506139), ('exported', 1799168598506146, x'6578706f72746564ff5f6861ff', 'format', 1799168598506135), ('exported', 1799168598506147, x'6578706f72746564ff5f6861ff', 'format', 1799168598506135), ('exported', 1799168598506148, x'6578706f72746564ff5f6861ff', 'format', 1799168598506135), ('moved', 1799168598325266, x'6d6f766564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598325266), ('moved', 1799168598325267, x'6d6f766564ff5f6861ff', 'format', 1799168598325267), ('moved', 1799168598325268, x'6d6f766564ff5f6861ff', 'format', 1799168598325267), ('moved', 1799168598325269, x'6d6f766564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598325266), ('moved', 1799168598325270, x'6d6f766564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598325270), ('moved', 1799168598325271, x'6d6f766564ff776f726bff6f7264657273ff776f726b6572ff', '6aa03ca83c697fdf-1', 1799168598325271), ('moved', 1799168598325272, x'6d6f766564ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598325272), ('moved', 1799168598325272, x'6d6f766564ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598325272), ('moved', 1799168598325272, x'6d6f766564ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce2152-6aa03ca83c697fdf-1.00000002', 1799168598325272), ('moved', 1799168598325272, x'6d6f766564ff776f726bff6f7264657273ff74616c6c79ff', '6aa03ca83c697fdf-1', 1799168598325272), ('moved', 1799168598325273, x'6d6f766564ff6c6f636bff6465706c6f79ff', '6aa03ca83c697fdf-3', 1799168598325273), ('moved', 1799168598325274, x'6d6f766564ff6c6f636bff6465706c6f79ff', '6aa03ca83c697fdf-3', 1799168598325273), ('moved', 1799168598325275, x'6d6f766564ff73746f7265ff73657474696e6773ff', 'token', 1799168598325275), ('moved', 1799168598325276, x'6d6f766564ff73746f7265ff73657474696e6773ff', 'limit', 1799168598325276), ('moved', 1799168598325277, x'6d6f766564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598325270), ('moved', 1799168598325277, x'6d6f766564ff776f726bff6f7264657273ff776f726b6572ff', '6aa03ca83c697fdf-1', 1799168598325271), ('moved', 1799168598325278, x'6d6f766564ff5f6861ff', 'format', 1799168598325267), ('moved', 1799168598325279, x'6d6f766564ff5f6861ff', 'format', 1799168598325267), ('moved', 1799168598325280, x'6d6f766564ff5f6861ff', 'format', 1799168598325267), ('moved', 1799168598325281, x'6d6f766564ff5f6861ff', 'format', 1799168598325267), ('stayed', 1799168598377767, x'737461796564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598377767), ('stayed', 1799168598377768, x'737461796564ff5f6861ff', 'format', 1799168598377768), ('stayed', 1799168598377769, x'737461796564ff5f6861ff', 'format', 1799168598377768), ('stayed', 1799168598377770, x'737461796564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598377767), ('stayed', 1799168598377771, x'737461796564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598377771), ('stayed', 1799168598377772, x'737461796564ff776f726bff6f7264657273ff776f726b6572ff', '1fd759721063764f-1', 1799168598377772), ('stayed', 1799168598377773, x'737461796564ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598377773), ('stayed', 1799168598377773, x'737461796564ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598377773), ('stayed', 1799168598377773, x'737461796564ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce2186-1fd759721063764f-1.00000002', 1799168598377773), ('stayed', 1799168598377773, x'737461796564ff776f726bff6f7264657273ff74616c6c79ff', '1fd759721063764f-1', 1799168598377773), ('stayed', 1799168598377774, x'737461796564ff6c6f636bff6465706c6f79ff', '1fd759721063764f-3', 1799168598377774);
insert into hatk_change values ('stayed', 1799168598377775, x'737461796564ff6c6f636bff6465706c6f79ff', '1fd759721063764f-3', 1799168598377774), ('stayed', 1799168598377776, x'737461796564ff73746f7265ff73657474696e6773ff', 'token', 1799168598377776), ('stayed', 1799168598377777, x'737461796564ff73746f7265ff73657474696e6773ff', 'limit', 1799168598377777), ('stayed', 1799168598377778, x'737461796564ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598377771), ('stayed', 1799168598377778, x'737461796564ff776f726bff6f7264657273ff776f726b6572ff', '1fd759721063764f-1', 1799168598377772), ('stayed', 1799168598377779, x'737461796564ff5f6861ff', 'format', 1799168598377768), ('stayed', 1799168598377780, x'737461796564ff5f6861ff', 'format', 1799168598377768), ('stayed', 1799168598377781, x'737461796564ff5f6861ff', 'format', 1799168598377768), ('stayed', 1799168598377783, x'737461796564ff5f6861ff', 'format', 1799168598377768), ('stayed', 1799168598377783, x'737461796564ff5f6861ff6d6f766573ff', '8923910be486cdc4', 1799168598377783), ('stayed', 1799168598377784, x'737461796564ff5f6861ff', 'format', 1799168598377768), ('to-call-off', 1799168598464553, x'746f2d63616c6c2d6f6666ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598464553), ('to-call-off', 1799168598464554, x'746f2d63616c6c2d6f6666ff5f6861ff', 'format', 1799168598464554), ('to-call-off', 1799168598464555, x'746f2d63616c6c2d6f6666ff5f6861ff', 'format', 1799168598464554), ('to-call-off', 1799168598464556, x'746f2d63616c6c2d6f6666ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598464553), ('to-call-off', 1799168598464557, x'746f2d63616c6c2d6f6666ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598464557), ('to-call-off', 1799168598464558, x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff776f726b6572ff', '6d4655f8940f8ea4-1', 1799168598464558), ('to-call-off', 1799168598464559, x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598464559), ('to-call-off', 1799168598464559, x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598464559), ('to-call-off', 1799168598464559, x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce21d9-6d4655f8940f8ea4-1.00000002', 1799168598464559), ('to-call-off', 1799168598464559, x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff74616c6c79ff', '6d4655f8940f8ea4-1', 1799168598464559), ('to-call-off', 1799168598464560, x'746f2d63616c6c2d6f6666ff6c6f636bff6465706c6f79ff', '6d4655f8940f8ea4-3', 1799168598464560), ('to-call-off', 1799168598464561, x'746f2d63616c6c2d6f6666ff6c6f636bff6465706c6f79ff', '6d4655f8940f8ea4-3', 1799168598464560), ('to-call-off', 1799168598464562, x'746f2d63616c6c2d6f6666ff73746f7265ff73657474696e6773ff', 'token', 1799168598464562), ('to-call-off', 1799168598464563, x'746f2d63616c6c2d6f6666ff73746f7265ff73657474696e6773ff', 'limit', 1799168598464563), ('to-call-off', 1799168598464564, x'746f2d63616c6c2d6f6666ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598464557), ('to-call-off', 1799168598464564, x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff776f726b6572ff', '6d4655f8940f8ea4-1', 1799168598464558), ('to-call-off', 1799168598464565, x'746f2d63616c6c2d6f6666ff5f6861ff', 'format', 1799168598464554), ('to-call-off', 1799168598464566, x'746f2d63616c6c2d6f6666ff5f6861ff', 'format', 1799168598464554), ('to-call-off', 1799168598464567, x'746f2d63616c6c2d6f6666ff5f6861ff', 'format', 1799168598464554), ('to-finish', 1799168598423459, x'746f2d66696e697368ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598423459), ('to-finish', 1799168598423460, x'746f2d66696e697368ff5f6861ff', 'format', 1799168598423460), ('to-finish', 1799168598423461, x'746f2d66696e697368ff5f6861ff', 'format', 1799168598423460), ('to-finish', 1799168598423462, x'746f2d66696e697368ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598423459), ('to-finish', 1799168598423463, x'746f2d66696e697368ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598423463), ('to-finish', 1799168598423464, x'746f2d66696e697368ff776f726bff6f7264657273ff776f726b6572ff', '59d2dc190b2d801d-1', 1799168598423464), ('to-finish', 1799168598423465, x'746f2d66696e697368ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598423465), ('to-finish', 1799168598423465, x'746f2d66696e697368ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598423465), ('to-finish', 1799168598423465, x'746f2d66696e697368ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce21af-59d2dc190b2d801d-1.00000002', 1799168598423465), ('to-finish', 1799168598423465, x'746f2d66696e697368ff776f726bff6f7264657273ff74616c6c79ff', '59d2dc190b2d801d-1', 1799168598423465), ('to-finish', 1799168598423466, x'746f2d66696e697368ff6c6f636bff6465706c6f79ff', '59d2dc190b2d801d-3', 1799168598423466), ('to-finish', 1799168598423467, x'746f2d66696e697368ff6c6f636bff6465706c6f79ff', '59d2dc190b2d801d-3', 1799168598423466), ('to-finish', 1799168598423468, x'746f2d66696e697368ff73746f7265ff73657474696e6773ff', 'token', 1799168598423468), ('to-finish', 1799168598423469, x'746f2d66696e697368ff73746f7265ff73657474696e6773ff', 'limit', 1799168598423469), ('to-finish', 1799168598423470, x'746f2d66696e697368ff5f6861ff6e6f646573ff626f782d31ff', 'identity', 1799168598423463), ('to-finish', 1799168598423470, x'746f2d66696e697368ff776f726bff6f7264657273ff776f726b6572ff', '59d2dc190b2d801d-1', 1799168598423464), ('to-finish', 1799168598423471, x'746f2d66696e697368ff5f6861ff', 'format', 1799168598423460), ('to-finish', 1799168598423472, x'746f2d66696e697368ff5f6861ff', 'format', 1799168598423460), ('to-finish', 1799168598423473, x'746f2d66696e697368ff5f6861ff', 'format', 1799168598423460);
insert into hatk_entry values (x'6578706f72746564ff5f6861ff', 'format', 1799168598506135, 1799168598506148, NULL, '{\"format\":2,\"token_base\":4000000000000000,\"closed\":{\"state\":\"retired\",\"id\":\"28fed84380c094c1\",\"to\":null,\"is_sealed\":true}}');
insert into hatk_entry values (x'6578706f72746564ff73746f7265ff73657474696e6773ff', 'limit', 1799168598506144, 1799168598506144, NULL, '80');
insert into hatk_entry values (x'6578706f72746564ff73746f7265ff73657474696e6773ff', 'token', 1799168598506143, 1799168598506143, NULL, '5799168598506141');
insert into hatk_entry values (x'6578706f72746564ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598506140, 1799168598506140, NULL, x'01000000000000002c3132372d3031613265366365323230352d366636343737636332356437356533612d312e3030303030303032003137');
insert into hatk_entry values (x'6578706f72746564ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598506140, 1799168598506140, NULL, x'01000000000000002c3132372d3031613265366365323230352d366636343737636332356437356533612d312e3030303030303032003137');
insert into hatk_entry values (x'6578706f72746564ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce2205-6f6477cc25d75e3a-1.00000002', 1799168598506140, 1799168598506140, NULL, x'010402076f726465722d31076f726465722d32');
insert into hatk_entry values (x'6578706f72746564ff776f726bff6f7264657273ff74616c6c79ff', '6f6477cc25d75e3a-1', 1799168598506140, 1799168598506140, NULL, x'0104000000');
insert into hatk_entry values (x'6d6f766564ff5f6861ff', 'format', 1799168598325267, 1799168598325281, NULL, '{\"format\":2,\"token_base\":4000000000000000,\"closed\":{\"state\":\"retired\",\"id\":\"a7cc5b0547214973\",\"to\":\"store://new\",\"is_sealed\":true,\"stage\":{\"handed-over\":{\"seal\":1799168598325280,\"first_token\":5799168598325280}}}}');
insert into hatk_entry values (x'6d6f766564ff73746f7265ff73657474696e6773ff', 'limit', 1799168598325276, 1799168598325276, NULL, '80');
insert into hatk_entry values (x'6d6f766564ff73746f7265ff73657474696e6773ff', 'token', 1799168598325275, 1799168598325275, NULL, '5799168598325273');
insert into hatk_entry values (x'6d6f766564ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598325272, 1799168598325272, NULL, x'01000000000000002c3132372d3031613265366365323135322d366161303363613833633639376664662d312e3030303030303032003137');
insert into hatk_entry values (x'6d6f766564ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598325272, 1799168598325272, NULL, x'01000000000000002c3132372d3031613265366365323135322d366161303363613833633639376664662d312e3030303030303032003137');
insert into hatk_entry values (x'6d6f766564ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce2152-6aa03ca83c697fdf-1.00000002', 1799168598325272, 1799168598325272, NULL, x'010402076f726465722d31076f726465722d32');
insert into hatk_entry values (x'6d6f766564ff776f726bff6f7264657273ff74616c6c79ff', '6aa03ca83c697fdf-1', 1799168598325272, 1799168598325272, NULL, x'0104000000');
insert into hatk_entry values (x'737461796564ff5f6861ff', 'format', 1799168598377768, 1799168598377784, NULL, '{\"format\":1,\"token_base\":4000000000000000}');
insert into hatk_entry values (x'737461796564ff5f6861ff6d6f766573ff', '8923910be486cdc4', 1799168598377783, 1799168598377783, NULL, '{\"state\":\"called-off\"}');
insert into hatk_entry values (x'737461796564ff73746f7265ff73657474696e6773ff', 'limit', 1799168598377777, 1799168598377777, NULL, '80');
insert into hatk_entry values (x'737461796564ff73746f7265ff73657474696e6773ff', 'token', 1799168598377776, 1799168598377776, NULL, '5799168598377774');
insert into hatk_entry values (x'737461796564ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598377773, 1799168598377773, NULL, x'01000000000000002c3132372d3031613265366365323138362d316664373539373231303633373634662d312e3030303030303032003137');
insert into hatk_entry values (x'737461796564ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598377773, 1799168598377773, NULL, x'01000000000000002c3132372d3031613265366365323138362d316664373539373231303633373634662d312e3030303030303032003137');
insert into hatk_entry values (x'737461796564ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce2186-1fd759721063764f-1.00000002', 1799168598377773, 1799168598377773, NULL, x'010402076f726465722d31076f726465722d32');
insert into hatk_entry values (x'737461796564ff776f726bff6f7264657273ff74616c6c79ff', '1fd759721063764f-1', 1799168598377773, 1799168598377773, NULL, x'0104000000');
insert into hatk_entry values (x'746f2d63616c6c2d6f6666ff5f6861ff', 'format', 1799168598464554, 1799168598464567, NULL, '{\"format\":2,\"token_base\":4000000000000000,\"closed\":{\"state\":\"retired\",\"id\":\"6300f66a188d5cc6\",\"to\":\"store://new\",\"is_sealed\":true,\"stage\":\"revocable\"}}');
insert into hatk_entry values (x'746f2d63616c6c2d6f6666ff73746f7265ff73657474696e6773ff', 'limit', 1799168598464563, 1799168598464563, NULL, '80');
insert into hatk_entry values (x'746f2d63616c6c2d6f6666ff73746f7265ff73657474696e6773ff', 'token', 1799168598464562, 1799168598464562, NULL, '5799168598464560');
insert into hatk_entry values (x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598464559, 1799168598464559, NULL, x'01000000000000002c3132372d3031613265366365323164392d366434363535663839343066386561342d312e3030303030303032003137');
insert into hatk_entry values (x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598464559, 1799168598464559, NULL, x'01000000000000002c3132372d3031613265366365323164392d366434363535663839343066386561342d312e3030303030303032003137');
insert into hatk_entry values (x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce21d9-6d4655f8940f8ea4-1.00000002', 1799168598464559, 1799168598464559, NULL, x'010402076f726465722d31076f726465722d32');
insert into hatk_entry values (x'746f2d63616c6c2d6f6666ff776f726bff6f7264657273ff74616c6c79ff', '6d4655f8940f8ea4-1', 1799168598464559, 1799168598464559, NULL, x'0104000000');
insert into hatk_entry values (x'746f2d66696e697368ff5f6861ff', 'format', 1799168598423460, 1799168598423473, NULL, '{\"format\":2,\"token_base\":4000000000000000,\"closed\":{\"state\":\"retired\",\"id\":\"e921b574883a7b3b\",\"to\":\"store://new\",\"is_sealed\":true,\"stage\":\"revocable\"}}');
insert into hatk_entry values (x'746f2d66696e697368ff73746f7265ff73657474696e6773ff', 'limit', 1799168598423469, 1799168598423469, NULL, '80');
insert into hatk_entry values (x'746f2d66696e697368ff73746f7265ff73657474696e6773ff', 'token', 1799168598423468, 1799168598423468, NULL, '5799168598423466');
insert into hatk_entry values (x'746f2d66696e697368ff776f726bff6f7264657273ff6974656dff', 'order-1', 1799168598423465, 1799168598423465, NULL, x'01000000000000002c3132372d3031613265366365323161662d353964326463313930623264383031642d312e3030303030303032003137');
insert into hatk_entry values (x'746f2d66696e697368ff776f726bff6f7264657273ff6974656dff', 'order-2', 1799168598423465, 1799168598423465, NULL, x'01000000000000002c3132372d3031613265366365323161662d353964326463313930623264383031642d312e3030303030303032003137');
insert into hatk_entry values (x'746f2d66696e697368ff776f726bff6f7264657273ff7265616479ff', '127-01a2e6ce21af-59d2dc190b2d801d-1.00000002', 1799168598423465, 1799168598423465, NULL, x'010402076f726465722d31076f726465722d32');
insert into hatk_entry values (x'746f2d66696e697368ff776f726bff6f7264657273ff74616c6c79ff', '59d2dc190b2d801d-1', 1799168598423465, 1799168598423465, NULL, x'0104000000');
insert into hatk_space values ('exported', 1799168598506150, 0, 1799168598323209, 0, 60000000, 1799168604995260, 1799168598506133, 1799168598506133), ('moved', 1799168598325282, 0, 1799168598323209, 0, 60000000, 1799168604547693, 1799168598325265, 1799168598325265), ('stayed', 1799168598377785, 0, 1799168598323209, 0, 60000000, 1799168604694943, 1799168598377766, 1799168598377766), ('to-call-off', 1799168598464568, 0, 1799168598323209, 0, 60000000, 1799168604888099, 1799168598464552, 1799168598464552), ('to-finish', 1799168598423474, 0, 1799168598323209, 0, 60000000, 1799168604778707, 1799168598423458, 1799168598423458);
insert into hatk_store values (1, 1, '', 1799168597, 1799168598, 1799168598323209, 1, 0);
commit;
