-- Ends soon after a watched entry has changed since `seen`, when a session may have run out, when that of the
-- caller has ended, or after one to two seconds. It sends nothing, and only tells its caller when to read.
--
-- Of the waiters that have seen the same revision, one polls the head row, and the others wait for its named
-- lock. No commit needs that lock, and the call releases it before it answers. Where the server refuses named
-- locks, as Galera can, each waiter polls by itself with the pause `alone`.
--
-- While commits follow each other without a gap, each waiter has to look at the log. It then slows
-- down to half of that pause.
create procedure hatk_wait_v2(in_space varbinary(200), in_session bigint, seen bigint,
    watched longtext charset latin1, alone double) sql security invoker
begin
    declare began bigint default $now;
    declare gate varchar(64) charset latin1;
    declare head bigint;
    declare is_over, has_gate boolean;
    declare pause, rest double default least(alone, 0.01);
    declare continue handler for not found set is_over = true;
    waiting: loop
        set gate = concat_ws(':', 'hatk', crc32(database()), crc32(in_space), seen);
        begin
            declare continue handler for sqlexception set pause = alone, has_gate = false;
            select get_lock(gate, 1) into has_gate;
        end;
        polling: loop
            select revision, due < $now or pruned > seen or $now not between began and began + 900000
            into head, is_over from hatk_space where space = in_space;
            if is_over or head <> seen then leave polling; end if;
            do sleep(pause);
            set rest = pause;
        end loop;
        if has_gate then do release_lock(gate); end if;
        if not is_over then
            select exists (select 1 from hatk_change where space = in_space and revision > seen and $is_watched)
                or head < seen
                or (in_session <> 0
                    and not exists (select 1 from hatk_session where space = in_space and id = in_session))
            into is_over;
        end if;
        if is_over then leave waiting; end if;
        do sleep(rest);
        set seen = head, rest = greatest(pause, least(rest * 2, alone / 2));
    end loop;
end;
