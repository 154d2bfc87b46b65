-- What could be called in the last release. `faults/released.rs` explains the form. An answer that
-- ends with … may go on. The work-set `orders` has keys, and the others have none.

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

-- The options of `ha.add`.
begin; select ha.add('pins', 'billing', 'rolled back', '0', 127); rollback;
-- =
select ha.add('pins', 'other', 'plain', to_jsonb(1));
-- =
select ha.add(headers => '{"tenant": "a"}', not_before => now(), delay => '0s', priority => 1,
    payload => '2', id => 'by name', work_set => 'billing', namespace => 'pins');
-- =
select ha.add('pins', 'billing', 'by position', '1', 2, interval '0s', '{"tenant": "a"}', now());
-- =
select ha.add('pins', 'billing', 'delayed', '0', priority => 127, delay => '1 day');
-- =
select ha.add('pins', 'billing', 'dated', '0', priority => 127, not_before => now() + '1 day');
-- =
select ha.add('pins', 'other', 'lowest', '0', priority => -128);
-- =
select ha.add('pins', 'other', 'nulls', '0', null, null, null, null);
-- =
select ha.add('pins', 'other', 'too high', '0', priority => 128);
-- ! 22023…
select ha.add('pins', 'other', 'no object', '0', headers => '[]');
-- ! 22023…
select ha.add('pins', 'other', repeat('i', 200), to_jsonb(repeat('x', 32766)));
-- =
select ha.add('pins', 'billing', '', '0');
-- ! 22023…
select ha.add('pins', 'other', 'huge', to_jsonb(repeat('x', 10000000)));
-- ! 54000…

-- Keys.
select ha.add('pins', 'orders', 'by position', '1', 2, interval '0s', '{"tenant": "a"}', now(), 'a');
-- =
select ha.add(key => 7::text, priority => 1, payload => '2', id => 'by name', work_set => 'orders',
    namespace => 'pins');
-- =
select ha.add('pins', 'orders', 'urgent, but second', '0', priority => 127, key => 'a');
-- =
select ha.add('pins', 'orders', 'by position', '0', priority => 127, key => 'of a known id');
-- =
select ha.add('pins', 'orders', 'delayed', '0', priority => 127, delay => '1 day', key => 'b');
-- =
select ha.add('pins', 'orders', 'behind the delayed one', '0', priority => 127, key => 'b');
-- =
select ha.add('pins', 'orders', 'longest key', '0', key => repeat('ä', 90));
-- =
select ha.add('pins', 'orders', 'without a key', '0');
-- =
select ha.add('pins', 'other', 'five nulls', '0', null, null, null, null, null);
-- =
select ha.add('pins', 'orders', 'empty key', '0', key => '');
-- ! 22023…
select ha.add('pins', 'orders', 'too long', '0', key => repeat('a', 181));
-- ! 22023…
select ha.add('pins', 'other', 'keys are off', '0', key => 'a');
-- ! 55000…
select ha.add('_ha', 'other', 'reserved', '0');
-- ! 22023…
select ha.add('pins', '_ha', 'reserved', '0');
-- ! 22023…

-- The claims of a work-set with keys.
select ha.check_fence('pins', :'keyed');
-- =
select ha.result('pins', :'keyed');
-- = null
select ha.complete('pins', :'keyed', '{"invoice": 7}');
-- = t
select ha.complete('pins', :'keyed');
-- = f
select ha.result('pins', :'keyed');
-- = {"invoice": 7}
reset role;
-- =

-- What the manual gives to operators.
select encode(node, 'escape'), ttl, deadline > now() from ha.session where node = 'today';
-- = today | 00:01:00 | t
update ha.namespace set longest = '10s' where space = ha.place('pins') returning longest;
-- = 00:00:10

-- What a process of the release calls during a rolling upgrade. It names the arguments, and sends
-- the fields of a row by position. An answer begins with whether the session is lost, and its epoch.
select 4 = any (ha.formats());
-- = t
select ha.configure(is_local => false);
-- =
create function pg_temp.caller() returns ha.caller language sql as $$
    select row(ha.place('old'), 42::bigint,
        coalesce((select generation from ha.namespace where space = ha.place('old')), 0),
        0::bigint, 60000000::bigint, 1, 43::bigint, '{}'::bytea[])::ha.caller
$$;
create function pg_temp.pages() returns ha.page[] language sql as $$
    select array[row(1::bigint, 'only', ha.place('old', 'store', 'c'), 'k'::bytea, null, null, 1)::ha.page]
$$;
-- =
call ha.open_session(caller => pg_temp.caller(), id => 42::bigint, node => 'box-1'::bytea,
    ttl_micros => 60000000::bigint, answer => null);
-- = ("(…
call ha.renew_session(caller => pg_temp.caller(), needless_from => 0::bigint, needed_from => 0::bigint,
    answer => null);
-- = ("(f,0,…
call ha.commit_batch(caller => pg_temp.caller(), waits => false, epoch => 0::bigint,
    recipes => array[ha.place('old', 'store', 'c')],
    rounds => array[row(
        array[row(1::bigint, true, false, null)::ha.txn],
        array[row(1, 'create', ha.place('old', 'store', 'c'), 'k'::bytea, null, null, 'v'::bytea)::ha.step],
        pg_temp.pages(), '{create}'::text[], array[ha.place('old', 'store', 'c')])::ha.round],
    answer => null);
-- = ("(f,0,…
select encode(value, 'escape') from ha.entry where place = ha.place('old', 'store', 'c');
-- = v
call ha.find_receipt(caller => pg_temp.caller(), receipt => 1::bigint, answer => null);
-- = ("(f,0,…
call ha.list_pages(caller => pg_temp.caller(), recipes => array[ha.place('old', 'store', 'c')],
    pages => pg_temp.pages(), answer => null);
-- = ("(f,0,…
call ha.list_collections(caller => pg_temp.caller(), prefix => ha.place('old'), start => ha.place('old'),
    names_max => 10, answer => null);
-- = ("(f,0,…
call ha.poll_watches(caller => pg_temp.caller(), me => 44::bigint, oldest_sender => null::bigint,
    ended => '{}'::bigint[], begun => pg_temp.pages(), recipes => array[ha.place('old', 'store', 'c')],
    answer => null);
-- = ("(f,0,…
call ha.expire_sessions(caller => pg_temp.caller(), answer => null);
-- = ("(f,0,…
call ha.leave_epoch(caller => pg_temp.caller(), stale => 0::bigint, answer => null);
-- = ("(f,1,…
call ha.close_session(caller => pg_temp.caller(), id => 42::bigint, answer => null);
-- = ("(f,1,…
call ha.renew_session(caller => pg_temp.caller(), needless_from => 0::bigint, needed_from => 0::bigint,
    answer => null);
-- = ("(t,0,…

-- The fields of the rows that such a process sends and reads, in their order.
create function pg_temp.fields(name regclass) returns text language sql as $$
    select string_agg(format_type(atttypid, null), ', ' order by attnum) from pg_attribute where attrelid = name
$$;
-- =
select pg_temp.fields('ha.status');
-- = boolean, bigint, bigint, bigint, bigint, bigint, boolean
select pg_temp.fields('ha.page');
-- = bigint, text, bytea, bytea, bigint, bigint, integer
select pg_temp.fields('ha.tagged_entry');
-- = bigint, bytea, bigint, bigint, bigint, bytea
select pg_temp.fields('ha.step');
-- = integer, text, bytea, bytea, bigint, bigint, bytea
select pg_temp.fields('ha.take');
-- = bytea, bytea, bytea, bytea, integer, boolean, integer, integer, bigint, boolean, bigint[], boolean, ha.step, ha.step, ha.step
select pg_temp.fields('ha.txn');
-- = bigint, boolean, boolean, ha.take
select pg_temp.fields('ha.round');
-- = ha.txn[], ha.step[], ha.page[], text[], bytea[]
select pg_temp.fields('ha.outcome');
-- = text, bigint, integer
select pg_temp.fields('ha.round_result');
-- = ha.outcome[], ha.tagged_entry[], ha.step[]
