-- Upgrades the store of the high-availability toolkit. Processes of the formats 4 and 5 can go on; stop older ones.
-- Run all of this in one transaction, as the owner of the store or as a superuser.
--
-- It changes no existing table, and the transactions of services can go on meanwhile.

-- Calls queue behind this transaction while it waits for the view `trusted`.
set local lock_timeout = '1s';

do $$
begin
    if not ha.formats() <@ array[1, 2, 3, 4, 5, 6] then
        raise 'the store has the formats %, of a later release', ha.formats();
    end if;
    -- The new objects belong to the owner of the others. A superuser hands them over at the end,
    -- because that owner may lack the right to create them.
    if current_setting('is_superuser') = 'off' then
        perform set_config('role', pg_get_userbyid(proowner), true) from pg_proc where oid = 'ha.formats'::regproc;
    end if;
    perform set_config('toolkit.earlier_add', 'ha.add'::regproc::oid::text, true);
    perform set_config('toolkit.earlier_routines', array_agg(oid)::text, true)
    from pg_proc where pronamespace = to_regnamespace('ha');
    -- `add` gets more parameters. Its name stays unique, so that a grant needs no list of them.
    if to_regprocedure('ha.add(text, text, text, jsonb)') is not null then
        drop function if exists ha.add_of_format_1;
        alter function ha.add(text, text, text, jsonb) rename to add_of_format_1;
        -- The body names its parameters by the name of the function.
        create or replace function ha.add_of_format_1(namespace text, work_set text, id text, payload jsonb)
        returns void language plpgsql security definer set search_path = pg_catalog, pg_temp
        as 'begin perform ha.add(namespace, work_set, id, payload); end';
    end if;
    if to_regprocedure('ha.add(text, text, text, jsonb, int, interval, jsonb, timestamptz)') is not null then
        drop function if exists ha.add_of_format_3;
        alter function ha.add(text, text, text, jsonb, int, interval, jsonb, timestamptz) rename to add_of_format_3;
        create or replace function ha.add_of_format_3(namespace text, work_set text, id text, payload jsonb,
            priority int default 0, delay interval default null, headers jsonb default null,
            not_before timestamptz default null)
        returns void language plpgsql security definer set search_path = pg_catalog, pg_temp
        as 'begin perform ha.add(namespace, work_set, id, payload, priority, delay, headers, not_before); end';
    end if;
end $$;
