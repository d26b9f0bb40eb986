#include "sim/operations.hpp"

#include "sim/recorder.hpp"

#include <algorithm>
#include <array>

namespace holdfast::sim {

namespace {

enum class Choice : std::uint8_t {
  kAppend,
  kGetAppended,
  kPut,
  kAppendAny,
  kGetAny,
  kDel,
  kIncr,
  kGetCounter,
  kMset,
  kMget,
  kPutExpiring,
  kPutStaying,
  kPersist,
  kGetExpiring,
  kDelExpiring,
  kList,
  kSet,
  kSortedSet
};

constexpr Duration kShortLifeMax = std::chrono::milliseconds(1500);

}  // namespace

std::string key_of(char family, std::uint64_t number) {
  const bool has_tag = std::string_view("mlx").contains(family);
  return family + (has_tag ? std::string{'{', family, '}'} : "") + std::to_string(number);
}

std::uint32_t database_of(const std::string& key) {
  constexpr std::uint64_t kDatabases = 3;
  const bool is_of_one_client = key[0] == 'o' || key[0] == 'e';
  return is_of_one_client ? static_cast<std::uint32_t>(std::stoull(key.substr(1)) % kDatabases) : 0;
}

lincheck::Operation Operations::next() {
  const std::array<unsigned, 18> weights{
      mix_.append,       mix_.get_appended, mix_.put,         mix_.append_any,   mix_.get_any,
      mix_.del,          mix_.incr,         mix_.get_counter, mix_.mset,         mix_.mget,
      mix_.put_expiring, mix_.put_staying,  mix_.persist,     mix_.get_expiring, mix_.del_expiring,
      mix_.list,         mix_.set,          mix_.sorted_set};
  unsigned sum = 0;
  for (const unsigned weight : weights) sum += weight;
  auto drawn = static_cast<unsigned>(rng_.below(sum));
  std::uint8_t choice = 0;
  while (drawn >= weights[choice]) drawn -= weights[choice++];
  switch (static_cast<Choice>(choice)) {
    case Choice::kAppend:
      return lincheck::append(client_, key('a'), fresh_value(), 0);
    case Choice::kGetAppended:
      return lincheck::get(client_, key('a'), 0);
    case Choice::kPut:
      return lincheck::put(client_, key('k'), fresh_value(), 0);
    case Choice::kAppendAny:
      return lincheck::append(client_, key('k'), fresh_value(), 0);
    case Choice::kGetAny:
      return lincheck::get(client_, key('k'), 0);
    case Choice::kDel:
      return lincheck::del(client_, {key('k')}, 0);
    case Choice::kIncr: {
      // Drawn before the call, because the compiler may evaluate the arguments of a call in any
      // order.
      const auto delta = static_cast<std::int64_t>(rng_.between(1, 3));
      return lincheck::incr(client_, key('c'), delta, 0);
    }
    case Choice::kGetCounter:
      return lincheck::get(client_, key('c'), 0);
    case Choice::kMset: {
      auto keys = several_keys();
      std::vector<std::string> values;
      for (std::size_t i = 0; i < keys.size(); ++i) values.push_back(fresh_value());
      return lincheck::mset(client_, std::move(keys), std::move(values), 0);
    }
    case Choice::kMget:
      return lincheck::mget(client_, several_keys(), 0);
    case Choice::kPutExpiring:
      return put_expiring();
    case Choice::kPutStaying:
      return lincheck::put(client_, key('x'), fresh_value(), 0);
    case Choice::kPersist:
      return lincheck::persist(client_, key('x'), 0);
    case Choice::kGetExpiring:
      return lincheck::get(client_, key('x'), 0);
    case Choice::kDelExpiring:
      return lincheck::del(client_, {key('x')}, 0);
    case Choice::kList:
      return list_operation();
    case Choice::kSet:
      return set_operation();
    case Choice::kSortedSet:
      return sorted_set_operation();
  }
  return {};
}

// Pops are more frequent than pushes, so that lists stay short. The longer an element stays in a
// list, the longer the checker has to search for its place.
lincheck::Operation Operations::list_operation() {
  const std::string list = key('l');
  switch (rng_.below(9)) {
    case 0:
      return lincheck::collection(client_, "lpush", {list}, {fresh_name()}, 0);
    case 1:
    case 2:
      return lincheck::collection(client_, "rpush", {list}, {fresh_name()}, 0);
    case 3:
      return lincheck::collection(client_, "rpop", {list}, {}, 0);
    case 4:
      // Always the same two lists: the checker must check lists together if elements move between
      // them.
      return lincheck::collection(client_, "lmove",
                                  {key_of('l', 0), key_of('l', mix_.keys > 1 ? 1 : 0)},
                                  {"left", "right"}, 0);
    case 5:
      return lincheck::collection(client_, "lrange", {list}, {"0", "-1"}, 0);
    default:
      return lincheck::collection(client_, "lpop", {list}, {}, 0);
  }
}

// There are so few members that clients often meet the same one.
lincheck::Operation Operations::set_operation() {
  const std::string set = key('s');
  const std::string member = std::to_string(rng_.below(3));
  switch (rng_.below(5)) {
    case 0:
      return lincheck::collection(client_, "scard", {set}, {}, 0);
    case 1:
      return lincheck::collection(client_, "sismember", {set}, {member}, 0);
    case 2:
      return lincheck::collection(client_, "srem", {set}, {member}, 0);
    default:
      return lincheck::collection(client_, "sadd", {set}, {member}, 0);
  }
}

lincheck::Operation Operations::sorted_set_operation() {
  const std::string set = key('z');
  const std::string member = std::to_string(rng_.below(3));
  const std::string score = std::to_string(rng_.below(3));
  switch (rng_.below(6)) {
    case 0:
      return lincheck::collection(client_, "zscore", {set}, {member}, 0);
    case 1:
      return lincheck::collection(client_, "zrem", {set}, {member}, 0);
    case 2:
    case 3:
      return lincheck::collection(client_, "zpopmin", {set}, {}, 0);
    default:
      return lincheck::collection(client_, "zadd", {set}, {score, member}, 0);
  }
}

lincheck::Operation Operations::put_expiring() {
  const Duration life =
      rng_.chance(0.3) ? kLongLife : rng_.between(std::chrono::milliseconds(20), kShortLifeMax);
  lincheck::Operation operation = lincheck::put(client_, key('x'), fresh_value(), 0);
  operation.expires_ns = std::chrono::nanoseconds(life).count();
  return operation;
}

std::string Operations::fresh_name() {
  return std::to_string(client_) + "." + std::to_string(++values_);
}

// The brackets make sure that no value is a part of another value.
std::string Operations::fresh_value() {
  return "[" + fresh_name() + std::string(mix_.padding, '.') + "]";
}

std::string Operations::key(char family) {
  return key_of(family, rng_.below(mix_.keys));
}

std::vector<std::string> Operations::several_keys() {
  std::vector<std::string> keys;
  for (unsigned i = 0; i < mix_.keys; ++i) {
    if (rng_.chance(0.5)) keys.push_back(key_of('m', i));
  }
  if (keys.empty()) keys.push_back(key_of('m', 0));
  rng_.shuffle(keys);
  return keys;
}

}  // namespace holdfast::sim
