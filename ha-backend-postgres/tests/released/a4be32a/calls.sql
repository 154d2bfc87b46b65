-- What could be called at commit a4be32a. `faults/released.rs` explains the form. An answer that
-- ends with … may go on.

-- The functions of services, with the rights that the guide gives them.
grant usage on schema ha to service;
grant execute on function ha.check_fence, ha.add, ha.complete, ha.result to service;
set role service;
-- =
select ha.check_fence('pins', :'held');
-- =
select ha.check_fence(fence => :'claim0', namespace => 'pins');
-- =
begin isolation level repeatable read; select ha.check_fence('pins', :'held'); commit;
-- =
select ha.check_fence('pins', :'released');
-- ! HA001…
select ha.check_fence('other', :'held');
-- ! HA001…
select ha.check_fence('pins', 'fence1-');
-- ! 22023…

select ha.result('pins', :'claim0');
-- = null
select done, pg_typeof(done) from ha.complete('pins', :'claim0', '{"invoice": 7}') done;
-- = t | boolean
select ha.complete('pins', :'claim0', '8');
-- = f
select result, pg_typeof(result) from ha.result(fence => :'claim0', namespace => 'pins') result;
-- = {"invoice": 7} | jsonb
select ha.complete('pins', :'claim1');
-- = t
select ha.result('pins', :'claim1') is null;
-- = f
begin; select ha.complete('pins', :'claim2'); rollback;
-- = t
select ha.complete(result => to_jsonb(9), fence => :'claim2', namespace => 'pins');
-- = t
select ha.complete('pins', :'held');
-- ! 22023…

begin; select ha.add('pins', 'billing', 'rolled back', '0'); rollback;
-- =
select ha.add('pins', 'billing', 'by position', '1');
-- =
select ha.add(payload => to_jsonb(2), id => 'by name', work_set => 'billing', namespace => 'pins');
-- =
select ha.add('pins', 'other', repeat('i', 200), to_jsonb(repeat('x', 32766)));
-- =
select ha.add('pins', 'billing', '', '0');
-- ! 22023…
select ha.add('pins', 'other', 'huge', to_jsonb(repeat('x', 10000000)));
-- ! 54000…
reset role;
-- =

-- What the README gives to operators.
select 1 = any (ha.formats());
-- = t
select encode(node, 'escape'), ttl, deadline > now() from ha.session where node = 'today';
-- = today | 00:01:00 | t
update ha.namespace set longest = '10s' where space = ha.place('pins') returning longest;
-- = 00:00:10

-- What a process of the release calls during a rolling upgrade. `numbers` begins with whether the
-- session is lost, and its epoch. A caller knows its generation from the answers.
create function pg_temp.caller() returns ha.caller language sql as $$
    select row(ha.place('old'), 42::bigint,
        coalesce((select generation from ha.namespace where space = ha.place('old')), 0),
        0::bigint, 60000000::bigint, 1, 43::bigint, '{}'::bytea[])::ha.caller
$$;
-- =
call ha.open(pg_temp.caller(), 42::bigint, 'box-1'::bytea, 60000000::bigint, null, null);
-- = {…
call ha.renew(pg_temp.caller(), 0::bigint, 0::bigint, null, null);
-- = {0,0,…
call ha.commit(pg_temp.caller(), 0::bigint, array[ha.place('old', 'store', 'c')], '{1}'::int[],
    '{1}'::bigint[], '{f}'::bool[], '{1}'::int[], '{0}'::int[],
    '{1}'::int[], '{C}'::"char"[], array[ha.place('old', 'store', 'c')], '{k}'::bytea[],
    '{0}'::bigint[], '{v}'::bytea[],
    '{}'::bytea[], '{}'::"char"[], '{}'::bytea[], '{}'::bigint[], '{}'::bigint[], '{}'::int[],
    null, null);
-- = {0,0,…
select encode(value, 'escape') from ha.entry where place = ha.place('old', 'store', 'c');
-- = v
call ha.find(pg_temp.caller(), 1::bigint, null, null);
-- = {0,0,…
call ha.collections(pg_temp.caller(), ha.place('old'), ha.place('old'), 10, null, null);
-- = {0,0,…
call ha.follow(pg_temp.caller(), 44::bigint, null::bigint, '{}'::bigint[], '{1}'::bigint[],
    array[ha.place('old', 'store', 'c')], array[ha.place('old', 'store', 'c')], '{k}'::bytea[],
    null, null);
-- = {0,0,…
call ha.fence(pg_temp.caller(), 0::bigint, null, null);
-- = {0,1,…
call ha.end_session(pg_temp.caller(), 42::bigint, null, null);
-- = {0,1,…
call ha.renew(pg_temp.caller(), 0::bigint, 0::bigint, null, null);
-- = {1,0,…
