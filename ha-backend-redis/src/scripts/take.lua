-- Chooses what a worker takes of a work-set, as `Take::plan` of the contract does. `Wanted`
-- describes the values and names there. A transaction with a take is alone in its call, and the
-- choice precedes its own operations. Its last arguments say what is wanted.
--
-- The server does nothing else meanwhile, so the work for each item is kept small: ids are copied
-- between lists in their stored form.
local byte, char, floor = string.byte, string.char, math.floor
-- The collections, as the caller knows them.
local READY, LATER, RECORDS, TALLIES, WORKERS = '0', '1', '2', '3', '4'
-- Where the owner of an entry begins, and its value.
local OWNER, VALUE = 33, 57
-- How many lists are read at once. Mostly the first one has enough items.
local LISTS = 4

-- Decodes the varint at `at`. Returns it, and the position behind it.
local function number(text, at)
    local value, scale = byte(text, at) or 0, 128
    at = at + 1
    if value < 128 then return value, at end
    value = value - 128
    repeat
        local digit = byte(text, at) or 0
        value, scale, at = value + digit % 128 * scale, scale * 128, at + 1
    until digit < 128
    return value, at
end

-- Encodes a varint.
local function encoded(value)
    if value < 128 then return char(value) end
    return char(value % 128 + 128) .. encoded(floor(value / 128))
end

-- Returns the size of a list's payloads, the position of its ids, and their count. A malformed list
-- counts as empty.
local function listed(entry)
    if byte(entry, VALUE) ~= 1 then return 0, VALUE, 0 end
    local bytes, at = number(entry, VALUE + 1)
    local count, start = number(entry, at)
    -- Each takes two bytes at least.
    if 2 * count > #entry - start + 1 then return 0, VALUE, 0 end
    return bytes, start, count
end

-- Adds a list, with its place in the order: its priority and its time, as its name has them.
local function add_list(found, collection, key, name, entry, rank, time)
    local bytes, start, items = listed(entry)
    found[#found + 1] = {
        collection = collection, key = key, name = name, entry = entry, at = #found,
        rank = tonumber(rank) or 999, time = tonumber(time, 16) or 0,
        bytes = bytes, start = start, count = items, offers = items,
    }
    return found[#found]
end

-- Adds the first lists of what is ready, until they have what is wanted.
local function add_ready(found, place, items_max, lists_max, takes_suspect)
    local count, after = 0, '[N' .. place
    while true do
        local keys = call('ZRANGEBYLEX', INDEX, after, '(N' .. place .. '\255', 'LIMIT', 0, LISTS)
        if not keys[1] then return end
        after = '(' .. keys[#keys]
        for at, member in ipairs(keys) do keys[at] = sub(member, 2) end
        for at, entry in ipairs(call('HMGET', STATE, unpack(keys))) do
            local name = sub(keys[at], #place + 1)
            local has_suspects = sub(name, -2) == '-s'
            if takes_suspect or not has_suspects then
                local list = add_list(found, READY, keys[at], name, entry, sub(name, 1, 3), sub(name, 5, 16))
                if has_suspects then list.offers, takes_suspect = math.min(list.count, 1), false end
                count = count + list.offers
                if count >= items_max or #found >= lists_max then return end
            end
        end
    end
end

-- Adds the first delayed lists that are due. Returns false if the worker has to sort them first.
local function add_due(found, place, now, lists_max, is_sorted)
    local behind = '(N' .. place .. string.format('%06x%06x.', floor(now / 0x1000000), now % 0x1000000)
    local keys = call('ZRANGEBYLEX', INDEX, '[N' .. place, behind, 'LIMIT', 0, lists_max + 1)
    if not keys[1] then return true end
    if #keys > lists_max and not is_sorted then return false end
    for at, member in ipairs(keys) do keys[at] = sub(member, 2) end
    for at, entry in ipairs(call('HMGET', STATE, unpack(keys))) do
        local name = sub(keys[at], #place + 1)
        add_list(found, LATER, keys[at], name, entry, sub(name, 14, 16), sub(name, 1, 12))
    end
    return true
end

-- The most urgent first, then the oldest.
local function is_before(a, b)
    if a.rank ~= b.rank then return a.rank < b.rank end
    if a.time ~= b.time then return a.time < b.time end
    return a.at < b.at
end

-- Returns the operations, and the lengths of the places of their collections; `nil` if there are
-- none.
--
-- The keys of the taken items come first, in the order of the record. Each operation follows: its
-- collection, its key, the previous entry (or `false`), and the new value (`false` for a deletion).
local function choose()
    local ready, later, items, record, record_place, entry, entry_place, announcement, tally, tally_place, counts, items_max, operations_max, bytes_max, now,
        later_max, is_sorted, takes_suspect, is_tally_changed = unpack(ARGV, #ARGV - 18)
    items_max, operations_max, bytes_max, now = tonumber(items_max), tonumber(operations_max), tonumber(bytes_max), tonumber(now)
    local found = {}
    add_ready(found, ready, items_max, floor(operations_max / 2), takes_suspect == '1')
    local count = #found
    if not add_due(found, later, now, tonumber(later_max), is_sorted == '1') then found = {} end
    if #found > count then table.sort(found, is_before) end

    local keys, taken, parts, size = {}, 0, {'\1'}, 0
    local told = {keys}
    local function add(collection, key, before, value)
        local at = #told
        told[at + 1], told[at + 2], told[at + 3], told[at + 4] = collection, key, before, value
    end
    for position, one in ipairs(found) do
        size = size + one.bytes
        if taken >= items_max or position > 1 and size > bytes_max then break end
        local stored, at, rest = one.entry, one.start, false
        local wanted = math.min(one.offers, items_max - taken)
        for index = taken + 1, taken + wanted do
            local length = byte(stored, at) or 128
            if length < 128 then at = at + 1 else length, at = number(stored, at) end
            keys[index] = items .. sub(stored, at, at + length - 1)
            at = at + length
        end
        taken = taken + wanted
        if wanted < one.count then
            local left = one.count - wanted
            rest = '\1' .. encoded(floor(one.bytes * left / one.count)) .. encoded(left) .. sub(stored, at)
        end
        if wanted > 0 then
            parts[#parts + 1] = encoded(#one.name) .. one.name .. encoded(wanted) .. sub(stored, one.start, at - 1)
        end
        add(one.collection, one.key, stored, rest)
    end
    if taken > 0 then add(RECORDS, record, false, concat(parts)) end
    if taken > 0 or is_tally_changed == '1' then
        local numbers = {}
        for number_before in string.gmatch(counts, '%S+') do numbers[#numbers + 1] = tonumber(number_before) end
        numbers[1], numbers[2] = numbers[1] - taken, numbers[2] + taken
        -- The sign is the lowest bit.
        for at, signed in ipairs(numbers) do numbers[at] = encoded(signed < 0 and -2 * signed - 1 or 2 * signed) end
        add(TALLIES, tally, call('HGET', STATE, tally), '\1' .. concat(numbers))
    end
    if taken > 0 and announcement ~= '' then add(WORKERS, entry, call('HGET', STATE, entry), announcement) end
    if not told[2] then return end
    local places = {
        [READY] = #ready, [LATER] = #later, [RECORDS] = tonumber(record_place), [TALLIES] = tonumber(tally_place), [WORKERS] = tonumber(entry_place),
    }
    return told, places
end

-- Writes what was chosen.
local function take_chosen(told, places, changes)
    local fields, added, gone, removed = {}, {}, {}, {}
    for at = 2, #told, 4 do
        local collection, key, before, value = told[at], told[at + 1], told[at + 2], told[at + 3]
        local stored
        if value then
            stored = before and sub(before, 1, 16) .. revision .. sub(before, OWNER, VALUE - 1) .. value
                or revision .. revision .. NO_OWNER .. value
            fields[#fields + 1] = key
            fields[#fields + 1] = stored
        end
        local last = #changes
        changes[last + 1], changes[last + 2], changes[last + 3] = sub(key, 1, places[collection]), key, stored or sub(before, 1, 16)
        if not value or not before then
            local created, members = before and sub(before, 1, 16) or revision, value and added or removed
            for _, member in ipairs({'N' .. key, 'A' .. sub(key, 1, places[collection]) .. created .. sub(key, places[collection] + 1)}) do
                if value then members[#members + 1] = '0' end
                members[#members + 1] = member
            end
            if not value then gone[#gone + 1] = key end
        end
    end
    if fields[1] then call('HSET', STATE, unpack(fields)) end
    if added[1] then call('ZADD', INDEX, unpack(added)) end
    if gone[1] then
        call('HDEL', STATE, unpack(gone))
        call('ZREM', INDEX, unpack(removed))
    end
end

-- What the caller gets: the choice, with the items as the commit has left them in place of their keys.
local function reported(told)
    if not told then return {} end
    if told[1][1] then told[1] = call('HMGET', STATE, unpack(told[1])) end
    return told
end
