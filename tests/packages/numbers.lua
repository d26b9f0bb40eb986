-- Applies Lua's operators and functions to numbers and bytes that CPU architectures treat differently. Returns a
-- line for each case, with all bits of its results, and stores a hash of the lines in KEYS[1].

local function from_bits(high) return (struct.unpack('>d', high .. ('\0'):rep(8))) end
local values = {
  0, from_bits('\128'), 1, -1, 0.1, -0.5, 5.3, 255.9, 1000003, 2^31 - 0.5, 2^31, -2^31 - 1, 2^32 + 5,
  2^53 + 2, 2^63, -2^63, 1e19, 2^64, -1e19, 1e300, 5e-324, math.huge, -math.huge,
  from_bits('\127\249'), from_bits('\255\250'), from_bits('\127\241'),  -- two quiet NaNs, a signaling one
}

local lines = {}
local function hex(bytes) return (bytes:gsub('.', function(c) return ('%02x'):format(c:byte()) end)) end
local function note(case, ...)
  local results = {case}
  for i = 1, select('#', ...) do
    local result = select(i, ...)
    results[i + 1] = type(result) == 'number' and hex(struct.pack('>d', result)) or ('%q'):format(tostring(result))
  end
  lines[#lines + 1] = table.concat(results, ' ')
end

for i, a in ipairs(values) do
  for name in ('abs acos asin atan ceil cos cosh deg exp floor frexp log log10 modf rad sin sinh sqrt tan tanh'):gmatch('%w+') do
    note(name .. ' ' .. i, math[name](a))
  end
  note('text ' .. i, -a, '' .. a, ('%d %i %u %x %o %c %e %.17g'):format(a, a, a, a, a, a, a, a))
  note('index ' .. i, ('abcdef'):sub(a), ('abcdef'):sub(1, a), ({1, 2})[a], ('abc'):find('b', a))
  note('table ' .. i, pcall(function() return #{[a] = 1}, next({[a] = 1}) end))
  note('select ' .. i, pcall(select, a, 'x', 'y'))
  note('char ' .. i, pcall(string.char, a))
  note('bit ' .. i, bit.tobit(a), bit.lshift(1, a), bit.arshift(a, 3), bit.tohex(a))
  note('pack ' .. i, hex(struct.pack('bhiIlLf', a, a, a, a, a, a, a)), hex(cmsgpack.pack(a)))
  note('json ' .. i, pcall(cjson.encode, a))
  note('json key ' .. i, pcall(function() return #cjson.encode({[a] = 1}) end))
  for j, b in ipairs(values) do
    local case = ' ' .. i .. ' ' .. j
    note('operators' .. case, a + b, a - b, a * b, a / b, a % b, a ^ b, a < b, a <= b, a == b)
    local text, other = ('%.17g'):format(a), ('%.17g'):format(b)
    note('strings' .. case, text + other, text - other, text * other, text / other, text % other)
    note('functions' .. case, math.fmod(a, b), math.atan2(a, b), math.ldexp(a, b), math.max(a, b), math.min(a, b))
    note('constants' .. case, pcall(loadstring(('return %s %% %s, %s * %s'):format(text, other, text, other))))
  end
end
for name in ('atan2 fmod ldexp max pow random'):gmatch('%w+') do note('error ' .. name, pcall(math[name], {}, {})) end
for byte = 0, 255 do
  local c = string.char(byte)
  note('byte ' .. byte, c:upper(), c < 'a', c:find('%p'), tonumber(c .. '1'), tonumber(c, 36), cjson.encode(c),
       select(2, pcall(cjson.decode, c .. '1')), select(2, pcall(cjson.decode, '"\\u00e' .. c .. '"')),
       select(2, loadstring('return ' .. c)), select(2, pcall(string.format, '%' .. c, 1)))
end
note('steps and memory', os.clock(), collectgarbage('count'), {})

redis.call('set', KEYS[1], redis.sha1hex(table.concat(lines)))
return lines
