-- The start of every script: its arguments, the time, and the fields that it reads. All scripts
-- declare the same four keys (see `keys.rs`).
--
-- Revisions and times in microseconds are texts of 16 digits, which compare like numbers.
local STATE, DEADLINES, INDEX, MAILBOXES = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
-- Each sorted set has this permanent member, which sorts first in the index. Without it the key
-- alone was evicted or deleted, and a missing index would look as if no grant was held.
local KEPT = '!'

-- Lua looks up a global name at each use.
local ARGV, call, sub, find = ARGV, redis.call, string.sub, string.find
local unpack, concat = unpack or table.unpack, table.concat

-- The first argument is what the caller knows. The second counts the fields of the state that
-- follow. The first field is the row of the session.
local known, taken = ARGV[1], 2 + ARGV[2]
local time = call('TIME')
local seconds, micros = time[1], time[2]
local now = seconds .. (#micros == 6 and micros or sub('00000' .. micros, -6))
-- The field that was asked for as argument `n` is `state[n]`.
local state = call('HMGET', STATE, 'head', 'revision', unpack(ARGV, 3, taken))
local head, revision = state[1], state[2]
