-- The scripts that only read. Each section is a part of a script; see `mod.rs`.

--- page
-- Gain of the two caches below, with the shortcut in `advance`: without them a page of 500 entries
-- takes 1.2 times as long, and 64 mutexes without `plain.lua` 1.1 times (test profile).

-- The entries that this script has written, by key. Often one is all that its collection has.
local fresh = {}

-- Caches the formatted lengths of names and entries, since many are equal.
local lengths = {}
local function show(pages, name, entry)
    local both, count = #name * 1000000 + #entry, #pages
    local text = lengths[both] or string.format('%010.0f', both)
    lengths[both] = text
    pages[count + 1], pages[count + 2], pages[count + 3] = text, name, entry
end

-- Adds a page to `pages`: whether there are more entries, their count, and each behind its name.
-- The order `newest` stops at revision `latest`. `wanted` is one more than the page holds. It is a
-- text, since Redis takes as long to convert a number as for the rest of a command.
local function read(pages, order, place, bound, wanted, latest)
    if order == 'key' then
        local entry = call('HGET', STATE, place .. bound)
        pages[#pages + 1] = entry and '0000000001' or '0000000000'
        if entry then show(pages, bound, entry) end
        return
    end
    local members
    local skipped = #place + 1
    if order == 'name' then
        local first = bound == '' and '[N' .. place or '(N' .. place .. bound
        members = call('ZRANGEBYLEX', INDEX, first, '(N' .. place .. '\255', 'LIMIT', '0', wanted)
    else
        skipped = skipped + 16
        if order == 'oldest' then
            members = call('ZRANGEBYLEX', INDEX, '[A' .. place, '(A' .. place .. '\255', 'LIMIT', '0', wanted)
        else
            if bound == '' then bound = latest or '' end
            members = call('ZREVRANGEBYLEX', INDEX, '(A' .. place .. bound .. '\255', '[A' .. place, 'LIMIT', '0', wanted)
        end
    end
    local has_more = #members == tonumber(wanted)
    if has_more then members[#members] = nil end
    if members[1] and not members[2] then
        local name = sub(members[1], skipped + 1)
        local entry = fresh[place .. name]
        if entry then
            pages[#pages + 1] = has_more and '1000000001' or '0000000001'
            return show(pages, name, entry)
        end
    end
    pages[#pages + 1] = string.format('%d%09d', has_more and 1 or 0, #members)
    -- Lua cannot pass any number of arguments.
    for start = 1, #members, 1000 do
        local names, keys = {}, {}
        for at = start, math.min(start + 999, #members) do
            names[#names + 1] = sub(members[at], skipped + 1)
            keys[#keys + 1] = place .. names[#names]
        end
        local entries = call('HMGET', STATE, unpack(keys))
        for at, name in ipairs(names) do
            show(pages, name, entries[at])
        end
    end
end

--- read
-- Reads a page.
if not state[3] and ARGV[3] ~= 's' then return answer('L') end
local page = {''}
read(page, take(), take(), take(), take())
page[1] = answer('K')
return concat(page)

--- names
-- Finds the segments that follow a prefix in the names of collections. The index sorts collections
-- by their number of segments, so each name costs one search, however much lies below it. A name
-- that occurs at several lengths is reported with the shortest.
if not state[3] and ARGV[3] ~= 's' then return answer('L') end
local beginning, shortest, after, wanted = take(), tonumber(take()), take(), tonumber(take())

-- The first segment between `from` and `to` that follows the prefix, in collections of `count`
-- segments. It includes its byte of length.
local function search(count, from, to)
    local start = 'N' .. string.char(count) .. beginning
    local member = call('ZRANGEBYLEX', INDEX, '[' .. start .. from, '(' .. start .. to .. '\255', 'LIMIT', '0', '1')[1]
    local at = #start + 1
    return member and sub(member, at, at + string.byte(member, at))
end

-- The cursor is a number of segments and a position.
local names, next, from = {}, '', sub(after, 2)
for count = math.max(shortest, string.byte(after) or 0), 4 do
    local segment = search(count, from, '')
    while segment and wanted > 0 do
        local is_new = true
        for shorter = shortest, count - 1 do is_new = is_new and not search(shorter, segment, segment) end
        if is_new then names[#names + 1] = segment end
        -- No name and no length begins with this byte.
        wanted, from = wanted - 1, segment .. '\255'
        segment = search(count, from, '')
    end
    if segment then
        next = string.char(count) .. from
        break
    end
    from = ''
end
return answer('K', string.char(#next) .. next .. concat(names))

--- sessions
-- Lists the sessions: for each its id and the name of its node, both behind a byte of length.
if not state[3] and ARGV[3] ~= 's' then return answer('L') end
local found = {}
for _, session in ipairs(call('ZRANGE', DEADLINES, 0, -1)) do
    local row = session ~= KEPT and call('HGET', STATE, 's' .. session)
    if row then
        local node = sub(row, 37)
        found[#found + 1] = string.char(#session) .. session .. string.char(#node) .. node
    end
end
return answer('K', concat(found))

--- ttls
-- Finds the shortest and the longest ttl of the live sessions.
local shortest, longest = ALWAYS, NEVER
for _, session in ipairs(call('ZRANGEBYSCORE', DEADLINES, '(' .. now, '+inf')) do
    local row = session ~= KEPT and call('HGET', STATE, 's' .. session)
    local ttl = row and sub(row, 17, 32)
    if ttl and ttl < shortest then shortest = ttl end
    if ttl and ttl > longest then longest = ttl end
end
return answer('K', (longest == NEVER and NEVER or shortest) .. longest)
