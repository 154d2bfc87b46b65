-- The life of a session. Each section is a part of a script; see `mod.rs`.

--- open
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

--- renew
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

--- check
-- How the store stands, and the caller's mailbox. What comes before has ended the sessions that were due.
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
