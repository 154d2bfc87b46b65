-- The life of a session. Each section is a part of a script; see `mod.rs`. The answers to an opening
-- and to a renewal end with the longest ttl of the namespace.

--- open
-- Opens a session, or finds out whether an observer could.
local session, ttl, node = sub(ARGV[3], 2), tonumber(take()), take()
if session == '' then return answer('K') end
if state[3] then return answer('T') end
call('HSET', STATE, 's' .. session, digits(1) .. digits(ttl) .. '0000' .. node, 'revision', advance())
local deadline = digits(tonumber(now) + ttl)
call('ZADD', DEADLINES, deadline, session)
-- The session may expire before the other processes ask again, so they are told when to check. That
-- is needless if they check earlier anyway: at the gate, or at the end of a hold, when the gate is
-- zero.
if ttl < ANNOUNCED_TTL and deadline < sub(head, 17, 32) then broadcast('S' .. digits(ttl)) end
settle(ttl)
return answer('K', (is_new and 'new' or '') .. (string.match(replication, 'connected_slaves:%d+') or '') .. sub(head, 103, 118))

--- renew
-- Renews a session. Its deadline never moves back, even if the server's clock does.
if not state[3] then return answer('L') end
local session, ttl, clock = sub(ARGV[3], 2), tonumber(take()), tonumber(now)
-- The deadline always changes, since replicas acknowledge only a real write.
local deadline = math.max(tonumber(call('ZSCORE', DEADLINES, session)) + 1, clock + ttl)
-- A full server accepts writes after a deletion. This one deletes nothing: if the server refused
-- the next command, the session would be left without a deadline.
call('ZREM', DEADLINES, '-')
call('ZADD', DEADLINES, digits(deadline), session)
-- A clock that was set back would keep dead sessions alive.
local latest = digits(clock + math.max(tonumber(sub(head, 103, 118)), ttl))
for _, late in ipairs(call('ZRANGEBYSCORE', DEADLINES, '(' .. latest, '+inf', 'LIMIT', 0, 100)) do
    if late ~= KEPT then call('ZADD', DEADLINES, latest, late) end
end
settle()
return answer('K', upkeep() .. (string.match(replication, 'connected_slaves:%d+') or '') .. sub(head, 103, 118))

--- check
-- Reports the state of the store and of the caller's mailbox. The prologue has ended the expired
-- sessions.
if not state[3] and ARGV[3] ~= 's' then return answer('L') end
return answer('K', upkeep())

--- end
-- Ends a session, its own or another one.
local other = take()
if sub(ARGV[3], 2) ~= other and not state[3] then return answer('L') end
-- A process that ends its own session reads no more.
local mailbox = sub(ARGV[3], 2) == other and mailbox_of(other)
if mailbox then discard(mailbox) end
finish(other)
settle()
return answer('K')
