
-- Commits, pages and watches.

-- An entry as `keys.rs` reads it. `tag` says which page or watch it belongs to.
create function ha.pack(tag bigint, created bigint, modified bigint, owner bigint, name bytea, value bytea)
returns bytea language sql immutable as $$
    select int8send(tag) || int8send(created) || int8send(modified) || int8send(coalesce(owner, 0))
        || int2send(length(name)::int2) || name || value
$$;

-- One page. `sort` is n: by name after `named`, 1: only `named`, o: oldest first, y: youngest first.
-- The caller knows that no entry is older than `low`, so the scan passes no dead rows there.
create function ha.page(tag bigint, at_place bytea, sort "char", named bytea,
    low bigint, high bigint, most int) returns bytea[] language plpgsql as $$
begin
    case sort
    when 'y' then return array(
        select ha.pack(tag, created, modified, owner, name, value) from ha.entry
        where place = at_place and created > 0 and created between low and high
        order by created desc, name desc limit most);
    when 'o' then return array(
        select ha.pack(tag, created, modified, owner, name, value) from ha.entry
        where place = at_place and created > 0 and created >= low order by created, name limit most);
    when 'n' then return array(
        select ha.pack(tag, created, modified, owner, name, value) from ha.entry
        where place = at_place and name > named order by name limit most);
    when '1' then return array(
        select ha.pack(tag, created, modified, owner, name, value) from ha.entry
        where place = at_place and name = named);
    end case;
end $$;

-- The steps of a transaction have these kinds. `stamps` has what the third column says.
--
--   a  absent       O  create, owned by the session
--   p  present      C  create, persistent
--   h  held         D  delete                          `created`
--   u  unchanged    U  update                          `modified`
--
-- Returns the first of the steps whose condition fails, counted from 1, or 0.
create function ha.conflict(first int, last int, kinds "char"[], places bytea[], names bytea[],
    stamps bigint[]) returns int language plpgsql as $$
begin
    return coalesce((
        select step - first + 1 from generate_series(first, last) step
        where not coalesce((
            select case when kinds[step] = 'p' then true
                        when kinds[step] in ('h', 'D') then created = stamps[step]
                        when kinds[step] in ('u', 'U') then modified = stamps[step]
                        else false end
            from ha.entry where place = places[step] and name = names[step]
        ), kinds[step] in ('a', 'O', 'C'))
        limit 1), 0);
end $$;

-- Writes the steps at the revision `changed`. Returns the watchers to be rung.
create function ha.apply(session bigint, changed bigint, first int, last int, kinds "char"[],
    places bytea[], names bytea[], contents bytea[]) returns bigint[] language plpgsql as $$
declare bells bigint[]; born bigint; known_place bytea := ''; is_watched bool; has_marks bool;
begin
    if kinds[first:last] && '{U,D}' then
        perform pg_advisory_xact_lock(gate) from (
            select ha.gate(places[step], names[step]) gate from generate_series(first, last) step
            where kinds[step] in ('U', 'D') order by 1) gates;
    end if;
    for step in first .. last loop
        case kinds[step]
        when 'O', 'C' then
            born := changed;
            insert into ha.entry values (places[step], names[step], born, born,
                case when kinds[step] = 'O' then session end, contents[step]);
        when 'U' then
            update ha.entry set value = contents[step], modified = changed
            where place = places[step] and name = names[step] returning created into born;
        when 'D' then
            delete from ha.entry where place = places[step] and name = names[step]
            returning created into born;
        else
            continue;
        end case;
        if places[step] <> known_place then
            known_place := places[step];
            select exists (select from ha.watch where place = known_place),
                exists (select from ha.completed where place = known_place) into is_watched, has_marks;
        end if;
        if is_watched then
            bells := bells || ha.tell(known_place, names[step], born, changed);
        end if;
        -- The mark of `ha.complete` goes when its item is removed or done. The value of a done
        -- item begins with the format 1 and the stage 1.
        if has_marks and (kinds[step] = 'D' or substr(contents[step], 1, 2) = '\x0101') then
            delete from ha.completed where place = known_place and name = names[step];
        end if;
    end loop;
    return bells;
end $$;

-- Decides a batch of transactions, one after the other. Each has an operation (0 if it only reads),
-- and the number of its last step and of its last page.
--
-- Each gets two numbers: its revision, and 0 if it is applied, -1 if the hold refuses it, or its
-- failed step. A batch of an old epoch or generation gets no numbers.
create procedure ha.commit(c ha.caller, epoch bigint, recipes bytea[],
    operations bigint[], grants bool[], last_steps int[], last_pages int[],
    kinds "char"[], places bytea[], names bytea[], stamps bigint[], contents bytea[],
    page_places bytea[], sorts "char"[], page_names bytea[], lows bigint[], highs bigint[], limits int[],
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; first int; verdict int; changed bigint;
begin
    call ha.enter(c, 'shared', state, bells);
    if ha.is_lost(c, state) or state.epoch > epoch or state.generation <> c.generation then
        call ha.leave(c, state, bells, numbers);
        return;
    end if;
    perform pg_advisory_xact_lock(ha.hash(c.space), lock)
    from (select ha.recipe_lock(recipe) lock from unnest(recipes) recipe order by 1) locks;
    for txn in 1 .. cardinality(operations) loop
        first := coalesce(last_steps[txn - 1], 0) + 1;
        verdict := case
            when grants[txn] and state.hold_until > clock_timestamp() then -1
            when first > last_steps[txn] then 0
            else ha.conflict(first, last_steps[txn], kinds, places, names, stamps)
        end;
        if verdict = 0 and operations[txn] > 0 then
            insert into ha.receipt values (c.session, operations[txn], nextval('ha.revision'))
            returning revision into changed;
            bells := bells
                || ha.apply(c.session, changed, first, last_steps[txn], kinds, places, names, contents);
        else
            changed := (select last_value from ha.revision);
        end if;
        numbers := numbers || array[changed, verdict];
        continue when verdict <> 0;
        for page in coalesce(last_pages[txn - 1], 0) + 1 .. last_pages[txn] loop
            entries := entries || ha.page(page, page_places[page], sorts[page], page_names[page],
                lows[page], highs[page], limits[page]);
        end loop;
    end loop;
    call ha.leave(c, state, bells, numbers);
end $$;

-- The segments that follow `prefix`, from the place `start` on: one descent of the index for each.
create procedure ha.collections(c ha.caller, prefix bytea, start bytea, most int,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; rest bytea; segment bytea;
begin
    call ha.enter(c, 'exclusive', state, bells);
    for turn in 1 .. most loop
        select substr(place, length(prefix) + 1) into rest from ha.entry
        where place > start and place < prefix || '\xff'::bytea order by place limit 1;
        exit when not found;
        segment := substr(rest, 1, position('\xff'::bytea in rest) - 1);
        entries := entries || ha.pack(0, 0, 0, 0, segment, '');
        start := prefix || segment || '\xffff'::bytea;
    end loop;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Ends and begins watches, and fetches the mail of the watcher `me`.
--
-- The entries are the changes, then the snapshots of the begun watches. A change has the negative
-- id of its watch as its tag, and a removal has its negative revision as `modified`. The one number
-- is the `oldest` sender for the next call; the first call has none. A watcher that the store does
-- not know any more gets no number.
create procedure ha.follow(c ha.caller, me bigint, oldest bigint, ended bigint[],
    begun bigint[], recipes bytea[], places bytea[], names bytea[],
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; until timestamptz; life interval := '30s';
begin
    call ha.enter(c, 'shared', state, bells);
    if oldest is null and not ha.is_lost(c, state) then
        insert into ha.watcher values (me, c.space, c.session, clock_timestamp() + life);
    end if;
    select deadline into until from ha.watcher where id = me;
    if not found then
        call ha.leave(c, state, bells, numbers);
        return;
    end if;
    if until < clock_timestamp() + life * 0.7 then
        update ha.watcher set deadline = clock_timestamp() + life where id = me;
    end if;
    if cardinality(ended) > 0 then
        delete from ha.watch where watcher = me and id = any (ended);
    end if;
    if cardinality(begun) > 0 then
        -- So a snapshot lies between two commits of its recipe.
        perform pg_advisory_xact_lock_shared(ha.hash(c.space), lock)
        from (select ha.recipe_lock(recipe) lock from unnest(recipes) recipe order by 1) locks;
        insert into ha.watch select me, * from unnest(begun, places, names) on conflict do nothing;
    end if;
    -- All transactions before this one have ended, so the next statement sees their mail.
    numbers := array[pg_snapshot_xmin(pg_current_snapshot())::text::bigint];
    -- One statement has one snapshot, so each entry is in the state of its latest mail.
    with fetched as (
        delete from ha.mail where watcher = me and sender >= coalesce(oldest, 0) returning *
    ) select array_agg(coalesce(
        (select ha.pack(-m.watch, e.created, e.modified, e.owner, e.name, e.value) from ha.entry e
         where e.place = m.place and e.name = m.name),
        ha.pack(-m.watch, m.created, -m.revision, null, m.name, '')))
    into entries
    from (select distinct on (watch, name) * from fetched order by watch, name, revision desc) m;
    for at in 1 .. cardinality(begun) loop
        entries := entries || ha.page(begun[at], places[at],
            (case names[at] when '' then 'n' else '1' end)::"char", names[at], 0, 0, null);
    end loop;
    if cardinality(begun) = 0 and entries is null then
        c.barrier := 0;
    end if;
    call ha.leave(c, state, bells, numbers);
end $$;
