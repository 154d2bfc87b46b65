-- Upgrades the store of the high-availability toolkit, also while processes use it.
-- Run all of this in one transaction, as the owner of the store.
--
-- It creates no object. So grants stay valid, and `pg_restore --clean` of an earlier dump still
-- drops the whole schema.

-- Calls queue behind this transaction while it waits for the view `trusted`.
set local lock_timeout = '1s';

do $$
begin
    if not ha.formats() <@ array[1, 2] then
        raise 'the store has the formats %, of a later release', ha.formats();
    end if;
end $$;
