-- Commits a batch of transactions that have no collection in common, at one revision.
--
-- `steps` has one array of numbers for each guard and operation. Places, names and values are ranges of
-- `data`, so they need no encoding. `part` is the transaction, and a bit of the masks. `txn.rs` lists the
-- kinds. The answer is the state, the refused transactions and the failed steps. If there are read-backs,
-- the answer of `hatk_pages_v2` follows.
create procedure hatk_commit_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, in_epoch bigint, in_slot int, in_number bigint,
    granting bigint, putting bigint, deleting bigint, steps longtext charset latin1,
    wanted longtext charset latin1, pages longblob, data longblob)
sql security invoker
begin
    declare generation, head, hold, epoch, own_tables, refused bigint default 0;
    declare failed longtext charset latin1;
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, false);
    set transaction isolation level read committed;
    start transaction;
    if steps <> '[]' then
        -- The check is part of the transaction, so no restore can replace the table behind it.
        call hatk_installed_v2(own_tables);
        if not exists (select 1 from hatk_store where id = 1 and installed = own_tables) then
            signal sqlstate '45000' set mysql_errno = 45003, message_text = 'the store names other tables';
        end if;
        select revision into head from hatk_space where space = in_space for update;
    end if;
    call hatk_state_v2(in_space, in_session, generation, head, hold, epoch);
    -- A rollback can restore an earlier epoch, so the generation has to match too.
    if generation <> known_generation or in_epoch < epoch then
        rollback;
        select generation, head, hold, epoch, $now, null, null;
    else
        if steps <> '[]' then
            set session group_concat_max_len = 1048576;
            select bit_or(1 << s.part), group_concat(s.step) into refused, failed
            from $steps left join hatk_entry e on e.place = $place and e.name = $name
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
                select $place, $name, head, head, if(s.kind = 5, in_session, null), $value
                from $steps where s.kind in (4, 5, 6) and not refused >> s.part & 1
                on duplicate key update modified = head, value = $value;
            end if;
            if deleting & ~refused then
                delete hatk_entry from $steps straight_join hatk_entry
                on hatk_entry.place = $place and hatk_entry.name = $name
                where s.kind = 7 and not refused >> s.part & 1;
            end if;
            insert into hatk_change
            select in_space, head, $place, $name, if(s.kind in (4, 5), head, s.created)
            from $steps where s.kind >= 4 and not refused >> s.part & 1;
            insert into hatk_receipt values (in_session, in_slot, in_number, head, refused)
            on duplicate key update number = in_number, revision = head, refused_parts = refused;
            call hatk_advance_v2(in_space, head);
        end if;
        commit;
        select generation, head, hold, epoch, $now, refused, failed;
        if wanted <> '[]' or pages <> '' then
            call hatk_pages_v2(in_space, in_session, head, null, null, wanted, pages, data);
        end if;
    end if;
end;

-- Sends the state, and the receipt of a call if that has written something.
create procedure hatk_find_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, in_slot int, in_number bigint) sql security invoker
begin
    declare exit handler for sqlexception begin rollback; resignal; end;
    call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, true);
    call hatk_snapshot_v2(in_space, in_session);
    select revision, refused_parts from hatk_receipt
    where session = in_session and slot = in_slot and number = in_number;
    commit;
end;
