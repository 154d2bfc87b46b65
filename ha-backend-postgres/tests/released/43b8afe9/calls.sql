-- What could be called at commit 43b8afe9 beyond 7421d15f. `faults/released.rs` explains the form. An
-- answer that ends with … may go on. The work-set `billing` has keys, and `other` has none.

-- The key of `ha.add`, with the rights that the guide gives to services.
grant usage on schema ha to service;
grant execute on function ha.add, ha.complete, ha.result, ha.check_fence to service;
set role service;
-- =
select ha.add('pins', 'billing', 'by position', '1', 2, interval '0s', '{"tenant": "a"}', now(), 'a');
-- =
select ha.add(key => 7::text, priority => 1, payload => '2', id => 'by name', work_set => 'billing',
    namespace => 'pins');
-- =
select ha.add('pins', 'billing', 'urgent, but second', '0', priority => 127, key => 'a');
-- =
select ha.add('pins', 'billing', 'by position', '0', priority => 127, key => 'of a known id');
-- =
select ha.add('pins', 'billing', 'delayed', '0', priority => 127, delay => '1 day', key => 'b');
-- =
select ha.add('pins', 'billing', 'behind the delayed one', '0', priority => 127, key => 'b');
-- =
select ha.add('pins', 'billing', 'longest key', '0', key => repeat('ä', 90));
-- =
select ha.add('pins', 'billing', 'without a key', '0');
-- =
select ha.add('pins', 'other', 'nulls', '0', null, null, null, null, null);
-- =
select ha.add('pins', 'billing', 'empty key', '0', key => '');
-- ! 22023…
select ha.add('pins', 'billing', 'too long', '0', key => repeat('a', 181));
-- ! 22023…
select ha.add('pins', 'other', 'keys are off', '0', key => 'a');
-- ! 55000…
select ha.add('_ha', 'other', 'reserved', '0');
-- ! 22023…
select ha.add('pins', '_ha', 'reserved', '0');
-- ! 22023…

-- The claims of a work-set with keys.
select ha.check_fence('pins', :'claim0');
-- =
select ha.result('pins', :'claim0');
-- = null
select ha.complete('pins', :'claim0', '{"invoice": 7}');
-- = t
select ha.complete('pins', :'claim0');
-- = f
select ha.result('pins', :'claim0');
-- = {"invoice": 7}
reset role;
-- =

-- A process of the release asks for its format. Its other calls are those of 7421d15f.
select 4 = any (ha.formats());
-- = t
