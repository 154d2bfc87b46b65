
-- Format 1 has the oid of the table as `home`. Its valid witnesses are carried over, so that the
-- upgrade holds no grant back. One that is older than the database's row in the catalog may have
-- come with a copy of the database. It is left behind, and a generation begins.
update ha.witness w
set home = (pg_relation_filenode('ha.entry')::bigint # d.xmin::text::bigint)::oid, born = pg_current_xact_id()
from pg_database d
where datname = current_database() and w.started = pg_postmaster_start_time() and w.xmin = w.born::xid
  and w.home = 'ha.entry'::regclass::oid
  and age(d.xmin) > pg_current_xact_id()::text::bigint - w.born::text::bigint;

-- The roles that could call `add` can call the new one. Those of processes, which could commit,
-- get all new routines. Other roles get none.
do $$
declare
    owner regrole := (select proowner from pg_proc where oid = 'ha.formats'::regproc);
    earlier oid[] := current_setting('toolkit.earlier_routines');
    -- Format 1 commits by `commit`.
    committer oid := case when 'ha.commit_batch'::regproc = any (earlier) then 'ha.commit_batch'::regproc
        else to_regproc('ha.commit') end;
    type regtype; routine regprocedure; model oid; grantee text; option text;
begin
    for type in
        select reltype from pg_class where relnamespace = to_regnamespace('ha') and relkind = 'c'
          and relowner <> owner and xmin = pg_current_xact_id()::xid
    loop
        execute format('alter type %s owner to %s', type, owner);
    end loop;
    for routine, model in
        select oid, case proname when 'add' then current_setting('toolkit.earlier_add')::oid else committer end
        from pg_proc where pronamespace = to_regnamespace('ha') and oid <> all (earlier)
    loop
        execute format('alter routine %s owner to %s', routine, owner);
        execute format('revoke execute on routine %s from public', routine);
        for grantee, option in
            select case acl.grantee when 0 then 'public' else acl.grantee::regrole::text end,
                case when is_grantable then 'with grant option' end
            from pg_proc, aclexplode(coalesce(proacl, acldefault('f', proowner))) acl where oid = model
        loop
            execute format('grant execute on routine %s to %s %s', routine, grantee, option);
        end loop;
    end loop;
end $$;

-- The table of format 5 gets the owner and the privileges of the others.
do $$
declare model pg_class; privilege text; grantee text;
begin
    select * into model from pg_class where oid = 'ha.namespace'::regclass;
    execute format('alter table ha.replication owner to %s', model.relowner::regrole);
    for privilege, grantee in
        select privilege_type, case acl.grantee when 0 then 'public' else acl.grantee::regrole::text end
        from aclexplode(model.relacl) acl
    loop
        execute format('grant %s on ha.replication to %s', privilege, grantee);
    end loop;
end $$;

-- The procedures of the formats 1 and 2 do not fit the new routines. Without them, a process that
-- still runs can neither renew nor commit, and so gives up its grants.
do $$
declare routine regprocedure;
begin
    for routine in
        select oid from pg_proc where proargtypes[0] = 'ha.caller'::regtype and pronamespace = to_regnamespace('ha')
          and proname in ('open', 'renew', 'end_session', 'fence', 'find', 'collections', 'follow', 'commit')
    loop
        execute format('drop procedure %s', routine);
    end loop;
end $$;
