
-- Format 1 has the oid of the table as `home`. Its valid witnesses are carried over, so that the
-- upgrade holds no grant back. One that is older than the database's row in the catalog may have
-- come with a copy of the database. It is left behind, and a generation begins.
update ha.witness w
set home = (pg_relation_filenode('ha.entry')::bigint # d.xmin::text::bigint)::oid, born = pg_current_xact_id()
from pg_database d
where datname = current_database() and w.started = pg_postmaster_start_time() and w.xmin = w.born::xid
  and w.home = 'ha.entry'::regclass::oid
  and age(d.xmin) > pg_current_xact_id()::text::bigint - w.born::text::bigint;
