-- Ends a session, its own or another one.
local other = take()
if sub(ARGV[3], 2) ~= other and not state[3] then return answer('L') end
-- A process that ends its own session reads no more.
local mailbox = sub(ARGV[3], 2) == other and mailbox_of(other)
if mailbox then discard(mailbox) end
finish(other)
settle()
return answer('K')
