-- Begins the transaction of a commit. If that `compares` entries, it locks the head row, and no restore can
-- replace the table behind the witness.
create procedure hatk_begin_v2(in_space varbinary(200), compares boolean, out own_server varbinary(1024),
    out own_start bigint, out own_tables bigint) sql security invoker
begin
    declare head bigint;
    declare continue handler for not found begin end;
    set transaction isolation level read committed;
    start transaction;
    call hatk_witness_v2(compares, own_server, own_start, own_tables);
    if compares then select revision into head from hatk_space where space = in_space for update; end if;
end;

-- Commits a batch of transactions that have no collection in common, at one revision.
--
-- `steps` has one array of numbers for each guard and operation. Places, names and values are ranges of
-- `data`, so they need no encoding. `part` is the transaction, and a bit of the masks. `txn.rs` lists the
-- kinds. `deletions` repeats the steps that delete, which saves reading the others again. The byte FD
-- follows each of the `takes`.
--
-- The answer is the state, the refused transactions and the failed steps. Its last columns are for
-- the takes: the steps and the data that they have added, and how many items each has claimed. If
-- there are read-backs or such items, a later state and the answer of `hatk_pages_v2` follow.
create procedure hatk_commit_v2(in_space varbinary(200), in_session bigint, known_generation bigint,
    known_revision bigint, in_ttl bigint, in_epoch bigint, in_slot int, in_number bigint,
    granting bigint, putting bigint, deleting bigint, steps longtext charset latin1,
    deletions longtext charset latin1, takes longblob, wanted longtext charset latin1,
    places longtext charset latin1, pages longblob, data longblob)
sql security invoker
begin
    declare own_server varbinary(1024);
    declare own_start, own_tables, generation, head, hold, epoch bigint;
    declare refused bigint default 0;
    declare failed, chosen, claimed, counts longtext charset latin1 default '';
    declare take, added longblob default '';
    declare taking, taken bigint;
    declare continue handler for not found begin end;
    declare exit handler for sqlexception begin rollback; resignal; end;
    -- In the usual case one query does what `hatk_enter_v2` and `hatk_state_v2` do.
    if not $is_read_only then
        call hatk_begin_v2(in_space, steps <> '[]', own_server, own_start, own_tables);
        select $state into generation, head, hold, epoch from $state_tables
        where n.space = in_space and $is_ready and $is_serving;
    end if;
    if epoch is null then
        rollback;
        call hatk_enter_v2(in_space, known_generation, known_revision, in_ttl, steps <> '[]');
        call hatk_begin_v2(in_space, steps <> '[]', own_server, own_start, own_tables);
        call hatk_state_v2(in_space, in_session, own_tables, generation, head, hold, epoch);
    end if;
    -- A rollback can restore an earlier epoch, so the generation has to match too.
    if generation <> known_generation or in_epoch < epoch then
        rollback;
        select generation, head, hold, epoch, $now, null;
    else
        if steps <> '[]' then
            set session group_concat_max_len = 1048576;
            select bit_or(1 << s.part), group_concat(s.step) into refused, failed
            from json_table(steps, $step) s left join hatk_entry e on e.place = $place and e.name = $name
            where case
                when s.kind in (0, 4, 5) then e.created is not null
                when s.kind = 1 then e.created is null
                when s.kind in (2, 6) then not (e.created <=> s.created and e.modified <=> s.modified)
                else not (e.created <=> s.created)
            end;
        end if;
        if hold > 0 then set refused = refused | granting; end if;
        while takes <> '' do
            set take = substring_index(takes, x'fd', 1), takes = substring(takes, length(take) + 2),
                taking = 1 << cast($1 as signed), taken = 0;
            if not refused & taking then
                call hatk_take_v2(take, length(data), chosen, added, claimed, taken);
                if chosen <> '' then set putting = putting | taking, deleting = deleting | taking; end if;
            end if;
            set counts = concat(counts, taken, ',');
        end while;
        if chosen <> '' then
            set steps = concat(left(steps, length(steps) - 1), chosen, ']'), data = concat(data, added),
                deletions = replace(concat(left(deletions, length(deletions) - 1), chosen, ']'), '[,', '['),
                wanted = replace(concat(left(wanted, length(wanted) - 1), claimed, ']'), '[,', '[');
        end if;
        if (putting | deleting) & ~refused then
            set head = head + 1;
            if putting & ~refused then
                insert into hatk_entry
                select $place, $name, head, head, if(s.kind = 5, in_session, null), $value
                from json_table(steps, $step) s where s.kind in (4, 5, 6) and not refused >> s.part & 1
                on duplicate key update modified = head, value = $value;
            end if;
            if deleting & ~refused then
                delete hatk_entry from json_table(deletions, $step) s straight_join hatk_entry
                on hatk_entry.place = $place and hatk_entry.name = $name
                where s.kind = 7 and not refused >> s.part & 1;
            end if;
            insert into hatk_change
            select in_space, head, $place, $name, if(s.kind in (4, 5), head, s.created)
            from json_table(steps, $step) s where s.kind >= 4 and not refused >> s.part & 1;
            insert into hatk_receipt values (in_session, in_slot, in_number, head, refused)
            on duplicate key update number = in_number, revision = head, refused_parts = refused;
            call hatk_advance_v2(in_space, head);
        end if;
        commit;
        select generation, head, hold, epoch, $now, refused, failed, chosen, added, counts;
        if wanted <> '[]' or pages <> '' then
            set transaction isolation level repeatable read;
            start transaction with consistent snapshot, read only;
            select n.generation, n.revision, greatest(n.hold_until - $now, 0), epoch, $now from hatk_space n
            where space = in_space;
            call hatk_pages_v2(head, wanted, places, pages, data);
            commit;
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
