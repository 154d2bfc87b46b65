-- Opens a session, or finds out whether an observer could.
local session, ttl, node = sub(ARGV[3], 2), tonumber(take()), take()
if session == '' then return answer('K') end
if state[3] then return answer('T') end
call('HSET', STATE, 's' .. session, digits(1) .. digits(ttl) .. '0000' .. node, 'revision', advance())
local deadline = digits(tonumber(now) + ttl)
call('ZADD', DEADLINES, deadline, session)
-- It may be over before the other processes ask again, so they are told when to look. Unless they
-- look earlier anyway: at the gate, or at the end of a hold, when the gate is zero.
if ttl < ANNOUNCED_TTL and deadline < sub(head, 17, 32) then broadcast('S' .. digits(ttl)) end
settle(ttl)
return answer('K', is_new and 'new')
