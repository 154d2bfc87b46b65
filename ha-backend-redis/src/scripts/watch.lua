-- The scripts behind watches. Each section is a part of a script; see `mod.rs`.

--- upkeep
-- A process maintains its own mailbox, and deletes those whose owners are gone.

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

-- Takes the caller's mailbox, the number of the last record that it has read, and its closed
-- watches. Returns `K` if all is done, `R` if the server refuses to write, and `G` if the mailbox
-- is gone.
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

--- listen
-- Makes a mailbox in the place of the caller's earlier one. Each attempt has a larger serial
-- number, so a request that arrives late changes nothing.
if not state[3] and ARGV[3] ~= 's' then return answer('L') end
local mailbox = take()
local earlier = mailbox_of(sub(mailbox, 1, 24))
if earlier then
    if tonumber(sub(earlier, 25), 16) >= tonumber(sub(mailbox, 25), 16) then return answer('G') end
    discard(earlier)
end
prolong(mailbox)
call('XADD', stream_of(mailbox), RECORD_ID .. '1', 'x', revision)
call('ZADD', INDEX, '0', 'V' .. mailbox)
return answer('K')

--- watch
-- Lists a watch and reads its target in one step, so that no change falls between the two. It never
-- makes a mailbox: the caller's other watches would not learn that they have missed something.
if not state[3] and ARGV[3] ~= 's' then return answer('L') end
local mailbox, watch, place, name, closed = take(), take(), take(), take(), take()
if not call('ZSCORE', INDEX, 'V' .. mailbox) then return answer('G') end
-- A server without memory takes it behind a deletion.
call('HDEL', STATE, '-')
call('HSET', STATE, 'w' .. place, '1')
call('ZADD', INDEX, '0', 'V' .. mailbox .. watch .. place .. name, '0', 'W' .. place .. name .. '\255' .. mailbox .. watch)
for at = 1, #closed, 16 do unlist(mailbox, sub(closed, at, at + 15)) end
local page = {answer('K')}
-- No page is as large: a whole collection in one step.
read(page, name == '' and 'name' or 'key', place, name, '1000000000')
return concat(page)
