-- The fast path for plain transactions: a session creates an entry in an empty collection and reads
-- it back, or deletes an entry. Uncontended locks are taken and released this way. The effect is
-- that of `commit.lua`, which describes the arguments. On anything unusual this path has written
-- nothing, and the full script follows.
--
-- Gain: without it an uncontended mutex takes 1.25 times as long, and 64 at once 1.1 times (test
-- profile).
--
-- This path does not check whether the server was a replica for a while. A script checked that on
-- this connection a moment ago, and ADR 16 says why that is enough.
local CREATE = 1
repeat
    local row, age = state[3], now - sub(known, 49, 64)
    if not head or not row or find(row, ARGV[taken + 1], 1, true) ~= 1 or age < 0 or age >= CHECKED_FOR then break end
    local generation = sub(head, 1, 16)
    -- Leave on another generation, a forgotten revision, a clock that was set back, or a gate that
    -- has passed.
    if find(known, generation, 1, true) ~= 1 or sub(known, 17, 32) > revision or now <= revision or now >= sub(head, 17, 32) then break end

    local session, used, count, at = sub(ARGV[3], 2), sub(row, 33, 36), ARGV[taken + 2] + 0, taken + 3
    -- The first revision is the time, and each one behind it is one more.
    local result, done, stem, last = now, {now}
    -- The lists start with room for one transaction, since Lua copies a list that grows.
    local fields, marks, creations, deletions = {'revision', nil, nil, nil, nil, nil}, {nil}, 0, 0
    local added, pages, gone, removed, places
    for number = 1, count do
        local line = ARGV[at]
        local shape, _, _, high, low, long, short = string.byte(line, 46, 52)
        local slot = sub(line, 1, 4)
        if shape == 0 or slot > used or find(line, generation, 30, true) ~= 30 then count = 0 break end
        local field, length = high * 256 + low, long * 256 + short
        local key, entry = ARGV[field], state[field]
        local place, name = 'A' .. sub(key, 1, length), sub(key, length + 1)
        if number > 1 then
            -- Formatting a number takes longer than a short command, and mostly only the last digit
            -- changes.
            stem, last = stem or sub(now, 1, 15), (last or string.byte(now, 16)) + 1
            if last > 57 then
                stem, last = sub(string.format('%016.0f', result + 1), 1, 15), 48
            end
            result = stem .. string.char(last)
            done[number] = result
        end
        local from = 2 * (number + creations)
        fields[from + 1], fields[from + 2] = 'o' .. session .. slot, sub(line, 5, 20) .. result
        marks[number] = 'w' .. sub(key, 1, length)
        if shape == CREATE then
            -- The last member up to the end of the collection. It belongs to another collection if
            -- this one is empty, and is missing if the index is gone.
            local nearest = not entry and not (places and places[place])
                and call('ZREVRANGEBYLEX', INDEX, '(' .. place .. '\255', '-', 'LIMIT', '0', '1')[1]
            if not nearest or find(nearest, place, 1, true) == 1 then count = 0 break end
            if number < count then
                places = places or {}
                places[place] = true
            end
            entry = result .. result .. session .. ARGV[at + 1]
            fields[from + 3], fields[from + 4] = key, entry
            added, pages = added or {'ZADD', INDEX, nil, nil, nil, nil, nil, nil}, pages or {nil, nil, nil}
            local member, page = 6 * creations, 3 * creations
            added[member + 3], added[member + 4] = '0', 'N' .. key
            added[member + 5], added[member + 6] = '0', place .. result .. name
            added[member + 7], added[member + 8] = '0', 'O' .. session .. key
            pages[page + 1], pages[page + 2], pages[page + 3] = string.format('0000000001%04d%06d', #name, #entry), name, entry
            creations = creations + 1
            -- It has a value, and four arguments say what is read back.
            at = at + 6
        else
            local created = entry and sub(entry, 1, 16)
            if not entry or find(line, created, 53, true) ~= 53 then count = 0 break end
            gone, removed = gone or {'HDEL', STATE, nil}, removed or {'ZREM', INDEX, nil, nil, nil}
            local member = 3 * deletions
            gone[deletions + 3] = key
            removed[member + 3], removed[member + 4] = 'N' .. key, place .. created .. name
            removed[member + 5] = 'O' .. sub(entry, 33, 56) .. key
            deletions = deletions + 1
            at = at + 1
        end
    end
    if count == 0 then break end
    -- Only the full script notifies watchers.
    marks = call('HMGET', STATE, unpack(marks))
    for number = 1, count do
        if marks[number] then count = 0 end
    end
    if count == 0 then break end

    fields[2] = result
    if gone then
        call(unpack(gone))
        call(unpack(removed))
    end
    call('HSET', STATE, unpack(fields, 1, 2 * (1 + count + creations)))
    if added then call(unpack(added)) end
    return 'K' .. now .. result .. sub(head, 1, 48) .. 'D' .. concat(done, 'D') .. (pages and concat(pages) or '')
until true
