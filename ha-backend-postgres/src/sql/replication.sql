
-- Which server may serve sessions, for `failover=auto`. ADR 47 has the argument.
--
-- The primary records what it sees of its standbys, and replication carries that record to them. A
-- promoted server finds the record of its predecessor, and takes it over only with evidence that the
-- predecessor has stopped. A member is named by its replication slot.

create table if not exists ha.replication (
    id             bool primary key default true check (id),
    version        bigint not null default 0,
    -- The primary that serves: its system identifier, its timeline, and the start of this run.
    system         bigint not null,
    timeline       text not null,
    started        timestamptz not null,
    addresses      text[] not null default '{}',  -- how processes have reached it in this run
    is_accepted    bool not null default false,   -- its set-up has been safe at some time
    is_synchronous bool not null default false,   -- its commits wait for each of its standbys
    -- With three members or more, an answer counts once most of them have it.
    own            text not null,                 -- the primary; it begins with ? if it is unknown
    members        text[] not null,
    inherited      text[] not null default '{}',  -- those that have had no slot since the promotion
    earlier        text[] not null default '{}',  -- the members before a change, until all have it
    changed        pg_lsn,                        -- a position behind that change
    senders        int[] not null default '{}',   -- of those that have followed without a break
    has_strangers  bool not null default false,   -- a standby without a slot is connected
    unnamed        text not null default '',      -- a former primary whose name is unknown,
    unnamed_at     text[] not null default '{}',  -- and its addresses
    generation_min bigint not null default 0      -- earlier ones began before the latest hold
);

-- The system identifier and the timeline. Some managed services hide them.
create or replace function ha.identity(out system bigint, out timeline text) language plpgsql as $$
begin
    begin
        system := (pg_control_system()).system_identifier;
    exception when insufficient_privilege or feature_not_supported then
        system := 0;
    end;
    timeline := left(pg_walfile_name(pg_current_wal_insert_lsn()), 8);
exception when insufficient_privilege or feature_not_supported or object_not_in_prerequisite_state then
    timeline := '';
end $$;

-- The connected standbys. A logical sender has a database, and a backup tool is known by its name.
create or replace function ha.standbys()
returns table (sender int, name text, slot text, flushed pg_lsn) language plpgsql as $$
begin
    -- This is much faster than the views, and usually enough.
    if not exists (select from pg_stat_get_wal_senders()) then return; end if;
    return query
    select r.pid, lower(r.application_name), s.slot_name::text, s.restart_lsn
    from pg_stat_replication r join pg_stat_activity a using (pid)
    left join pg_replication_slots s on s.active_pid = r.pid and not s.temporary
    where a.datid is null and r.application_name !~*
        '^(pg_basebackup|pg_receivewal|pg_probackup|pgbackrest|pghoard|pgmoneta|barman|wal-?g)';
end $$;

create or replace function ha.slots() returns text[] language sql as $$
    select array(select slot_name::text from pg_replication_slots where slot_type = 'physical' and not temporary)
$$;

create or replace function ha.without(names text[], removed text[]) returns text[] language sql immutable as $$
    select array(select name from unnest(names) name where name <> all (removed) order by name collate "C")
$$;

-- Whether each commit waits for all the `standbys`, and for none that another could replace.
create or replace function ha.waits_for_each(standbys text[]) returns bool language plpgsql as $$
declare
    setting text := lower(btrim(current_setting('synchronous_standby_names')));
    parts text[] := regexp_match(setting, '^(?:first|any)?[[:space:]]*([0-9]+)[[:space:]]*[(](.*)[)]$');
    names text[] := array(
        select btrim(name, ' "') from unnest(string_to_array(coalesce(parts[2], setting), ',')) name);
begin
    return cardinality(names) = coalesce(parts[1]::numeric, 1) and '*' <> all (names) and standbys <@ names
        and cardinality(standbys) = (select count(distinct name) from unnest(standbys) name);
end $$;

create or replace function ha.needs_majority(r ha.replication) returns bool language sql immutable as $$
    select cardinality(r.members) > 2 or cardinality(r.earlier) > 2
$$;

-- Whether this server and its `followers` are most of the members, also of the earlier ones.
create or replace function ha.is_majority(r ha.replication, followers text[]) returns bool
language plpgsql immutable as $$
begin
    followers := followers || r.own;
    return (cardinality(r.members) < 3 or 2 * cardinality(ha.without(r.members, followers)) < cardinality(r.members))
        and (cardinality(r.earlier) < 3 or 2 * cardinality(ha.without(r.earlier, followers)) < cardinality(r.earlier));
end $$;

create or replace function ha.followers() returns text[] language sql as $$
    select array(select slot from ha.standbys() where slot is not null)
$$;

-- Waits until most members have flushed the WAL up to `target`, over the recorded connections.
create or replace function ha.await_majority(r ha.replication, target pg_lsn, patience interval) returns bool
language plpgsql as $$
declare began timestamptz := clock_timestamp(); connected text[]; flushed text[];
begin
    loop
        select array_agg(slot_name::text), array_agg(slot_name::text) filter (where restart_lsn >= target)
        into connected, flushed from pg_replication_slots where active_pid = any (r.senders);
        if ha.is_majority(r, flushed) then return true; end if;
        if not ha.is_majority(r, connected) or clock_timestamp() > began + patience then return false; end if;
        perform pg_sleep(greatest(0.001, date_part('epoch', clock_timestamp() - began) / 8));
    end loop;
end $$;

-- The record, if it lets this server answer a session in `generation`.
create or replace function ha.serving(generation bigint) returns ha.replication language plpgsql as $$
declare r ha.replication;
begin
    select * into r from ha.replication where id;
    if r.started is distinct from pg_postmaster_start_time() or generation < r.generation_min then
        raise 'the server has restarted or taken over during the call' using errcode = 'HA003';
    end if;
    return r;
end $$;

-- A primary does not know the slot that it will use as a standby. Once a process has seen it as one,
-- it gets that name. `demoted` has the addresses of read-only servers, and `demoted_slots` their slots.
create or replace function ha.name_member(r ha.replication, demoted text[], demoted_slots text[])
returns ha.replication language plpgsql as $$
declare name text := (
    select min(slot) from unnest(demoted, demoted_slots) server (address, slot)
    where address = any (r.unnamed_at) and slot <> all (r.members || r.earlier || ''::text));
begin
    if name is null then return r; end if;
    r.members := array_replace(r.members, r.unnamed, name);
    r.earlier := array_replace(r.earlier, r.unnamed, name);
    r.inherited := array_replace(r.inherited, r.unnamed, name);
    r.own := case r.own when r.unnamed then name else r.own end;
    r.unnamed_at := '{}';
    return r;
end $$;

-- The record as this server would take it over; null without evidence that the recorded primary has
-- stopped. `address` is how the caller reaches this server.
create or replace function ha.succeed(r ha.replication, address text, is_demoted bool)
returns ha.replication language plpgsql as $$
declare
    own record := ha.identity();
    slot text := nullif(current_setting('primary_slot_name'), '');
    unslotted text[]; member text;
    is_standby bool := own.system = r.system;
begin
    r := ha.name_member(r, array[address], array[slot]);
    -- A manager may clear that setting. It then gives this server a slot for each other member.
    unslotted := ha.without(r.members, ha.slots() || r.own || r.unnamed);
    member := case
        when slot is not null then case when slot = any (r.members) then slot end
        when address = any (r.unnamed_at) and r.unnamed = any (r.members) then r.unnamed
        when r.has_strangers then null
        when cardinality(unslotted) > 0 then unslotted[1]
        when r.own <> all (ha.slots() || r.unnamed) then r.own end;
    r.own := coalesce(slot, case when cardinality(unslotted) < 2 then member end, '?' || own.timeline);
    if is_standby and cardinality(r.members) > 2 then
        r.members := array_replace(r.members, member, r.own);
        r.earlier := array_replace(r.earlier, member, r.own);
        -- No change waits for a standby that is no member, so its record can be of any age.
        if member is null or not ha.is_majority(r, ha.followers()) then return null; end if;
    elsif is_demoted or (is_standby and r.is_synchronous and (member is not null or cardinality(r.members) < 2)) then
        r.members := array[r.own];
        r.earlier := '{}';
    else
        return null;
    end if;
    r.system := own.system;
    r.timeline := own.timeline;
    r.is_synchronous := false;
    r.inherited := ha.without(r.members, array[r.own]);
    r.changed := null;
    r.senders := '{}';
    return r;
end $$;

-- Admits the standbys that have caught up, and gives up the members whose slots were dropped. A new one
-- takes the place of a member that has not come back since the promotion.
--
-- A standby may be promoted without the change. So the earlier members count until all have it.
create or replace function ha.change_members(r ha.replication) returns ha.replication language plpgsql as $$
declare
    slots text[] := ha.slots();
    added text[] := ha.without(array(
        select slot from ha.standbys()
        where slot is not null and pg_wal_lsn_diff(pg_current_wal_flush_lsn(), flushed) < 16e6), r.members);
    removed text[];
    informed text[];
begin
    r.inherited := ha.without(r.inherited, slots);
    removed := ha.without(r.members, slots || r.inherited || r.own) || r.inherited[1:cardinality(added)];
    if cardinality(added || removed) > 0 then
        if cardinality(r.earlier) = 0 and cardinality(r.members) > 2 then
            r.earlier := r.members;
        end if;
        r.members := ha.without(r.members || added, removed);
        r.inherited := ha.without(r.inherited, removed);
        r.changed := null;
    elsif cardinality(r.earlier) > 0 then
        r.changed := coalesce(r.changed, pg_current_wal_insert_lsn() + 1);
        informed := array(select slot from ha.standbys() where slot is not null and flushed >= r.changed);
        if r.members <@ (informed || r.own) and ha.is_majority(r, informed) then
            r.earlier := '{}';
        end if;
    end if;
    return r;
end $$;

-- Notes what the server shows of its standbys now.
create or replace function ha.observe(r ha.replication) returns ha.replication language plpgsql as $$
declare names text[] := array(select name from ha.standbys());
begin
    r := ha.change_members(r);
    r.senders := array(select sender from ha.standbys() where slot = any (r.members || r.earlier) order by 1);
    r.has_strangers := exists (select from ha.standbys() where slot is null);
    r.is_synchronous := (r.is_synchronous or cardinality(names) > 0) and ha.waits_for_each(names);
    r.is_accepted := r.is_accepted or cardinality(names) = 0 or r.is_synchronous or cardinality(r.members) > 2;
    return r;
end $$;

-- Replaces the record, unless another call was faster. With `hold`, each namespace begins a generation
-- whose hold lasts at least so long.
create or replace function ha.store_replication(r ha.replication, hold interval) returns void
language plpgsql as $$
begin
    perform set_config('synchronous_commit', 'local', true), pg_advisory_xact_lock(ha.hash(''), 0);
    delete from ha.replication where id and version = r.version;
    if not found then return; end if;
    if hold is not null then
        delete from ha.witness;
        update ha.namespace set hold_until = greatest(hold_until, clock_timestamp() + hold);
        r.generation_min := nextval('ha.revision');
    end if;
    r.version := r.version + 1;
    insert into ha.replication select (r).*;
end $$;

-- Brings the record up to date, and takes it over after a promotion if there is evidence. `stopped` has
-- the read-only servers whose own copy of the record still names them, so that they know of no successor.
create or replace procedure ha.review(hold interval, address text default null, demoted text[] default null,
    demoted_slots text[] default null, stopped text[] default null) language plpgsql as $$
declare stored ha.replication; r ha.replication; own record; needs_hold bool := false; target pg_lsn;
begin
    if current_setting('transaction_isolation') <> 'read committed' then
        commit;
        set transaction isolation level read committed;
    end if;
    perform set_config('lock_timeout', '2s', true);
    if not exists (select from ha.replication where id) then
        perform set_config('synchronous_commit', 'local', true);
        insert into ha.replication (system, timeline, started, own, members)
        select system, timeline, pg_postmaster_start_time(), name, array[name] from ha.identity(),
            coalesce(nullif(current_setting('primary_slot_name'), ''), '?' || timeline) name
        on conflict do nothing;
        commit and chain;
    end if;
    select * into stored from ha.replication where id;
    r := stored;
    if r.started <> pg_postmaster_start_time() then
        own := ha.identity();
        needs_hold := (own.system, own.timeline) <> (r.system, r.timeline);
        if needs_hold and r.own like '?%' then
            r.unnamed := r.own;
            r.unnamed_at := r.addresses;
        end if;
        if needs_hold then
            r := ha.succeed(ha.name_member(r, demoted, demoted_slots), address, (r.addresses && stopped) is true);
            if r.id is null then return; end if;
        end if;
        r.started := pg_postmaster_start_time();
        r.addresses := '{}';
        r.senders := '{}';
    end if;
    if ha.needs_majority(r) then
        r := ha.name_member(r, demoted, demoted_slots);
        if not ha.is_majority(r, ha.followers()) then return; end if;
        -- A member that has connected again may have followed another primary meanwhile.
        if exists (select from ha.standbys() where slot = any (r.members || r.earlier) and sender <> all (r.senders)) then
            perform set_config('synchronous_commit', 'local', true), setval('ha.barrier', 1);
            target := pg_current_wal_insert_lsn();
            commit and chain;
            needs_hold := needs_hold or not ha.await_majority(r, target, '1s');
        end if;
    end if;
    r := ha.observe(r);
    if address is not null and address <> all (r.addresses) then
        r.addresses := (address || r.addresses)[1:32];
    end if;
    if needs_hold or r is distinct from stored then
        perform ha.store_replication(r, case when needs_hold then hold end);
    end if;
    commit and chain;
end $$;

-- What a promotion would need, or what this server waits for.
create or replace function ha.standing() returns text language plpgsql as $$
declare r ha.replication; own record;
begin
    select * into r from ha.replication where id;
    if r.started is distinct from pg_postmaster_start_time() then
        own := ha.identity();
        return case when own.system = r.system and (own.timeline = r.timeline or cardinality(r.members) > 2)
            then 'no-majority' else 'unconfirmed' end;
    end if;
    return case
        when ha.needs_majority(r) and not ha.is_majority(r, ha.followers()) then 'no-majority'
        when cardinality(r.members) > 2 then 'majority'
        when r.is_synchronous then 'synchronous'
        when not exists (select from ha.standbys()) then 'single'
        when r.is_accepted then 'manual'
        else 'refused' end;
end $$;

-- Reviews the record if `reviews` is set. Answers with the standing, the members, the shortest and the
-- longest ttl of the live sessions, whether this is the first use of a service that may hide standbys, and
-- whether the server flushes.
create or replace procedure ha.survey(of_space bytea, reviews bool, hold_micros bigint, address text,
    demoted text[], demoted_slots text[], stopped text[], out answer record) language plpgsql as $$
declare is_first_use bool := reviews and not exists (select from ha.replication where id);
begin
    if reviews then
        call ha.review(ha.span(hold_micros), address, demoted, demoted_slots, stopped);
    end if;
    select case when reviews then ha.standing() else 'declared' end,
        coalesce((select array_to_string(members, ', ') from ha.replication where id), ''),
        coalesce(ha.micros(min(ttl)), 0), coalesce(ha.micros(max(ttl)), 0),
        case when is_first_use then exists (select from pg_roles where rolname in
            ('rds_superuser', 'cloudsqlsuperuser', 'alloydbsuperuser', 'azure_pg_admin')) else false end,
        current_setting('fsync')::bool
    into answer from ha.session where space = of_space and deadline > clock_timestamp();
end $$;

-- An operator says that no other server is a primary. This one forgets the members, and begins a hold.
-- Returns false if it serves anyway.
create or replace function ha.confirm_primary(hold_micros bigint) returns bool language plpgsql as $$
declare r ha.replication; own record := ha.identity();
begin
    perform pg_advisory_xact_lock(ha.hash(''), 0);
    select * into r from ha.replication where id;
    if not found or ha.standing() not in ('unconfirmed', 'no-majority') then return false; end if;
    r.own := coalesce(nullif(current_setting('primary_slot_name'), ''), '?' || own.timeline);
    r := row(true, r.version, own.system, own.timeline, pg_postmaster_start_time(), '{}', true, false, r.own,
        array[r.own], '{}', '{}', null, '{}', false, '', '{}', 0)::ha.replication;
    perform ha.store_replication(r, ha.span(hold_micros));
    return true;
end $$;
