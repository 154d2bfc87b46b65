
-- Commits, pages and watches.

-- An entry as `keys.rs` reads it. `tag` says which page or watch it belongs to.
create or replace function ha.pack(tag bigint, created bigint, modified bigint, owner bigint, name bytea, value bytea)
returns bytea language sql immutable as $$
    select int8send(tag) || int8send(created) || int8send(modified) || int8send(coalesce(owner, 0))
        || int2send(length(name)::int2) || name || value
$$;

-- Reads the pages with the numbers `wanted`, which are their tags. A sort is n: by name after the
-- page's name, 1: only that name, o: oldest first, y: youngest first. The caller knows that no
-- entry is older than the page's `low`, so the scan passes no dead rows there.
create or replace function ha.pages(wanted int[], places bytea[], sorts "char"[], names bytea[],
    lows bigint[], highs bigint[], limits int[]) returns bytea[] language plpgsql as $$
declare entries bytea[];
begin
    if 'y' = any (sorts) then entries := array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and created > 0 and created between lows[page] and highs[page]
            order by created desc, name desc limit limits[page]) one
        where sorts[page] = 'y');
    end if;
    if 'o' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and created > 0 and created >= lows[page]
            order by created, name limit limits[page]) one
        where sorts[page] = 'o');
    end if;
    if 'n' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and name > names[page] order by name limit limits[page]) one
        where sorts[page] = 'n');
    end if;
    if '1' = any (sorts) then entries := entries || array(
        select e from unnest(wanted) page, lateral (
            select ha.pack(page, created, modified, owner, name, value) e from ha.entry
            where place = places[page] and name = names[page] limit 1) one
        where sorts[page] = '1');
    end if;
    return entries;
end $$;

-- Writes the steps from `first` to `last`, each at the revision of its transaction. It skips those
-- whose transaction has none. Returns the watchers to be rung.
--
-- A subquery finds each row. The plan of a join would suit the size that the table once had.
create or replace function ha.apply(session bigint, first int, last int, txns int[], revisions bigint[],
    kinds "char"[], places bytea[], names bytea[], contents bytea[]) returns bigint[]
language plpgsql as $$
declare bells bigint[]; changed int[]; has_items bool; locked bigint;
begin
    if kinds[first:last] && '{U,D}' then
        select array_agg(step), bool_or(places[step] like E'%\\377item\\377'),
            count(pg_advisory_xact_lock(gate))
        into changed, has_items, locked
        from (select step, ha.gate(places[step], names[step]) gate from generate_series(first, last) step
              where kinds[step] in ('U', 'D') and revisions[txns[step]] is not null order by gate) gates;
    end if;
    if has_items then
        perform ha.unmark(changed, places, names, contents);
    end if;
    if kinds[first:last] && '{O,C,U}' then
        with put as (
            insert into ha.entry
            select places[step], names[step], revisions[txns[step]], revisions[txns[step]],
                case when kinds[step] = 'O' then session end, contents[step]
            from generate_series(first, last) step
            where kinds[step] in ('O', 'C', 'U') and revisions[txns[step]] is not null
            on conflict (place, name) do update set value = excluded.value, modified = excluded.modified
            returning place, name, created, modified
        ) select array(
            select unnest(ha.tell(place, name, created, modified)) from put where exists (
                select from ha.watch where place = put.place and name = any (array[put.name, '']) offset 0))
        into bells;
    end if;
    if 'D' = any (kinds[first:last]) then
        with gone as (
            delete from ha.entry using (
                select step, (select ctid from ha.entry where place = places[step] and name = names[step])
                from unnest(changed) step where kinds[step] = 'D' offset 0) doomed (step, address)
            where ctid = address returning place, name, created, revisions[txns[step]] revision
        ) select bells || array(
            select unnest(ha.tell(place, name, created, revision)) from gone where exists (
                select from ha.watch where place = gone.place and name = any (array[gone.name, '']) offset 0))
        into bells;
    end if;
    return bells;
end $$;

-- Decides a batch of transactions in rounds. No transaction writes a recipe that another one of its
-- round uses, so each statement serves the whole round.
--
-- `rounds` has the last transaction of each. A transaction has an operation (0 if it only reads),
-- and the number of its last step and of its last page. A step has its transaction, and one of these
-- kinds. `stamps` has what the third column says.
--
--   a  absent       O  create, owned by the session
--   p  present      C  create, persistent
--   h  held         D  delete                          `created`
--   u  unchanged    U  update                          `modified`
--
-- The numbers are the revisions of the transactions, then their verdicts: 0 if it is applied, -1 if
-- the hold refuses it, or its failed step. A batch of an old epoch or generation gets no numbers.
create or replace procedure ha.commit(c ha.caller, epoch bigint, recipes bytea[], rounds int[],
    operations bigint[], grants bool[], last_steps int[], last_pages int[],
    txns int[], kinds "char"[], places bytea[], names bytea[], stamps bigint[], contents bytea[],
    page_places bytea[], sorts "char"[], page_names bytea[], lows bigint[], highs bigint[], limits int[],
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare
    state ha.state; bells bigint[]; first int := 1; last int; wanted int[];
    verdicts bigint[]; revisions bigint[];
begin
    call ha.enter(c, 'shared', state, bells, page_names);
    if ha.is_lost(c, state) or state.epoch > epoch or state.generation <> c.generation then
        call ha.leave(c, state, bells, numbers);
        return;
    end if;
    perform pg_advisory_xact_lock(ha.hash(c.space), lock)
    from (select ha.recipe_lock(recipe) lock from unnest(recipes) recipe order by 1) locks;
    foreach last in array rounds loop
        with decided as (
            select *, case when verdict = 0 and operations[txn] > 0 then nextval('ha.revision') end revision
            from (
                select txn, case when grants[txn] and state.hold_until > clock_timestamp() then -1
                else coalesce((
                    select step - coalesce(last_steps[txn - 1], 0)
                    from generate_series(coalesce(last_steps[txn - 1], 0) + 1, last_steps[txn]) step
                    where not coalesce((
                        select case when kinds[step] in ('h', 'D') then created = stamps[step]
                                    when kinds[step] in ('u', 'U') then modified = stamps[step]
                                    else kinds[step] = 'p' end
                        from ha.entry where place = places[step] and name = names[step]
                    ), kinds[step] in ('a', 'O', 'C'))
                    limit 1), 0) end verdict
                from generate_series(first, last) txn) judged
        ), receipts as (
            insert into ha.receipt select c.session, operations[txn], revision from decided where revision > 0
        )
        select verdicts || array_agg(verdict::bigint), revisions || array_agg(revision),
            numbers || array_agg(coalesce(revision, (select last_value from ha.revision))),
            array(select generate_series(coalesce(last_pages[txn - 1], 0) + 1, last_pages[txn])
                  from decided where verdict = 0)
        into verdicts, revisions, numbers, wanted from decided;
        if 0 < any (revisions[first:last]) then
            c.barrier := greatest(c.barrier, 1);
            bells := bells || ha.apply(c.session, coalesce(last_steps[first - 1], 0) + 1, last_steps[last],
                txns, revisions, kinds, places, names, contents);
        end if;
        if wanted <> '{}' then
            entries := entries || ha.pages(wanted, page_places, sorts, page_names, lows, highs, limits);
        end if;
        first := last + 1;
    end loop;
    numbers := numbers || verdicts;
    call ha.leave(c, state, bells, numbers);
end $$;

-- The segments that follow `prefix`, from the place `start` on: one descent of the index for each.
-- Commits go on meanwhile. A segment that has entries all the time is found in any case.
create or replace procedure ha.collections(c ha.caller, prefix bytea, start bytea, most int,
    out numbers bigint[], out entries bytea[]) language plpgsql as $$
declare state ha.state; bells bigint[]; rest bytea; segment bytea;
begin
    -- A work-set may have nothing but its outbox yet.
    c.work_sets := array(select distinct work_set from ha.outbox
        where work_set >= prefix and work_set < prefix || E'\\xff'::bytea and position > 0);
    call ha.enter(c, 'shared', state, bells);
    for turn in 1 .. most loop
        select substr(place, length(prefix) + 1) into rest from ha.entry
        where place > start and place < prefix || E'\\xff'::bytea order by place limit 1;
        exit when not found;
        segment := substr(rest, 1, position(E'\\xff'::bytea in rest) - 1);
        entries := entries || ha.pack(0, 0, 0, 0, segment, '');
        start := prefix || segment || E'\\xffff'::bytea;
    end loop;
    call ha.leave(c, state, bells, numbers);
end $$;

-- Ends and begins watches, and fetches the mail of the watcher `me`.
--
-- The entries are the changes, then the snapshots. The tag of a change is the negative id of its
-- watch, and that of a snapshot is its position in `begun`. A removal has its negative revision as
-- `modified`. The one number is the `oldest` sender for the next call; the first call has none. A
-- watcher that the store does not know any more gets no number.
create or replace procedure ha.follow(c ha.caller, me bigint, oldest bigint, ended bigint[],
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
    if cardinality(begun) > 0 then
        entries := entries || ha.pages(array(select generate_subscripts(begun, 1)), places,
            array(select case name when '' then 'n' else '1' end from unnest(names) name)::"char"[],
            names, null, null, null);
    end if;
    if cardinality(begun) = 0 and entries is null then
        c.barrier := 0;
    end if;
    call ha.leave(c, state, bells, numbers);
end $$;
