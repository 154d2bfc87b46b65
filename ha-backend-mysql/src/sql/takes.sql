-- Chooses the items that a worker claims, as `Take::plan` in `ha-core` does. `Wanted` there describes the
-- names and values of the lists.

create procedure hatk_append_number_v2(inout bytes longblob, number bigint unsigned) sql security invoker
begin
    while number > 127 do set bytes = concat(bytes, char(number & 127 | 128)), number = number >> 7; end while;
    set bytes = concat(bytes, char(number));
end;

-- Reads a list and its first `most` ids, which are the bytes from `ids_from` up to `ids_to`. `ranges` has
-- `,[*,start,length]` for each, as if those bytes began at `moved_to`. A malformed list counts as empty, so
-- that the take deletes it.
create procedure hatk_read_list_v2(list mediumblob, most int, moved_to int, out bytes bigint unsigned,
    out items bigint unsigned, out ids_from int, out ids_to int, out ranges longtext charset latin1)
sql security invoker
begin
    declare byte, size int default 128;
    declare shift int default 0;
    set bytes = 0, items = 0, ids_from = 2, ranges = '';
    while byte > 127 do
        set byte = ascii(substring(list, ids_from, 1)), bytes = bytes | (byte & 127) << shift,
            shift = shift + 7, ids_from = ids_from + 1;
    end while;
    set byte = 128, shift = 0;
    while byte > 127 do
        set byte = ascii(substring(list, ids_from, 1)), items = items | (byte & 127) << shift,
            shift = shift + 7, ids_from = ids_from + 1;
    end while;
    set ids_to = ids_from, most = least(most, items), moved_to = moved_to - ids_from;
    while most > 0 do
        -- An id has at most 200 bytes, so its length has one byte or two.
        set size = ascii(substring(list, ids_to, 1)), ids_to = ids_to + 1 + size div 128 + size,
            ranges = concat(ranges, ',[*,', moved_to + ids_to - size, ',', size, ']'), most = most - 1;
    end while;
    if ascii(list) <> 1 or ids_to > length(list) + 1 then set bytes = 0, items = 0; end if;
end;

-- Adds a step to a commit. `added` will follow the `known` bytes of its data. `rest` has the last numbers of
-- the step, from its kind on.
create procedure hatk_add_step_v2(inout steps longtext charset latin1, inout added longblob, known int,
    place varbinary(1005), name varbinary(200), value mediumblob, rest varchar(100) charset latin1)
sql security invoker
set known = known + length(added) + 1, added = concat(added, place, name, value),
    steps = concat(steps, ',[', concat_ws(',', known, length(place), known + length(place), length(name),
        length(value), rest), ']');

-- Adds the steps of a take to a commit, and the items that it claims to what that commit reads. The caller
-- has locked the head row. `$1` is the first field of `take`, as `take.rs` writes it.
create procedure hatk_take_v2(take blob, known int, inout steps longtext charset latin1, inout added longblob,
    inout wanted longtext charset latin1, out taken int) sql security invoker
begin
    declare part int default $1;
    declare ready varbinary(1005) default $2;
    declare later varbinary(1005) default $3;
    declare items_range varchar(30) charset latin1 default $4;
    declare items_max int default $5;
    declare lists_left int default $6;
    declare bytes_left decimal(30) default $7;
    declare takes_suspect boolean default $8;
    declare first_not_due varbinary(13) default $9;
    declare due_limit int default $10;
    -- The names of the lists that are due, the most urgent first. Each ends with FF.
    declare due longblob;
    declare list_place varbinary(1005);
    declare list_name, due_name varbinary(200);
    declare after varbinary(200) default '';
    declare list mediumblob;
    declare record, rest longblob default x'01';
    declare list_created, list_modified, tallied bigint;
    declare bytes, items bigint unsigned;
    declare due_count, ids_from, ids_to, most int;
    declare ranges longtext charset latin1;
    declare is_first boolean default true;
    declare continue handler for not found set list_name = null;
    set taken = 0;
    select name into list_name from hatk_entry force index (primary)
    where place = later and name < first_not_due limit 1;
    if list_name is not null then
        set session group_concat_max_len = 16777216;
        select count(*), group_concat(name, x'ff' order by substring(name, 14, 3), name separator '')
        into due_count, due from (
            select name from hatk_entry force index (primary) where place = later and name < first_not_due
            order by name limit due_limit
        ) d;
        -- The worker has to sort them first, unless it says that it has.
        if due_count = due_limit and $11 = 0 then set items_max = 0; end if;
    end if;
    choice: while taken < items_max and lists_left > 0 do
        select place, name, created, modified, value into list_place, list_name, list_created, list_modified, list
        from hatk_entry force index (primary)
        where place = ready and name > after and (takes_suspect or right(name, 2) <> '-s') order by name limit 1;
        -- The most urgent list is next, then the oldest. A name in `later` has its time first.
        if due <> '' and (list_name is null or concat(substring(due, 14, 4), left(due, 12)) < left(list_name, 16)) then
            set due_name = substring_index(due, x'ff', 1), due = substring(due, length(due_name) + 2);
            select place, name, created, modified, value into list_place, list_name, list_created, list_modified, list
            from hatk_entry where place = later and name = due_name;
        elseif list_name is null then
            leave choice;
        else
            set after = list_name;
        end if;
        set most = items_max - taken;
        if right(list_name, 2) = '-s' then set most = 1, takes_suspect = false; end if;
        call hatk_read_list_v2(list, most, known + length(added) + 1, bytes, items, ids_from, ids_to, ranges);
        set bytes_left = bytes_left - bytes, most = least(most, items), lists_left = lists_left - 1;
        if bytes_left < 0 and not is_first then leave choice; end if;
        if most > 0 then
            set rest = substring(list, ids_from, ids_to - ids_from), added = concat(added, rest),
                wanted = concat(wanted, replace(ranges, '*', items_range)), taken = taken + most,
                record = concat(record, char(length(list_name)), if(length(list_name) > 127, x'01', ''), list_name);
            call hatk_append_number_v2(record, most);
            set record = concat(record, rest);
        end if;
        set rest = '', is_first = false;
        if items > most then
            set rest = x'01';
            call hatk_append_number_v2(rest, cast(bytes as decimal(40)) * (items - most) div items);
            call hatk_append_number_v2(rest, items - most);
            set rest = concat(rest, substring(list, ids_to));
        end if;
        call hatk_add_step_v2(steps, added, known, list_place, list_name, rest,
            concat_ws(',', if(items > most, 6, 7), part, list_created, list_modified));
    end while;
    -- The record, the worker's entry, and its tally.
    if taken > 0 then
        call hatk_add_step_v2(steps, added, known, $12, $13, record, $14);
        if $18 <> '' then call hatk_add_step_v2(steps, added, known, $15, $16, unhex($18), $17); end if;
    end if;
    if taken > 0 or $22 = 1 then
        -- The counts of ready and of claimed items have their sign in the lowest bit.
        set rest = x'01', tallied = cast($23 as signed) - taken;
        call hatk_append_number_v2(rest, abs(tallied) * 2 - (tallied < 0));
        set tallied = cast($24 as signed) + taken;
        call hatk_append_number_v2(rest, abs(tallied) * 2 - (tallied < 0));
        call hatk_add_step_v2(steps, added, known, $19, $20, concat(rest, unhex($25)), $21);
    end if;
end;
