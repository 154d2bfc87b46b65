-- Runs before every script. It refuses any server but a primary, detects a rollback, and ends the
-- expired sessions.
--
-- Mostly there is nothing to do, and two texts show that: the server's replication info, and the
-- head of the namespace. The head has a gate, the time before which no session and no hold ends.
-- All other work is in the long branch below. Rare scripts always take it (`IS_THOROUGH`), and
-- compute the gate anew.
--
-- Gain: if commits always take the long branch, an uncontended mutex without `plain.lua` takes 1.4
-- times as long (test profile).
--
-- A script checks everything before it writes anything, since Redis rolls nothing back. Redis
-- itself refuses at the first write: without memory, as a replica, or with too few replicas. A full
-- server refuses only a first write that may take memory. So a script that has to work then, such
-- as a renewal, begins with a deletion.
local NEVER, ALWAYS = '0000000000000000', '9999999999999999'
local NO_OWNER = '------------------------'

local replication = call('INFO', 'replication')

local function take()
    taken = taken + 1
    return ARGV[taken]
end

-- Begins the next revision.
local stem
local function advance()
    local last = string.byte(revision, 16)
    if now > revision then
        revision, stem = now, nil
    elseif last < 57 then
        -- Formatting a number takes longer than a short command, and mostly only the last digit
        -- changes.
        stem = stem or sub(revision, 1, 15)
        revision = stem .. string.char(last + 1)
    else
        revision, stem = digits(revision + 1), nil
    end
    return revision
end

-- What the long branch leaves to the rest of a script.
local is_holding, is_new, finish, delete, settle, mailbox_of, broadcast = false, not head

if IS_THOROUGH or not head or now >= sub(head, 17, 32) or sub(known, 1, 16) > sub(head, 1, 16)
    or sub(known, 17, 32) > revision or not find(replication, 'role:master', 1, true)
    or not find(replication, sub(head, 49, 102), 1, true) or not call('ZSCORE', INDEX, KEPT) then

    if not find(replication, 'role:master', 1, true) then
        return redis.error_reply('NOTMASTER this server is not the primary')
    end
    local known_generation, known_revision = sub(known, 1, 16), sub(known, 17, 32)
    local hold, trusts_first_use = tonumber(sub(known, 33, 48)), sub(known, 81, 81) == '1'
    local is_behind_name = sub(known, 82, 82) == '1'
    local replicas, format = tonumber(sub(known, 83, 84)), sub(known, 85)
    -- The latest deadline for which the caller lets this script end a session: see `Expiry`.
    local ends_until = sub(known, 65, 80)
    -- Format 2 has a common log in the place of mailboxes, and is the same otherwise.
    local stored_format = head and string.match(head, '^%d*', 159) or format
    local is_earlier = stored_format == '2'
    if stored_format ~= format and not is_earlier then return redis.error_reply('LAYOUT ' .. sub(head, 159)) end
    -- A release that refuses a format shows the rest of the head in its error.
    local NOTICE = ' (a newer release has upgraded this namespace: upgrade this process, and keep its prefix)'
    -- The keys of another program must not be deleted. Our own state has a head.
    for at, expected in ipairs({head and 'hash' or 'none', 'zset', 'zset', 'zset'}) do
        local found = call('TYPE', KEYS[at]).ok
        if found ~= 'none' and found ~= expected then return redis.error_reply('LAYOUT ' .. found .. ' in ' .. KEYS[at]) end
    end
    -- After this many deletions a script leaves further expired sessions to the next one.
    local REAPED_MAX = 512
    -- How long a forgotten holder may believe in its grant, if the caller is an observer and the
    -- store knows no ttl.
    local USUAL_TTL = 10000000
    -- The deadline of the permanent member: the largest exact number.
    local FAR = '9007199254740991'

    -- Detects that the index alone is gone. A namespace of the first release lacks both the
    -- permanent member and the field `kept`.
    local is_kept = head and call('ZSCORE', INDEX, KEPT)
    local is_whole = head and (is_kept or not call('HGET', STATE, 'kept'))

    local lineage = string.format('%-54s', string.match(replication, 'master_replid:%w*') or '')
    local clock = tonumber(now)
    revision = revision or NEVER
    local generation, grace, longest, run = NEVER, 0, 0, ''
    if head then
        generation, grace = sub(head, 1, 16), tonumber(sub(head, 33, 48))
        longest, run = tonumber(sub(head, 103, 118)), sub(head, 119, 158)
    end
    local known_lineage = head and sub(head, 49, 102)
    -- Some services hide the replication id. Then each run of a server counts as another history.
    local is_other = head and not find(lineage, 'master_replid:%w')
        and string.match(call('INFO', 'server'), 'run_id:(%w+)') ~= string.match(run, '%w+')

    -- The mailbox of a session or an observer. Each has one at most.
    function mailbox_of(owner)
        local member = starting('V' .. owner, '1')[1]
        return member and sub(member, 2, 33)
    end

    function broadcast(text)
        for _, mailbox in ipairs(call('ZRANGE', MAILBOXES, '0', '-1')) do
            if mailbox ~= KEPT then send(mailbox, text) end
        end
    end

    -- Deletes the entry at `key`, as it was read, and adds that to `changes`.
    function delete(key, entry, changes)
        local place, created, owner = place_of(key), sub(entry, 1, 16), sub(entry, 33, 56)
        call('HDEL', STATE, key)
        call('ZREM', INDEX, 'N' .. key, 'A' .. sub(key, 1, place) .. created .. sub(key, place + 1), 'O' .. owner .. key)
        local last = #changes
        changes[last + 1], changes[last + 2], changes[last + 3] = sub(key, 1, place), key, created
    end

    -- Ends a session, and returns how many entries it owned; 0 for an unknown session. It begins
    -- with a deletion, which a full server accepts.
    function finish(session)
        call('ZREM', DEADLINES, session)
        local row = call('HGET', STATE, 's' .. session)
        -- The session is over, or an operator has mistyped its id.
        if not row then return 0 end
        call('HDEL', STATE, 's' .. session)
        -- Its slots hold the marks of its latest operations.
        for slot = 1, tonumber(sub(row, 33, 36)) do
            call('HDEL', STATE, 'o' .. session .. string.format('%04d', slot))
        end
        local owned = call('ZRANGEBYLEX', INDEX, '[O' .. session, '(O' .. session .. '\255')
        local changes = {}
        for _, member in ipairs(owned) do
            local key = sub(member, 26)
            local entry = call('HGET', STATE, key)
            if entry then delete(key, entry, changes) end
        end
        advance()
        call('HSET', STATE, 'revision', revision)
        -- Its process is told that the session is over, and not that its entries were deleted. The
        -- stream stays until it is due, so that the process can read that.
        local mailbox = mailbox_of(session)
        if mailbox then
            send(mailbox, 'E')
            unlist(mailbox)
        end
        deliver(address(changes))
        return #owned
    end

    -- Writes the head, with the gate as it has to be now.
    function settle(ttl)
        if ttl and ttl > longest then longest = ttl end
        local gate = NEVER
        if not is_holding then
            local first = call('ZRANGE', DEADLINES, 0, 0, 'WITHSCORES')
            gate = first[1] and first[1] ~= KEPT and digits(first[2]) or ALWAYS
        end
        local settled = generation .. gate .. digits(grace) .. lineage .. digits(longest)
            .. string.format('%-40s', run) .. (is_earlier and stored_format or format .. NOTICE)
        if settled ~= head then
            call('HDEL', STATE, 'head')
            call('HSET', STATE, 'head', settled)
            head = settled
        end
    end

    -- Begins a generation after a possible loss. Until `ends` nothing is granted, and no session
    -- ends by its deadline.
    local function begin_history(ends)
        generation = advance()
        grace = ends
        call('HDEL', STATE, 'revision')
        call('HSET', STATE, 'revision', revision)
        broadcast('G')
    end

    -- The namespace is new, or this key alone is gone. The index has the mailboxes that are in use.
    if not call('ZSCORE', MAILBOXES, KEPT) then
        call('ZREM', MAILBOXES, '-')
        local after = '[V'
        while true do
            local member = call('ZRANGEBYLEX', INDEX, after, '(W', 'LIMIT', '0', '1')[1]
            if not member then break end
            call('ZADD', MAILBOXES, digits(clock + MAILBOX_TTL), sub(member, 2, 33))
            after = '(' .. sub(member, 1, 33) .. '\255'
        end
        call('ZADD', MAILBOXES, FAR, KEPT)
    end

    if not is_whole or is_other or lineage ~= known_lineage or known_generation > generation or known_revision > revision then
        local server = call('INFO', 'server')
        local runs = string.match(server, 'run_id:(%w+)') or ''
        local uptime = tonumber(string.match(server, 'uptime_in_seconds:(%d+)') or 0)
        local has_followed = string.match(replication, 'master_replid2:(%w+)') ~= string.rep('0', 40)
        local is_continued = is_whole and known_generation <= generation and known_revision <= revision
        local is_restarted = runs ~= string.match(run, '%w*')
        longest, run = math.max(longest, hold), runs
        local believed = longest > 0 and longest or USUAL_TTL
        -- No revision that the caller has seen is given out again.
        if known_revision > revision then revision = known_revision end
        if known_generation > revision then revision = known_generation end
        if not is_whole then
            -- Used for the first time, or emptied. The rest of a namespace without its head or its
            -- index has no meaning. The mailboxes stay until they are due: their readers have to
            -- hear of the new history.
            call('DEL', STATE, DEADLINES, INDEX)
            is_kept = false
            local is_first = not head and trusts_first_use and known_generation == NEVER
            begin_history(is_first and 0 or clock + believed)
        elseif is_continued and not is_restarted and not has_followed then
            -- The first replica has come, or the last one is long gone. The server took a new id
            -- for the same history.
        elseif is_continued and is_restarted and not has_followed and not is_behind_name
            and not find(server, '_mode:cluster', 1, true) then
            -- The server restarted, so each forgotten renewal was answered before its start. That
            -- does not hold in a cluster, where the namespace may have come from another node.
            -- Nor does it behind a name, which may have moved to a server that runs on a copy.
            begin_history(clock - uptime * 1000000 + believed)
        else
            begin_history(clock + believed)
        end
    end
    -- If the clock was set back, this bounds the hold: no holder believes in a forgotten grant for
    -- longer.
    grace = math.min(grace, clock + math.max(longest, hold, USUAL_TTL))
    is_holding = clock < grace
    -- No forgotten holder is left. Without this, the processes would keep reminding an emptied server
    -- of a ttl that is long out of use.
    if grace > 0 and not is_holding then
        grace, longest = 0, 0
        for _, session in ipairs(call('ZRANGE', DEADLINES, 0, -1)) do
            local row = session ~= KEPT and call('HGET', STATE, 's' .. session)
            if row then longest = math.max(longest, tonumber(sub(row, 17, 32))) end
        end
    end

    if not is_kept then
        -- A server without memory takes it behind a deletion.
        call('HDEL', STATE, 'kept')
        call('HSET', STATE, 'kept', '1')
        call('ZADD', INDEX, '0', KEPT)
    end
    local far = call('ZSCORE', DEADLINES, KEPT)
    if far ~= FAR then
        call('ZREM', DEADLINES, '-')
        -- Processes of the first release take the permanent member for a session, and end it in
        -- time. So it may be the only loss. If more is missing, each session that owns an entry
        -- gets a new ttl.
        local after = '[O0'
        while not far do
            local member = call('ZRANGEBYLEX', INDEX, after, '(P', 'LIMIT', '0', '1')[1]
            if not member then break end
            local session = sub(member, 2, 25)
            local row = not call('ZSCORE', DEADLINES, session) and call('HGET', STATE, 's' .. session)
            if row then call('ZADD', DEADLINES, digits(clock + tonumber(sub(row, 17, 32))), session) end
            after = '(O' .. session .. '\255'
        end
        call('ZADD', DEADLINES, FAR, KEPT)
    end

    -- Whether enough replicas were heard within a second or two. A replaced primary loses its
    -- successor as a replica, and must not end sessions that live on there.
    local function is_followed()
        local count = 0
        for line in string.gmatch(replication, 'slave%d+:[^\r\n]+') do
            local lag = string.match(line, 'state=online.*lag=(%d+)')
            if lag and tonumber(lag) <= 1 then count = count + 1 end
        end
        return count >= replicas
    end

    -- While a process of format 2 lives, it ends the dead sessions itself: the others wait for its
    -- log.
    local living = is_earlier and call('ZRANGEBYSCORE', DEADLINES, '(' .. now, '(' .. FAR, 'LIMIT', '0', '1')[1]
    if not is_holding and not living then
        local budget = REAPED_MAX
        while budget > 0 do
            local over = call('ZRANGEBYSCORE', DEADLINES, '-inf', now, 'WITHSCORES', 'LIMIT', 0, 1)
            if not over[1] or (budget == REAPED_MAX and not is_followed()) then break end
            if ends_until == NEVER then
                settle()
                return 'O' .. now .. revision .. sub(head, 1, 48)
            end
            if tonumber(over[2]) > tonumber(ends_until) then break end
            budget = budget - 1 - finish(over[1])
        end
    end
    -- The format is raised when no session of format 2 is left. Until then the caller is refused.
    if is_earlier then
        local NAMED_MAX = 5
        local sessions, named = call('ZRANGEBYSCORE', DEADLINES, '-inf', '(' .. FAR), {}
        for at = 1, math.min(#sessions, NAMED_MAX) do
            local node = sub(call('HGET', STATE, 's' .. sessions[at]) or '', 37)
            named[at] = string.gsub(node .. ' (session ' .. sessions[at] .. ')', '%c', ' ')
        end
        if named[1] then
            settle()
            local more = #sessions > NAMED_MAX and ' and ' .. (#sessions - NAMED_MAX) .. ' more' or ''
            return redis.error_reply('UPGRADE waits for processes of an earlier release: ' .. concat(named, ', ') .. more)
        end
        redis.pcall('DEL', sub(STATE, 1, -6) .. 'log')
        is_earlier = false
    end
    settle()
    state = call('HMGET', STATE, 'head', 'revision', unpack(ARGV, 3, 2 + ARGV[2]))
    if state[3] then
        local session = sub(ARGV[3], 2)
        local deadline = call('ZSCORE', DEADLINES, session)
        if not deadline then
            -- The session has not ended, since that deletes its row.
            deadline = digits(clock + tonumber(sub(state[3], 17, 32)))
            call('ZREM', DEADLINES, '-')
            call('ZADD', DEADLINES, deadline, session)
            settle()
            state[1] = head
        end
        if not is_holding and tonumber(deadline) <= clock then state[3] = false end
    end
end

-- The answer of every script is one text: its status, the time, the state of the store, and its own
-- result.
local function answer(status, particular)
    return status .. now .. revision .. sub(head, 1, 48) .. (particular or '')
end
