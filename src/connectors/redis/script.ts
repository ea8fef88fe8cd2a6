/**
 * Writes a batch and the position. Redis does not roll a script back, so all that can fail is tested before the first row: the position,
 * the types of the keys and the rights. Redis tests its memory only at the first write of a script.
 *
 *   KEYS    the position, then each key of the batch once
 *   ARGV    expected version, new version, state, type, length_max, ttl; then for each row: index in KEYS, count, that many arguments
 *   result  {'written'}, {'moved'} or {'mistyped', index in KEYS...}; {'checked'} if there are no rows
 */
export const WRITE_SCRIPT = `
local kind, length, ttl = ARGV[4], ARGV[5], ARGV[6]
local command = ({ stream = 'XADD', list = 'RPUSH', hash = 'HSET', string = 'SET' })[kind]
local stored = redis.call('HMGET', KEYS[1], 'version')[1] or '0'
if #ARGV > 6 and stored ~= ARGV[1] then return { 'moved' } end

local mistyped = { 'mistyped' }
for index = 2, #KEYS do
  local found = redis.call('TYPE', KEYS[index]).ok
  if found ~= 'none' and found ~= kind then mistyped[#mistyped + 1] = index end
end
if #mistyped > 1 then return mistyped end

local function limit(run, key)
  if length ~= '0' and kind == 'stream' then run('XTRIM', key, 'MAXLEN', length) end
  if length ~= '0' and kind == 'list' then run('LTRIM', key, '-' .. length, '-1') end
  if ttl ~= '0' then run('PEXPIRE', key, ttl) end
end

local denied
local function test(name, ...)
  if redis.acl_check_cmd and not redis.acl_check_cmd(name, ...) then denied = name end
end
test('HSET', KEYS[1], 'version', stored)
test(command, KEYS[#KEYS], '*', 'field', 'value')
limit(test, KEYS[#KEYS])
if denied then return redis.error_reply('NOPERM the user may not run ' .. denied) end
if #ARGV == 6 then return { 'checked' } end

-- Servers before version 7 cannot test rights. This write changes nothing, and fails if the one after the rows would.
redis.call('HSET', KEYS[1], 'version', stored)
local at = 7
while at <= #ARGV do
  local last = at + 1 + tonumber(ARGV[at + 1])
  redis.call(command, KEYS[tonumber(ARGV[at])], unpack(ARGV, at + 2, last))
  at = last + 1
end
redis.call('HSET', KEYS[1], 'version', ARGV[2], 'state', ARGV[3])
for index = 2, #KEYS do limit(redis.call, KEYS[index]) end
return { 'written' }
`;
