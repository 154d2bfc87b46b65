-- Mailboxes: how a change reaches the processes that watch it, and no others. `keys.rs` has the
-- layout, and `record.rs` reads what is written here.
--
-- A mailbox is listed in the index for as long as it has received every change of its watches. Its
-- stream is no declared key, and may be out of reach while the slot of a cluster moves. So a script
-- that has other work to do touches it only by `redis.pcall`.
--
-- The name of a mailbox has 32 characters, the number of a watch 16.

-- A mailbox is deleted when its owner has not asked for it for so many microseconds.
local MAILBOX_TTL = 60000000

local function digits(number) return string.format('%016.0f', number) end

local function stream_of(mailbox) return sub(STATE, 1, -6) .. 'to:' .. mailbox end

-- How many bytes of a key are its place.
local function place_of(key)
    local at = 2
    for _ = 1, string.byte(key, 1) do at = at + 1 + string.byte(key, at) end
    return at - 1
end

-- The members of the index that begin with `start`. No member has the byte 255 twice.
local function starting(start, limit)
    return call('ZRANGEBYLEX', INDEX, '[' .. start, '(' .. start .. '\255\255', 'LIMIT', '0', limit or '-1')
end

-- Takes one watch off the index. Without a watch it takes off the mailbox and all its watches.
local function unlist(mailbox, watch)
    for _, member in ipairs(starting('V' .. mailbox .. (watch or ''))) do
        local target = sub(member, 50)
        call('ZREM', INDEX, member, 'W' .. target .. '\255' .. sub(member, 2, 49))
        local place = target ~= '' and sub(target, 1, place_of(target))
        if place and not starting('W' .. place, '1')[1] then call('HDEL', STATE, 'w' .. place) end
    end
end

-- Adds a record of the present revision to a mailbox. One that misses a record gets no later
-- change.
local function send(mailbox, text)
    local id = redis.pcall('XADD', stream_of(mailbox), 'NOMKSTREAM', 'MAXLEN', '~', '1024', '*', 'x', revision .. text)
    if type(id) ~= 'string' then unlist(mailbox) end
end

-- Finds the mailboxes that `changes` concern, and writes nothing. Returns the parts of a record
-- for each of them, or `nil` if no changed collection is watched.
--
-- A change is three items of the list: the place, the key, and the entry as it is stored. For a
-- deletion the third is the revision of the creation. It is `false` for many changes in the place.
local function address(changes)
    local fields, seen, watched = {}, {}
    for at = 1, #changes, 3 do
        local place = changes[at]
        if not seen[place] then seen[place], fields[#fields + 1] = true, 'w' .. place end
    end
    -- Lua cannot pass any number of arguments.
    for start = 1, #fields, 1000 do
        for at, mark in ipairs(call('HMGET', STATE, unpack(fields, start, math.min(start + 999, #fields)))) do
            if mark then
                watched = watched or {}
                watched[sub(fields[start + at - 1], 2)] = {keys = {}, texts = {}}
            end
        end
    end
    if not watched then return end

    -- Watchers read a longer entry themselves. They read a collection if its changes are longer
    -- than the second limit, and all copies together longer than the third.
    local ENTRY_BYTES, TEXT_BYTES, COPIES_BYTES = 4096, 8192, 65536
    -- So many watchers of a collection are told that they are many, and may read less often.
    local MANY = 32
    local function sized(text) return string.char(math.floor(#text / 256), #text % 256) .. text end
    for at = 1, #changes, 3 do
        local found, key, stored = watched[changes[at]], changes[at + 1], changes[at + 2]
        if found and not stored then
            found.is_crowded = true
        elseif found then
            found.keys[#found.keys + 1] = key
            found.texts[#found.keys] = #stored == 16 and 'D' .. sized(key) .. stored
                or #stored > ENTRY_BYTES and 'R' .. sized(key)
                or 'P' .. sized(key) .. sized(stored)
        end
    end

    local mail = {}
    -- Adds a text once for each mailbox that has one of these watches. Returns those mailboxes.
    local function add(watches, text, except)
        local served = {}
        for _, member in ipairs(watches) do
            local mailbox = sub(member, -48, -17)
            if not served[mailbox] and not (except and except[mailbox]) then
                local parts = mail[mailbox] or {}
                parts[#parts + 1], mail[mailbox], served[mailbox] = text, parts, true
            end
        end
        return served
    end
    for place, found in pairs(watched) do
        if found.is_crowded then
            add(starting('W' .. place), 'M' .. sized(place))
        else
            local watches, served = starting('W' .. place .. '\255')
            if watches[1] then
                local text = concat(found.texts)
                if #text > TEXT_BYTES and #text * #watches > COPIES_BYTES then text = 'M' .. sized(place) end
                served = add(watches, #watches >= MANY and 'B' .. text or text)
            end
            for at, key in ipairs(found.keys) do add(starting('W' .. key .. '\255'), found.texts[at], served) end
        end
    end
    return mail
end

-- Sends what `address` has returned.
local function deliver(mail)
    if not mail then return end
    for mailbox, parts in pairs(mail) do send(mailbox, concat(parts)) end
end
