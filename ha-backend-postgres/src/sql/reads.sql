
-- Pages of entries, and the names of collections.

-- The entries of one page are adjacent, and in its order. Each sort has a statement of its own,
-- because starting a scan costs more than running it.
create or replace function ha.read_pages(pages ha.page[]) returns ha.tagged_entry[] language plpgsql as $$
declare one ha.page; sorts text[]; entries ha.tagged_entry[] := '{}';
begin
    foreach one in array pages loop
        sorts := sorts || one.sort;
    end loop;
    if 'only' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::ha.tagged_entry from unnest(pages) page, lateral (
            select * from ha.entry where place = page.place and name = page.name
            limit 1) e
        where sort = 'only');
    end if;
    if 'name' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::ha.tagged_entry from unnest(pages) page, lateral (
            select * from ha.entry where place = page.place and name > page.name
            order by name limit rows_max) e
        where sort = 'name');
    end if;
    if 'oldest' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::ha.tagged_entry from unnest(pages) page, lateral (
            select * from ha.entry where place = page.place and created > 0 and created >= created_min
            order by created, name limit rows_max) e
        where sort = 'oldest');
    end if;
    if 'newest' = any (sorts) then entries := entries || array(
        select row(tag, e.name, created, modified, owner, value)::ha.tagged_entry from unnest(pages) page, lateral (
            select * from ha.entry where place = page.place and created > 0
              and created between created_min and created_max
            order by created desc, name desc limit rows_max) e
        where sort = 'newest');
    end if;
    return entries;
end $$;

-- Takes the locks of `recipes` in a fixed order.
create or replace function ha.lock_recipes(of_space bytea, recipes bytea[], is_shared bool) returns void
language plpgsql as $$
declare lock int; ignored text;
begin
    foreach lock in array ha.sorted_recipe_locks(recipes) loop
        ignored := case when is_shared then pg_advisory_xact_lock_shared(ha.hash(of_space), lock)
            else pg_advisory_xact_lock(ha.hash(of_space), lock) end;
    end loop;
end $$;

create or replace function ha.sorted_recipe_locks(recipes bytea[]) returns int[] language plpgsql as $$
begin
    if cardinality(recipes) = 1 then return array[ha.recipe_lock(recipes[1])]; end if;
    return array(select ha.recipe_lock(recipe) from unnest(recipes) recipe order by 1);
end $$;

-- Answers with a revision, and with pages that show all commits of their `recipes` up to it. It
-- holds the locks of the recipes only while it reads the revision.
create or replace procedure ha.list_pages(caller ha.caller, recipes bytea[], pages ha.page[],
    out answer record) language plpgsql as $$
declare state ha.call_state; status ha.status; revision bigint; entries ha.tagged_entry[];
begin
    call ha.begin_call(caller, 'shared', state, null, pages);
    -- Only a rollback releases a lock of a transaction early.
    begin
        perform ha.lock_recipes(caller.space, recipes, true);
        revision := ha.last_revision();
        raise sqlstate 'HA003';
    exception when sqlstate 'HA003' then
        null;
    end;
    entries := ha.read_pages(pages);
    call ha.end_call(caller, state, status);
    answer := row(status, revision, entries, ha.clock());
end $$;

-- Answers with the segments that follow `prefix`, from the place `start` on: one descent of the index
-- for each. Commits continue meanwhile. A segment that has entries throughout is always found.
create or replace procedure ha.list_collections(caller ha.caller, prefix bytea, start bytea, names_max int,
    out answer record) language plpgsql as $$
declare state ha.call_state; status ha.status; rest bytea; segment bytea; segments bytea[] := '{}';
begin
    -- A work-set may have nothing but its outbox yet.
    caller.work_sets := ha.work_sets_in_outbox(prefix);
    call ha.begin_call(caller, 'shared', state);
    while cardinality(segments) < names_max loop
        select substr(place, length(prefix) + 1) into rest from ha.entry
        where place > start and place < prefix || E'\\xff'::bytea order by place limit 1;
        exit when not found;
        segment := substr(rest, 1, position(E'\\xff'::bytea in rest) - 1);
        segments := segments || segment;
        start := prefix || segment || E'\\xffff'::bytea;
    end loop;
    call ha.end_call(caller, state, status);
    answer := row(status, segments, ha.clock());
end $$;
