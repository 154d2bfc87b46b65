-- A proof of life. No deadline comes earlier by it, not even when the clock of the server was set back.
if not state[3] then return answer('L') end
local session, ttl, clock = sub(ARGV[3], 2), tonumber(take()), tonumber(now)
-- Later by something in any case: replicas acknowledge what is written, not what was said.
local deadline = math.max(tonumber(call('ZSCORE', DEADLINES, session)) + 1, clock + ttl)
-- A deletion first, which a server without memory takes. It deletes nothing: a server that refuses the next command would
-- otherwise leave the session without a deadline.
call('ZREM', DEADLINES, '-')
call('ZADD', DEADLINES, digits(deadline), session)
-- A clock that was set back would keep the dead alive.
local latest = digits(clock + math.max(tonumber(sub(head, 103, 118)), ttl))
for _, late in ipairs(call('ZRANGEBYSCORE', DEADLINES, '(' .. latest, '+inf', 'LIMIT', 0, 100)) do
    if late ~= KEPT then call('ZADD', DEADLINES, latest, late) end
end
settle()
return answer('K', upkeep() .. (string.match(replication, 'connected_slaves:%d+') or ''))
