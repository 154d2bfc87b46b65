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
