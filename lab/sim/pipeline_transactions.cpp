// The parts of PipelineClient for transactions, scripts, and keys that expire.

#include <utility>

#include "sim/pipeline_client.hpp"

namespace holdfast::sim {

namespace {

constexpr Duration kOwnKeyLifeMax = std::chrono::milliseconds(1500);

}  // namespace

// Turns an operation on several keys into a transaction with one command for each key.
void PipelineClient::make_transaction(Request& request, const lincheck::Operation& operation) {
  const bool reads = operation.kind == lincheck::Kind::kMget;
  request.queued.push_back({"MULTI"});
  for (std::size_t i = 0; i < operation.keys.size(); ++i) {
    const std::string& key = operation.keys[i];
    request.queued.push_back(reads ? Words{"GET", key} : Words{"SET", key, operation.values[i]});
  }
  request.command = {"EXEC"};
}

// Lets a script execute the command. The script also writes a random number and its work, so that
// the states of the replicas differ if they draw or count differently. Some scripts declare no
// keys.
void PipelineClient::make_script(Request& request, const lincheck::Operation& operation) {
  const std::string& key = operation.keys.front();
  const bool declares = options_.exactly_once || options_.cluster_aware || rng_.chance(0.7);
  Words words{"EVAL",
              "local reply = redis.call(unpack(ARGV, 2)) "
              "redis.call('set', ARGV[1], math.random(1000000) .. ' ' .. os.clock()) return reply",
              std::to_string(declares ? operation.keys.size() : 0)};
  if (declares) words.insert(words.end(), operation.keys.begin(), operation.keys.end());
  words.push_back("random" + (key.contains('{') ? key : "{" + key + "}"));
  words.insert(words.end(), request.command.begin(), request.command.end());
  request.command = std::move(words);
}

void PipelineClient::begin_watched_count() {
  watched_ = operations_.counter();
  select_for(watched_);
  outstanding_.push_back({.purpose = Purpose::kWatch, .command = {"WATCH", watched_}});
  outstanding_.push_back({.purpose = Purpose::kReadWatched, .command = {"GET", watched_}});
}

// Sends the increment as a transaction. It must not take effect if another client has changed the
// counter since it was read.
void PipelineClient::send_watched_count(const resp::Value& found) {
  const auto* bulk = std::get_if<resp::Value::Bulk>(&found.value);
  const std::int64_t number = bulk == nullptr ? 0 : std::stoll(bulk->bytes);
  const std::string key = std::exchange(watched_, {});
  Request request{.command = {"EXEC"}};
  request.queued = {{"MULTI"}, {"SET", key, std::to_string(number + 1)}};
  request.id = recorder_.began(lincheck::incr(client_, key, 1, 0));
  recorder_.asked(request.id, node_.node);
  outstanding_.push_back(std::move(request));
  send_outstanding();
}

void PipelineClient::add_expiring_operation() {
  if (expiring_ != nullptr && rng_.chance(0.8)) {
    select_for(expiring_->key);
    outstanding_.push_back({.purpose = Purpose::kGetExpiring,
                            .command = {"GET", expiring_->key},
                            .expiring = expiring_});
    return;
  }
  const Duration life =
      rng_.chance(0.2) ? kLongLife : rng_.between(std::chrono::milliseconds(20), kOwnKeyLifeMax);
  const std::string number = std::to_string(++expiring_number_);
  const std::string key = own_key('e', expiring_number_);
  expiring_ = std::make_shared<Expiring>(Expiring{key, number, life});
  select_for(key);
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(life).count();
  outstanding_.push_back(
      {.purpose = Purpose::kSetExpiring,
       .command = {"SET", expiring_->key, expiring_->value, "PX", std::to_string(ms)},
       .expiring = expiring_});
}

// Checks the reply to a read of an expiring key. If it is not known whether the key was set, any
// reply is correct.
void PipelineClient::check_expiring(Expiring& expiring, const resp::Value& found) const {
  if (!expiring.is_set) return;
  const auto* bulk = std::get_if<resp::Value::Bulk>(&found.value);
  if (bulk == nullptr) {
    if (expiring.time_to_live == kLongLife && !world_.keys_may_expire_early()) {
      throw Monitor::Violation("a key expired too early: " + expiring.key);
    }
    expiring.is_gone = true;
  } else if (expiring.is_gone || bulk->bytes != expiring.value) {
    throw Monitor::Violation("a key came back after it had expired, or has a wrong value: " +
                             expiring.key);
  }
}

std::optional<std::string> PipelineClient::short_lived_key() const {
  const bool is_there = expiring_ != nullptr && expiring_->time_to_live != kLongLife;
  return is_there ? std::optional(expiring_->key) : std::nullopt;
}

// Handles the reply to EXEC. It has the replies to all commands of the transaction, or it is null
// because a watched key was changed.
void PipelineClient::take_execution(const Request& request, const resp::Value& reply) {
  using Value = resp::Value;
  if (std::holds_alternative<Value::Null>(reply.value)) {
    return recorder_.refused(request.id, "a watched key was changed");
  }
  const auto* replies = std::get_if<Value::Array>(&reply.value);
  if (replies == nullptr || replies->items.size() + 1 != request.queued.size()) {
    throw Monitor::Violation("the reply to EXEC does not fit the transaction");
  }
  const Words& first = request.queued[1];
  const bool counts = first[1].starts_with('c');
  if (first[0] == "GET") return recorder_.answered(request.id, reply);
  recorder_.answered(request.id, counts ? Value{std::stoll(first[2])} : replies->items[0]);
}

}  // namespace holdfast::sim
