-- What every script begins with: what it was asked, what time it is, and what it reads of the state. All scripts declare the same four keys (see `keys.rs`).
--
-- Revisions and times in microseconds are texts of 16 digits, which compare like numbers.
local STATE, DEADLINES, INDEX, MAILBOXES = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
-- A member of each sorted set that never goes. Without it the key was evicted or deleted by itself: an index
-- that is not there would look as if nothing was held. In the index it stands in front of all others.
local KEPT = '!'

-- A global name is looked up each time.
local ARGV, call, sub, find = ARGV, redis.call, string.sub, string.find
local unpack, concat = unpack or table.unpack, table.concat

-- The first argument is what the caller knows. Then come the fields of the state that the script reads, and how many; the first is the row of the session.
local known, taken = ARGV[1], 2 + ARGV[2]
local time = call('TIME')
local seconds, micros = time[1], time[2]
local now = seconds .. (#micros == 6 and micros or sub('00000' .. micros, -6))
-- The field that was asked for as argument `n` is `state[n]`.
local state = call('HMGET', STATE, 'head', 'revision', unpack(ARGV, 3, taken))
local head, revision = state[1], state[2]
