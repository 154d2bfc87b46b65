-- Makes a mailbox in the place of the caller's earlier one. Each attempt has a larger serial number,
-- so a request that arrives late changes nothing.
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
