-- What a process does for its own mailbox, and for those whose owners are gone.

-- Deletes a mailbox. A stream that is out of reach stays due, and is deleted later.
local function discard(mailbox)
    unlist(mailbox)
    if type(redis.pcall('DEL', stream_of(mailbox))) == 'number' then call('ZREM', MAILBOXES, mailbox) end
end

-- Puts the end of a mailbox off, and deletes some whose time is up.
local function prolong(mailbox)
    -- A server without memory takes it behind a deletion.
    call('ZREM', MAILBOXES, '-')
    call('ZADD', MAILBOXES, digits(now + MAILBOX_TTL), mailbox)
    for _, due in ipairs(call('ZRANGEBYSCORE', MAILBOXES, '-inf', now, 'LIMIT', '0', '16')) do discard(due) end
end

-- Takes the caller's mailbox, the number of the last record that it has read, and its closed watches.
-- Returns `K` if all is done, `R` if the server refuses to write, and `G` if the mailbox is gone.
local function upkeep()
    local mailbox, read, closed = take(), take(), take()
    if not mailbox or not call('ZSCORE', INDEX, 'V' .. mailbox) then return 'G' end
    -- The last record that was read always stays. So a stream that was emptied shows here, and one
    -- that lost only its beginning shows to its reader, by the numbers.
    local stream = stream_of(mailbox)
    local found = redis.pcall('XREAD', 'COUNT', '1', 'STREAMS', stream, RECORD_ID .. digits(read - 1))
    if not found or not found[1] then return 'G' end
    local is_done = pcall(function()
        prolong(mailbox)
        for at = 1, #closed, 16 do unlist(mailbox, sub(closed, at, at + 15)) end
        call('XTRIM', stream, 'MINID', RECORD_ID .. read)
    end)
    return is_done and 'K' or 'R'
end
