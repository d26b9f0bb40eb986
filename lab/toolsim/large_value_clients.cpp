#include "toolsim/large_value_clients.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/core/memory_budget.hpp"
#include "sim/talk.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kReplyTimeout = 15s;
constexpr Duration kRetryPause = 200ms;

client::Words hidden_in_script(client::Words words) {
  words.insert(words.begin(), {"EVAL", "return redis.call(unpack(ARGV))", "0"});
  return words;
}

// Receives the replies of a transaction, and returns one for each of its commands.
std::vector<std::optional<resp::Value>> receive_transaction(Talk& talk, std::size_t commands) {
  std::vector<std::optional<resp::Value>> replies(commands);
  std::optional<resp::Value> last, first_error;
  for (std::size_t i = 0; i < commands + 2; ++i) {
    last = talk.receive(kReplyTimeout);
    // Without MULTI, the commands are executed one by one.
    if (!last || (i == 0 && last->is_error())) {
      talk.close();
      return replies;
    }
    if (last->is_error() && !first_error) first_error = last;
  }
  for (std::size_t i = 0; i < commands; ++i)
    replies[i] = last->is_error() ? *first_error : client::items_in(*last).at(i);
  return replies;
}

}  // namespace

LargeValueClients::LargeValueClients(World& world, const std::vector<NodeId>& nodes, Judge judge,
                                     Describe describe)
    : world_(world),
      nodes_(nodes),
      judge_(std::move(judge)),
      describe_(std::move(describe)),
      rng_(world.rng().fork()) {}

bool LargeValueClients::add_values() {
  using enum LargeValue::Kind;
  bool are_all_added = true;
  std::vector<std::function<void()>> creations;
  for (const LargeValue::Kind kind :
       {kList, kHash, kReplaced, rng_.chance(0.5) ? kList : kBitmap}) {
    creations.emplace_back([&, kind] {
      auto value = LargeValue::make(kind, fmt::format("large:{}", ++last_key_),
                                    rng_.between(4 << 10, 28 << 10));
      const Requests creation{{value->creation()}};
      for (const Instant end = world_.deadline();; world_.run_for(kRetryPause)) {
        const Answers answers = send(rng_.pick(nodes_), creation);
        if (answers.are_complete) return values_.push_back(std::move(value));
        are_all_added &= !answers.has_refusal;
        if (answers.has_refusal) return;
        if (world_.now() > end)
          throw World::Violation("no value can be added: " + answers.last_error);
      }
    });
  }
  world_.run_together(std::move(creations));
  return are_all_added;
}

std::vector<LargeValue*> LargeValueClients::values_of(std::size_t client) const {
  std::vector<LargeValue*> own;
  for (std::size_t i = client; i < values_.size(); i += kClients) own.push_back(values_[i].get());
  return own;
}

// A long pipeline changes every value of its client. A short one often names a value twice.
void LargeValueClients::send_random_pipeline(std::size_t client) {
  std::vector<LargeValue*> own = values_of(client);
  rng_.shuffle(own);
  const bool is_long = rng_.chance(0.12);
  if (!is_long) own.resize(std::min<std::size_t>(own.size(), rng_.between(1, 6)));
  Requests requests;
  for (LargeValue* value : own) {
    for (std::uint64_t left = is_long ? 1 : rng_.between(1, 3); left > 0; --left)
      requests.push_back(rng_.chance(is_long ? 0.02 : 0.3) ? value->read() : value->change(rng_));
  }
  const bool wraps_commands = rng_.chance(0.5);
  send(rng_.pick(nodes_), requests, wraps_commands);
}

// No node can pace these requests by their keys, so only the kv::Allowance spreads them over
// several entries.
void LargeValueClients::change_all_in_scripts(std::size_t client) {
  constexpr std::uint64_t kEntryBytesMax = kv::kRealMaxmemoryMin / 4;
  Requests changes;
  std::uint64_t bytes = 0;
  for (LargeValue* value : values_of(client)) {
    if (value->rewritten_bytes() == 0) continue;
    bytes += value->rewritten_bytes();
    Request& change = changes.emplace_back(value->change(rng_));
    change.words = hidden_in_script(std::move(change.words));
  }
  const Monitor& monitor = world_.cluster().monitor();
  const Index before = monitor.committed();
  if (!send(rng_.pick(nodes_), changes).are_complete) return;
  if (bytes > (monitor.committed().value() - before.value()) * kEntryBytesMax)
    throw World::Violation("one log entry has rewritten much of the data" + describe_());
}

void LargeValueClients::run_until(const World::Condition& is_over) {
  std::vector<std::function<void()>> clients;
  clients.reserve(kClients);
  for (std::size_t client = 0; client < kClients; ++client) {
    clients.emplace_back([&, client] {
      while (!world_.run_until(is_over, rng_.mostly_low(1ms, 1500ms))) {
        if (rng_.chance(0.1)) {
          change_all_in_scripts(client);
        } else {
          send_random_pipeline(client);
        }
      }
    });
  }
  world_.run_together(std::move(clients));
}

void LargeValueClients::trim_all() {
  send_for_each_value([this](LargeValue& value) { return value.trim(rng_); });
}

void LargeValueClients::change_all() {
  send_for_each_value([this](LargeValue& value) { return value.change(rng_); });
}

void LargeValueClients::send_for_each_value(
    const std::function<Request(LargeValue&)>& request_for) {
  std::vector<std::function<void()>> clients;
  clients.reserve(kClients);
  for (std::size_t client = 0; client < kClients; ++client) {
    clients.emplace_back([&, client] {
      Requests writes;
      for (LargeValue* value : values_of(client)) {
        Request request = request_for(*value);
        if (request.words[0] != "GET" && request.words[0] != "SET")
          writes.push_back(std::move(request));
      }
      send(rng_.pick(nodes_), writes);
    });
  }
  world_.run_together(std::move(clients));
}

void LargeValueClients::read(double share, NodeId node, const World::Condition& is_excused) {
  Requests reads;
  for (const auto& value : values_) {
    if (rng_.chance(share)) reads.push_back(value->read());
  }
  insist(reads, "a node answers no reads", node, is_excused);
}

void LargeValueClients::delete_newest(std::size_t count) {
  Requests deletions;
  for (; count > 0 && !values_.empty(); --count, values_.pop_back())
    deletions.push_back({{"DEL", values_.back()->key()}});
  insist(deletions, "keys can't be deleted");
}

void LargeValueClients::allow_eviction() {
  for (const auto& value : values_) value->allow_eviction();
}

void LargeValueClients::insist(const Requests& requests, const std::string& complaint, NodeId node,
                               const World::Condition& is_excused) {
  for (const Instant end = world_.deadline();; world_.run_for(kRetryPause)) {
    const Answers answers = send(node ? node : rng_.pick(nodes_), requests);
    if (answers.are_complete) return;
    if (is_excused && is_excused() && answers.last_error.contains("MISCONF")) return;
    if (world_.now() > end)
      throw World::Violation(complaint + ": " + answers.last_error + describe_());
  }
}

LargeValueClients::Answers LargeValueClients::send(NodeId node, std::span<const Request> requests,
                                                   bool wraps_commands) {
  Talk::Commands commands;
  std::vector<std::size_t> groups;  // more than one request: a transaction
  for (std::size_t at = 0; at < requests.size(); at += groups.back()) {
    const std::size_t wished = wraps_commands && rng_.chance(0.2) ? rng_.between(2, 3) : 1;
    const std::size_t count = groups.emplace_back(std::min(wished, requests.size() - at));
    if (count > 1) commands.push_back({"MULTI"});
    for (const Request& request : requests.subspan(at, count)) {
      const bool is_hidden = wraps_commands && rng_.chance(0.6);
      commands.push_back(is_hidden ? hidden_in_script(request.words) : request.words);
    }
    if (count > 1) commands.push_back({"EXEC"});
  }
  const Instant sent_at = world_.now();
  Talk talk({&world_.cluster(), node});
  talk.send(commands);
  Answers answers;
  auto request = requests.begin();
  bool is_lost = false;
  for (const std::size_t count : groups) {
    std::vector<std::optional<resp::Value>> replies(count);
    if (!is_lost && count > 1) replies = receive_transaction(talk, count);
    if (!is_lost && count == 1) replies[0] = talk.receive(kReplyTimeout);
    is_lost = !replies[0];
    for (auto& reply : replies)
      (request++)->check(outcome_of(std::move(reply), node, sent_at, answers));
  }
  return answers;
}

LargeValue::Outcome LargeValueClients::outcome_of(std::optional<resp::Value> reply, NodeId node,
                                                  Instant sent_at, Answers& answers) {
  if (reply && !reply->is_error()) {
    world_.counters().add("disks: requests executed");
    return {.reply = std::move(reply), .has_lost_machine = world_.has_lost_machine()};
  }
  answers.are_complete = false;
  if (!reply) return {.is_unknown = true};
  answers.last_error = *client::error_in(*reply);
  const resp::ErrorRow& row = resp::cause_of_error(answers.last_error);
  world_.counters().add_line("disks: error " + answers.last_error);
  if (row.code == resp::ErrorCode::kOutOfMemory || row.code == resp::ErrorCode::kDiskFull) {
    answers.has_refusal = true;
    judge_({node, sent_at, answers.last_error});
  } else if (!row.is_passing()) {
    throw World::Violation("a request on a large value fails: " + answers.last_error);
  }
  // Other commands may see a list before its pop is undone.
  const bool is_undone = answers.last_error.ends_with("the pop is undone");
  return {.is_unknown = is_undone || row.executed == resp::ErrorRow::Executed::kPerhaps};
}

}  // namespace holdfast::sim
