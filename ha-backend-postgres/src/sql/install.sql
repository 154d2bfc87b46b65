
-- The end of an installation.

create constraint trigger at_commit after insert on ha.pending
    deferrable initially deferred for each row execute function ha.at_commit();
-- Also with session_replication_role = replica.
alter table ha.pending enable always trigger at_commit;

-- No transaction is older than the gate of this function, so a move need not wait for one.
comment on function ha.add is 'Adds an item to a work-set if the transaction commits.';

-- Revisions begin at the time in microseconds, so they grow beyond those of a dropped schema.
select setval('ha.revision', ha.micros(clock_timestamp() - to_timestamp(0)));
select ha.write_witness('', to_timestamp(0), '0');
revoke execute on all routines in schema ha from public;
