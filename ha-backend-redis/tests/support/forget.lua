-- A server that goes back to what was kept of a namespace, and notices: behind this comes the
-- beginning of every script, with what the namespace was told last as what the caller knows. Keys:
-- the four of the namespace, then those of the copies. Arguments: those of that beginning, of which
-- the first is made here, and after them for how long grants are held back.
local IS_THOROUGH = true
local head, revision = unpack(redis.call('HMGET', KEYS[1], 'head', 'revision'))
-- One commit more was acknowledged, and is forgotten in any case.
ARGV[1] = string.sub(head, 1, 16) .. string.format('%016.0f', tonumber(revision) + 1) .. ARGV[4]
    .. '0000000000000000' .. '9999999999999999' .. '0000' .. string.match(head, '^%d+', 159)
for at = 1, 4 do
    redis.call('DEL', KEYS[at])
    redis.call('COPY', KEYS[at + 4], KEYS[at])
end
