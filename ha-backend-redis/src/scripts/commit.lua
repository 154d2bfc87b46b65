-- A commit, and the steps that resolve or undo it. Each section is a part of a script; see
-- `mod.rs`.

--- commit
-- Commits one or more transactions of a session: for each its guards, its operations, and its
-- read-backs. Each is decided by itself, sees the earlier ones, and has its own revision. All
-- writes happen together at the end.
--
-- A transaction is a line and further arguments. The line has: slot (4 digits); operation (16
-- digits); the counts of guards, operations, reads and further arguments (2 bytes each); whether it
-- grants (1 byte); its generation (16 digits); its shape (1 byte, see `plain.lua`). Guards and
-- operations follow, 38 bytes each: condition, operation, the index of the key's argument (2
-- bytes), the length of its place (2 bytes), created and modified (16 digits each).
local row = state[3]
if not row then return answer('L') end
if take() ~= sub(row, 1, 16) then return answer('F', sub(row, 1, 16)) end

local ABSENT, HELD, UNCHANGED = 0, 2, 3
local KEEP, OWN, UPDATE, DELETE = 1, 2, 3, 4
-- Added to the operations of a place with many changes. With the first of them, watchers learn only
-- that much has changed there.
local CROWDED, SILENT = 16, 32
-- Looked up for each of many steps.
local byte = string.byte
local session = sub(ARGV[3], 2)
local slots, used = 'o' .. session, sub(row, 33, 36)
local generation = sub(head, 1, 16)

-- The indices of the failed guards, including those that operations imply; `nil` if all hold.
local function refused(line, count)
    local failed
    for number = 0, count - 1 do
        local at = 47 + 38 * number
        local condition, _, high, low = byte(line, at, at + 3)
        local entry, is_satisfied = state[high * 256 + low]
        if condition == UNCHANGED then
            -- A search is faster than cutting out a substring.
            is_satisfied = entry and find(line, sub(entry, 1, 32), at + 6, true) == at + 6
        elseif condition == HELD then
            is_satisfied = entry and find(line, sub(entry, 1, 16), at + 6, true) == at + 6
        elseif condition == ABSENT then
            is_satisfied = not entry
        else
            is_satisfied = entry
        end
        if not is_satisfied then
            failed = (failed or 'C') .. digits(number)
        end
    end
    return failed and failed .. '.'
end

-- The final writes: fields of the state, members of the index, and the changes for watchers.
local fields, added, changes = {'revision', revision}, {'ZADD', INDEX}, {}
local gone, removed, reading
local is_changed, told
-- The crowded places with many watches. Their changes are sent one by one after all. Otherwise each
-- step of an assignor would make a thousand members read their unchanged records.
local popular
-- The parts of the answer. The first is reserved for its head.
local results = {''}

for number = 1, tonumber(take()) do
    local line = take()
    local a, b, c, d, e, f, g, h, is_granting = byte(line, 21, 29)
    local guards, operations, reads, further = a * 256 + b, c * 256 + d, e * 256 + f, g * 256 + h
    local values = taken
    taken = taken + further
    local asked, result = sub(line, 30, 45)
    if asked ~= NEVER and asked < generation then
        -- Its guards prove nothing: a rollback may have restored what they compare.
        result = 'O'
    elseif is_holding and is_granting == 1 then
        result = 'H'
    else
        result = refused(line, guards + operations)
    end
    if not result then
        local places
        if choose then told, places = choose() end
        if operations > 0 or told then
            result = advance()
            is_changed = true
            local slot, count = sub(line, 1, 4), #fields
            if slot > used then used = slot end
            fields[count + 1], fields[count + 2] = slots .. slot, sub(line, 5, 20) .. result
        else
            result = revision
        end
        for at = 47 + 38 * guards, 46 + 38 * (guards + operations), 38 do
            local operation, high, low, long, short = byte(line, at + 1, at + 5)
            local index, place = high * 256 + low, long * 256 + short
            local key, entry = ARGV[index], state[index]
            local is_told, is_silent = operation < CROWDED, operation >= SILENT
            if not is_told and not is_silent and starting('W' .. sub(key, 1, place), '32')[32] then
                popular = popular or {}
                popular[sub(key, 1, place)] = true
            end
            if popular and popular[sub(key, 1, place)] then is_told, is_silent = true, false end
            operation = operation % CROWDED
            if operation == DELETE then
                gone, removed = gone or {'HDEL', STATE}, removed or {'ZREM', INDEX}
                local created, count = sub(entry, 1, 16), #removed
                gone[#gone + 1] = key
                removed[count + 1] = 'N' .. key
                removed[count + 2] = 'A' .. sub(key, 1, place) .. created .. sub(key, place + 1)
                removed[count + 3] = 'O' .. sub(entry, 33, 56) .. key
                state[index], entry = false, created
            else
                values = values + 1
                if operation == UPDATE then
                    entry = sub(entry, 1, 16) .. result .. sub(entry, 33, 56) .. ARGV[values]
                else
                    local count = #added
                    entry = result .. result .. (operation == OWN and session or NO_OWNER) .. ARGV[values]
                    added[count + 1], added[count + 2] = '0', 'N' .. key
                    added[count + 3] = '0'
                    added[count + 4] = 'A' .. sub(key, 1, place) .. result .. sub(key, place + 1)
                    if operation == OWN then
                        added[count + 5], added[count + 6] = '0', 'O' .. session .. key
                    end
                end
                local count = #fields
                fields[count + 1], fields[count + 2] = key, entry
                state[index] = entry
                if is_told then fresh[key] = entry end
            end
            if not is_silent then
                local last = #changes
                changes[last + 1], changes[last + 2], changes[last + 3] = sub(key, 1, place), key, is_told and entry
            end
        end
        if reads > 0 then
            reading = reading or {}
            reading[#reading + 1] = {values, reads, result}
        end
        result = 'D' .. result
        if told then take_chosen(told, places, changes) end
    end
    results[number + 1] = result
end

if is_changed then
    local mail = address(changes)
    fields[2] = revision
    if used > sub(row, 33, 36) then
        fields[#fields + 1] = ARGV[3]
        fields[#fields + 1] = sub(row, 1, 32) .. used .. sub(row, 37)
    end
    if gone then
        call(unpack(gone))
        call(unpack(removed))
    elseif not added[3] and not told then
        -- The commit adds nothing, so a full server must accept it. Redis does so after a deletion,
        -- also of a missing field.
        call('HDEL', STATE, '-')
    end
    call('HSET', STATE, unpack(fields))
    if added[3] then call(unpack(added)) end
    deliver(mail)
end
if reading then
    for _, from in ipairs(reading) do
        taken = from[1]
        for _ = 1, from[2] do
            read(results, take(), take(), take(), take(), from[3])
        end
    end
end
results[1] = answer('K')
local text = concat(results)
return choose and {text, reported(told)} or text

--- fence
-- Raises the epoch of a session, so that its unapplied commits of earlier epochs are rejected.
local row, epoch = state[3], take()
if not row then return answer('L') end
if sub(row, 1, 16) > epoch then return answer('F', sub(row, 1, 16)) end
call('HDEL', STATE, ARGV[3])
call('HSET', STATE, ARGV[3], epoch .. sub(row, 17))
return answer('K')

--- find
-- Reads the mark in a slot of a session.
if not state[3] then return answer('L') end
return answer('K', call('HGET', STATE, 'o' .. sub(ARGV[3], 2) .. take()))

--- touch
-- Writes the row of a session again. A replica that acknowledges this has all earlier writes.
if not state[3] then return answer('L') end
call('HDEL', STATE, ARGV[3])
call('HSET', STATE, ARGV[3], state[3])
return answer('K')

--- undo
-- Deletes incarnations that a dropped commit of the session created.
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
