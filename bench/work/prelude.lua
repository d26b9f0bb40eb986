-- These lines precede each script of the benchmark, after the one that defines N.
local call, try = redis.call, redis.pcall
local FEW = math.floor(N / 100)
local job = {name = 'mail', id = 12345, data = {to = 'ann@example.org', tags = {'a', 'b'}},
             options = {attempts = 3, delay = 1.5, remove = true}}

-- Returns a list with all results of make(1) to make(n).
local function many(n, make)
  local all = {}
  for j = 1, n do for _, one in ipairs({make(j)}) do all[#all + 1] = one end end
  return all
end
local function numbers(n) local t = {} for j = 1, n do t[j] = j end return t end
local function names(n) local t = {} for j = 1, n do t[j] = 'job:' .. j end return t end
local function variables(n) return 'v' .. table.concat(numbers(n), ', v') end

-- These jump through the numbers from 1 to N, so that the processor's caches help little.
local function any(i) return i * 7919 % N + 1 end
local function name(i) return 'job:' .. i * 7919 % N + 1 end

-- Long texts that differ only in their middle.
local function long(i) local half = ('xxxxxxxxxx'):rep(N / 40) return half .. 1000 + i .. half end
local function slow_pattern() return '*' .. ('?'):rep(1000) .. 'y' end

-- Numbers with the same hash in Lua, and a table with them as its keys.
local function colliding(i) return 2^52 + i * 2^32 + (2^20 - i) end
local function chain(n) local t = {} for j = 1, n do t[colliding(j)] = j end return t end

local function library(n)
  return ('#!lua name=l%d\nredis.register_function{function_name = "f%d", flags = {"no-writes"}, '):format(n, n) ..
         'callback = function() return 1 end}'
end

local function as_words(commands)
  for _, words in ipairs(commands) do for j, word in ipairs(words) do words[j] = tostring(word) end end
  return commands
end

-- The collector is charged for each cycle, so a loop lasts at least as long as its setup.
local function measure(run)
  call('ping', 'begin')
  local begin, rounds, rounds_max = os.clock(), 0, tonumber(ARGV[1])
  repeat
    local last = math.min(rounds_max, math.floor(rounds * 1.25) + 1)
    run(rounds + 1, last)
    rounds = last
  until rounds == rounds_max or os.clock() - begin > math.max(ARGV[2] / 1e9, begin)
  local work = math.floor((os.clock() - begin) * 1e9 + 0.5)
  call('ping', rounds)
  call('ping', work)
  call('setrange', 'a value above the limit undoes the script', 4e8, 'x')
end
