-- Opens a session, or finds out whether an observer could.
local session, ttl, node = sub(ARGV[3], 2), tonumber(take()), take()
if session == '' then return answer('K') end
if state[3] then return answer('T') end
call('HSET', STATE, 's' .. session, digits(1) .. digits(ttl) .. '0000' .. node, 'revision', advance())
call('ZADD', DEADLINES, digits(tonumber(now) + ttl), session)
-- It may be over before the other processes ask again, so they are told when to look.
if ttl < ANNOUNCED_TTL then broadcast('S' .. digits(ttl)) end
settle(ttl)
return answer('K', is_new and 'new')
