-- How the store stands, and the caller's mailbox. What comes before has ended the sessions that were due.
if not state[3] and ARGV[3] ~= 's' then return answer('L') end
return answer('K', upkeep())
