
-- The rows that the procedures take and return. `wire.rs` has the same fields in the same order.

do $$
begin
    if to_regtype('ha.status') is not null then return; end if;

    -- What a call knows while it runs.
    create type ha.call_state as (
        generation        bigint,       -- null without a valid witness
        hold_until        timestamptz,
        due               timestamptz,
        deadline          timestamptz,  -- null unless the caller has a living session
        epoch             bigint,
        watchers          bigint[],     -- those to notify at the end
        is_expiry_blocked bool
    );

    -- The first field of every answer.
    create type ha.status as (
        is_lost           bool,    -- the caller's session is over
        epoch             bigint,
        generation        bigint,
        revision          bigint,
        hold_micros       bigint,  -- until the hold ends
        due_micros        bigint,  -- until a session of the namespace can run out
        is_expiry_blocked bool     -- the caller should call `expire_sessions`
    );

    -- A page to read. `sort` is one of:
    --
    --   name     by name, after `name`     oldest   by age, the oldest first
    --   only     the entry `name`          newest   by age, the youngest first
    --
    -- The caller knows that no entry is older than `created_min`, so a scan passes no dead rows there.
    create type ha.page as (
        tag bigint, sort text, place bytea, name bytea, created_min bigint, created_max bigint, rows_max int
    );

    -- An entry in an answer, with the tag of its page or watch. A removed one has no value.
    create type ha.tagged_entry as (
        tag bigint, name bytea, created bigint, modified bigint, owner bigint, value bytea
    );

    -- A guard or an operation of the transaction number `txn`. It requires of its entry:
    --
    --   absent, create, create_owned   that there is none
    --   present                        that there is one
    --   held, delete                   the revision `created`
    --   unchanged, update              the revision `modified`
    create type ha.step as (
        txn int, kind text, place bytea, name bytea, created bigint, modified bigint, value bytea
    );

    -- What a worker wants to claim. `Wanted` in `ha-core` describes the fields.
    create type ha.take as (
        ready            bytea,
        later            bytea,
        items            bytea,
        first_not_due    bytea,  -- a name behind the lists of `later` that are due
        due_max          int,
        is_sorted        bool,
        items_max        int,
        lists_max        int,
        bytes_max        bigint,
        takes_suspect    bool,
        counts           bigint[],
        is_tally_changed bool,
        claim            ha.step,  -- these two lack only their values
        tally            ha.step,
        announcement     ha.step
    );

    -- The items that the take of a transaction has claimed.
    create type ha.claimed as (txn int, place bytea, ids bytea[]);

    -- `receipt` is null if the transaction cannot write.
    create type ha.txn as (receipt bigint, has_operations bool, is_granting bool, take ha.take);

    -- Transactions of which none writes a recipe that another one uses. So each statement can serve
    -- all of them. `kinds` and `places` are those of the operations, each once.
    create type ha.round as (txns ha.txn[], steps ha.step[], pages ha.page[], kinds text[], places bytea[]);

    -- `verdict` is one of:
    --
    --   applied    at `revision`                     held      no grants during a hold
    --   conflict   at `failed_step` of the round     blocked   by the commit of a user's transaction
    create type ha.outcome as (verdict text, revision bigint, failed_step int);

    -- `taken` has the operations of the takes. The tag of a taken item is minus its `txn`.
    create type ha.round_result as (outcomes ha.outcome[], entries ha.tagged_entry[], taken ha.step[]);
end $$;
