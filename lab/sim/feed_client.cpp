#include "sim/feed_client.hpp"

#include <fmt/format.h>

#include <utility>

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"
#include "sim/recorder.hpp"

namespace holdfast::sim {

namespace {

constexpr const char* kFeedKey = "feed{x}";
constexpr std::size_t kFeedValueBytes = 24;

const std::vector<resp::Value>& elements_of(const resp::Value& reply) {
  return std::get<resp::Value::Array>(reply.value).items;
}
const std::string& bulk_in(const resp::Value& reply) {
  return std::get<resp::Value::Bulk>(reply.value).bytes;
}
std::uint64_t leading_number(const std::string& text) {
  return parse_unsigned<std::uint64_t>(text.substr(0, text.find('-'))).value_or(0);
}
std::optional<std::string> if_short(std::string_view value) {
  return value.size() <= kFeedValueBytes ? std::optional(std::string(value)) : std::nullopt;
}

}  // namespace

FeedClient::FeedClient(World& world, std::uint64_t client, Rng rng)
    : world_(world),
      client_(client),
      rng_(rng),
      prefix_(world.plan().shards > 1 || rng_.chance(0.3) ? "x{x}" : ""),
      maxlen_(rng_.between(10, 200)) {
  world.moves().keep_moving(kFeedKey);
}

void FeedClient::pause() {
  const Duration time = rng_.between(Duration(0), std::chrono::milliseconds(400));
  timers_.cancel();
  timers_.after(time, [this] {
    if (conversation_ == nullptr || !conversation_->is_open() || rng_.chance(0.1)) {
      conversation_ = std::make_unique<Conversation>(world_.any_node(rng_), client_);
    }
    copy_ ? read_feed() : begin_copy();
  });
}

void FeedClient::ask(const Conversation::Commands& commands,
                     std::function<void(const resp::Value&)> then) {
  constexpr Duration kPatience = std::chrono::seconds(3);
  timers_.cancel();
  timers_.after(kPatience, [this] {
    conversation_.reset();
    pause();
  });
  conversation_->ask(commands, [this, then = std::move(then)](const auto& reply) {
    if (reply && !reply->is_error()) return then(*reply);
    conversation_.reset();
    pause();
  });
}

void FeedClient::begin_copy() {
  const auto take_names = [this](const resp::Value& reply) {
    std::vector<std::string> names;
    for (const resp::Value& name : elements_of(reply)) {
      if (bulk_in(name) != kFeedKey) names.push_back(bulk_in(name));
    }
    copy_keys(std::move(names), {});
  };
  ask({{"FEED", "CREATE", kFeedKey, prefix_, "MAXLEN", std::to_string(maxlen_), "VALUES",
        std::to_string(kFeedValueBytes)}},
      [this, take_names](const resp::Value& last) {
        position_ = static_cast<std::uint64_t>(std::get<std::int64_t>(last.value));
        more_ = 0;
        finished_revision_ = revision_;
        ask({{"KEYS", prefix_ + "*"}}, take_names);
      });
}

// Reads the keys in several transactions, because some simulations limit a transaction's size.
void FeedClient::copy_keys(std::vector<std::string> rest, Keys copied) {
  constexpr std::ptrdiff_t kKeysAtOnce = 24;
  const auto end = rest.begin() + std::min(std::ssize(rest), kKeysAtOnce);
  const std::vector<std::string> names(rest.begin(), end);
  rest.erase(rest.begin(), end);
  Conversation::Commands commands{{"MULTI"}};
  for (const std::string& name : names) {
    commands.push_back({"REVISION", name});
    commands.push_back({"GETRANGE", name, "0", std::to_string(kFeedValueBytes)});
  }
  commands.push_back({"EXEC"});
  ask(commands, [this, names, rest, copied = std::move(copied)](const resp::Value& reply) {
    Keys keys = copied;
    for (std::size_t i = 0; i < names.size(); ++i) {
      const auto* revision = std::get_if<std::int64_t>(&elements_of(reply).at(2 * i).value);
      const resp::Value& value = elements_of(reply).at(2 * i + 1);
      if (revision == nullptr) continue;
      keys[names[i]] = {static_cast<std::uint64_t>(*revision),
                        value.is_error() ? std::nullopt : if_short(bulk_in(value))};
    }
    if (!rest.empty()) return copy_keys(rest, std::move(keys));
    copy_ = std::move(keys);
    pause();
  });
}

void FeedClient::read_feed() {
  ask({{"XREAD", "BLOCK", "1000", "STREAMS", kFeedKey, std::to_string(position_)}},
      [this](const resp::Value& reply) {
        if (std::holds_alternative<resp::Value::Array>(reply.value)) {
          take_entries(elements_of(elements_of(elements_of(reply).at(0)).at(1)));
        }
        pause();
      });
}

void FeedClient::take_entries(const Items& entries) {
  for (const resp::Value& entry : entries) {
    const std::uint64_t number = leading_number(bulk_in(elements_of(entry).at(0)));
    if (number > position_ + 1 && &entry == entries.data() && entries.size() >= maxlen_) {
      world_.counters().add("gaps that a slow reader of a feed saw");
      return copy_.reset();
    }
    if (number != ++position_) {
      throw Monitor::Violation(
          fmt::format("the feed has entry {} where {} should be", number, position_));
    }
    take_entry(elements_of(elements_of(entry).at(1)));
  }
  world_.counters().add("entries read from a feed", entries.size());
}

void FeedClient::take_entry(const Items& fields) {
  std::map<std::string, std::string> entry;
  for (std::size_t i = 0; i + 1 < fields.size(); i += 2) {
    entry[bulk_in(fields[i])] = bulk_in(fields[i + 1]);
  }
  const auto demand = [&](bool holds, const char* otherwise) {
    if (holds) return;
    throw Monitor::Violation(fmt::format("entry {} of the feed, {} {}, {}", position_,
                                         entry["event"], entry["key"], otherwise));
  };
  Key key{.revision = leading_number(entry["revision"])};
  const std::uint64_t more = leading_number(entry["more"]);
  // A "reset" event must never appear. It would mean that a database was flushed or swapped, but
  // the other clients try that only in requests that the store must refuse.
  demand(entry["event"] != "reset", "is of a refused request");
  demand(key.revision > finished_revision_, "has no higher revision than earlier requests");
  demand(more_ == 0 || more + 1 == more_, "interrupts the entries of a request");
  more_ = more;
  revision_ = std::max(revision_, key.revision);
  if (more == 0) finished_revision_ = revision_;
  if (entry.contains("value")) key.value = entry["value"];
  if (!copy_) return;
  Keys& copy = *copy_;
  const auto known = copy.find(entry["key"]);
  if (known != copy.end() && known->second.revision >= key.revision) return;
  if (entry["type"] == "none") {
    copy.erase(entry["key"]);
  } else {
    copy[entry["key"]] = std::move(key);
  }
}

std::optional<FeedClient::Keys> FeedClient::keys_at_leader() {
  Cluster& owner = world_.cluster(world_.moves().owner_of(kFeedKey));
  const NodeId leader = owner.leader();
  if (!copy_ || !leader || !owner.is_up(leader)) return std::nullopt;
  const kv::StateMachine& state = *owner.state_of(leader);
  if (state.is_inside_entry() || state.applied_index() != owner.monitor().committed()) {
    return std::nullopt;
  }
  const auto read = [&](const std::vector<std::string_view>& words) { return state.read(words); };
  const std::string next = std::to_string(position_ + 1);
  if (read({"XRANGE", kFeedKey, next, "+", "COUNT", "1"}) != kv::Reply::array({})) {
    return std::nullopt;
  }
  Keys keys;
  const kv::Reply names = read({"KEYS", prefix_ + "*"});
  for (const kv::Reply& item : std::get<kv::Reply::Array>(names.value)) {
    const std::string name(std::get<kv::Reply::Bulk>(item.value).bytes.view());
    if (name == kFeedKey) continue;
    Key& key = keys[name];
    key.revision =
        static_cast<std::uint64_t>(std::get<std::int64_t>(read({"REVISION", name}).value));
    const kv::Reply value = read({"GET", name});
    if (value == kv::unreadable_value()) return std::nullopt;  // the leader must repair it first
    if (const auto* bulk = std::get_if<kv::Reply::Bulk>(&value.value)) {
      key.value = if_short(bulk->bytes.view());
    }
  }
  return keys;
}

void FeedClient::check_copy() {
  constexpr Duration kCatchUpTime = std::chrono::seconds(120);
  constexpr Duration kLookPause = std::chrono::milliseconds(50);
  const Instant end = world_.now() + kCatchUpTime;
  // Wait until the copy has caught up with the feed. If this client has no copy and has read no
  // entry, do not wait: the feed was never created, for example because a node is too old.
  std::optional<Keys> keys;
  while ((copy_ || position_ > 0) && !(keys = keys_at_leader())) {
    if (world_.now() > end) throw Monitor::Violation("the reader of a feed did not catch up");
    world_.run_for(kLookPause);
  }
  timers_.cancel();
  conversation_.reset();
  if (!keys || !copy_) return;
  world_.counters().add("copies rebuilt from a feed");
  for (const Keys* side : {&*keys, &*copy_}) {
    for (const auto& [name, key] : *side) {
      if (keys->contains(name) && copy_->contains(name) && keys->at(name) == copy_->at(name)) {
        continue;
      }
      throw Monitor::Violation("the copy that was rebuilt from a feed differs in the key " + name);
    }
  }
}

}  // namespace holdfast::sim
