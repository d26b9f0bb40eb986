// Large keys of all types keep changing in database 0 while their slot moves. At the end, the same
// changes are made in database 1, whose keys never move. Both databases must then be equal.

#include "client/replies.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

constexpr const char* kBusyTag = "{busy}";
constexpr std::uint64_t kBusyStepsAtOnce = 20;
constexpr std::uint64_t kBusyFillSteps = 60;

// Applies a fixed sequence of numbered edits. It skips those already applied, so it is idempotent.
// ARGV[2]: the last edit to apply.
// ARGV[3]: the edits up to this number only add elements.
constexpr const char* kBusyEditScript = R"lua(
local tag, call = KEYS[1], redis.call
local list, hash, set, zset, stream, text = tag..'l', tag..'h', tag..'s', tag..'z', tag..'x', tag..'t'
local json, filter, state = tag..'j', tag..'f'
local function below(n) state = state * 16807 % 2147483647 return state % n end
local function member() local n = below(300) return n .. ('.'):rep(n % 50 == 0 and 500 or 40) end
local function add(step)
  call('rpush', list, member(), member())
  call('hset', hash, member(), step, member(), member())
  call('sadd', set, member(), member())
  call('zadd', zset, below(99), member(), below(99), member())
  call('xadd', stream, 'maxlen', 90, step, 'f' .. below(3), member())
  call('xreadgroup', 'group', 'g', 'c' .. below(4), 'count', 2, 'streams', stream, '>')
  call('append', text, member())
end
local function change(step)
  call('lpop', list, 3)
  call('lpush', list, member())
  call('lset', list, below(100), member())
  call('hdel', hash, member(), member())
  call('hpexpireat', hash, string.format('9%012d', step), 'fields', 1, member())
  call('srem', set, member(), member())
  call('zpopmin', zset)
  call('zrem', zset, member())
  call('xack', stream, 'g', step - below(20), step - 50)
  call('xclaim', stream, 'g', 'c' .. below(4), 0, step - below(20))
  if below(9) == 0 then call('xdel', stream, step - below(50)) end
  if below(40) == 0 then call('xgroup', 'delconsumer', stream, 'g', 'c' .. below(4)) end
  call('setrange', text, below(20000), member())
end
local function add_to_modules(step)
  call('json.arrappend', json, '$.list', cjson.encode({member(), step}), cjson.encode(member()))
  call('json.set', json, '$.names.n' .. below(300), cjson.encode({member(), member()}))
  call('bf.madd', filter, step, -step)
end
local function change_document(step)
  call('json.arrpop', json, '$.list', 0)
  call('json.arrpop', json, '$.list', below(100))
  call('json.set', json, '$.list[' .. below(100) .. ']', cjson.encode(member()))
  call('json.del', json, '$.names.n' .. below(300))
  if  below(20) == 0 then
    call('json.del', json, '$.names[?(@[0] =~ "^' .. below(300) .. '[.]+$")]')
  end
  call('json.numincrby', json, '$.sum', step)
end
for step = (call('get', tag) or 0) + 1, tonumber(ARGV[2]) do
  state = ARGV[1] + step * 7919
  if step == 1 then
    call('xgroup', 'create', stream, 'g', 0, 'mkstream')
    call('json.set', json, '$', '{"list":[],"sum":0,"names":{}}')
    call('bf.reserve', filter, '0.000001', 10, 'expansion', 13)
  end
  add(step)
  if step > tonumber(ARGV[3]) then change(step) change_document(step) end
  add_to_modules(step)
  call('set', tag, step)
end
return 1
)lua";

// Returns a digest of one key. For a stream, it omits the delivery times of pending entries.
constexpr const char* kBusyReadScript = R"lua(
local key, call = KEYS[1], redis.call
local reads = {
  list = function() return call('lrange', key, 0, -1) end,
  set = function() return call('smembers', key) end,
  zset = function() return call('zrange', key, 0, -1, 'withscores') end,
  string = function() return redis.sha1hex(call('get', key)) end,
  ['ReJSON-RL'] = function() return call('json.get', key) end,
  ['MBbloom--'] = function() return redis.sha1hex(call('dump', key)) end,
  hash = function()
    local names = call('hkeys', key)
    return {call('hgetall', key), call('hpexpiretime', key, 'fields', #names, unpack(names))}
  end,
  stream = function()
    local pending = call('xpending', key, 'g', '-', '+', 10000)
    for _, entry in ipairs(pending) do entry[3] = 0 end
    return {call('xrange', key, '-', '+'), call('xinfo', 'groups', key), pending}
  end}
return redis.sha1hex(cjson.encode(reads[call('type', key).ok]()))
)lua";

class BusyKeys {
 public:
  explicit BusyKeys(World& world)
      : world_(world), rng_(world.rng().fork()), seed_(rng_.below(1'000'000)) {}

  void run() {
    must({"FT._CREATEIFNX", "busy", "ON", "JSON", "SCHEMA", "$.sum", "AS", "sum", "NUMERIC"}, 0);
    catch_up(0);
    world_.run_together({[this] { write(); }, [this] { move(); }});
    catch_up(1);
    for (const char type : std::string_view("lhszxtjf")) {
      const std::string key = kBusyTag + std::string(1, type);
      const client::Words read{"EVAL", kBusyReadScript, "1", key};
      const resp::Value moved = must(read, 0);
      if (moved != must(read, 1))
        throw World::Violation("the key " + key + " differs from its twin, which has not moved");
    }
    check_index();
  }

 private:
  // Checks that a search finds the moved document. The document reaches the target shard in chunks,
  // so the index there may first have seen it incomplete.
  void check_index() {
    const std::string sum =
        client::text_in(must({"JSON.GET", kBusyTag + std::string("j"), ".sum"}, 1));
    const resp::Value found =
        must({"FT.SEARCH", "busy", "@sum:[" + sum + " " + sum + "]", "NOCONTENT"}, 0);
    if (client::items_in(found).size() != 2)
      throw World::Violation("a search does not find the moved document exactly once");
  }

  resp::Value must(const client::Words& words, std::uint32_t database) {
    resp::Value reply = world_.insist(words, database);
    if (const auto* error = std::get_if<resp::Value::Error>(&reply.value))
      throw World::Violation("a command for the busy keys has failed: " + error->text);
    return reply;
  }

  void edit_up_to(std::uint64_t step, std::uint32_t database) {
    must({"EVAL", kBusyEditScript, "1", kBusyTag, std::to_string(seed_), std::to_string(step),
          std::to_string(kBusyFillSteps)},
         database);
  }

  void catch_up(std::uint32_t database) {
    for (std::uint64_t step = 0; step < steps_; step += kBusyStepsAtOnce)
      edit_up_to(std::min(step + kBusyStepsAtOnce, steps_), database);
  }

  void write() {
    while (is_moving_) {
      edit_up_to(++steps_, 0);
      world_.run_for(rng_.between(Duration(), std::chrono::milliseconds(40)));
    }
  }

  // Moves the slot repeatedly during the faults. Afterwards one more move must finish despite the
  // writes.
  void move() {
    MoveMonitor& moves = world_.moves();
    while (world_.has_faults()) {
      moves.move(kBusyTag);
      world_.run_for(std::chrono::milliseconds(200));
    }
    world_.recover();
    const ShardId to = world_.other_than(moves.owner_of(kBusyTag));
    while (!moves.plan(kBusyTag, to)) world_.run_for(std::chrono::milliseconds(100));
    world_.await([&] { return moves.owner_of(key_slot(kBusyTag)) == to; },
                 "the slot of the busy keys does not move");
    is_moving_ = false;
  }

  World& world_;
  Rng rng_;
  std::uint64_t seed_;
  std::uint64_t steps_ = kBusyFillSteps;
  bool is_moving_ = true;
};

void prepare_busy_keys(Plan& plan, Rng& rng) {
  plan.has_clients = plan.has_moves = false;
  plan.require_right_clocks();
  plan.replica.state_chunk_bytes = rng.between(500, 8000);
}

}  // namespace

const Workload kBusyKeysWorkload{.name = "busy-keys",
                                 .run = [](World& world) { BusyKeys(world).run(); },
                                 .prepare = prepare_busy_keys,
                                 .shards_min = 2};

}  // namespace holdfast::sim
