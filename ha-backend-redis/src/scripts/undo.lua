-- Deletes incarnations that the session created and that nobody was told of.
if not state[3] then return answer('L') end
local changes, entries = {}, {}
for _ = 1, tonumber(take()) do
    local key, created = take(), take()
    local entry = call('HGET', STATE, key)
    if entry and sub(entry, 1, 16) == created then entries[#entries + 1] = {key, entry} end
end
if #entries > 0 then
    for _, pair in ipairs(entries) do delete(pair[1], pair[2], changes) end
    call('HSET', STATE, 'revision', advance())
    deliver(address(changes))
end
return answer('K')
