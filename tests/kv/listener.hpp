#pragma once

#include <gtest/gtest.h>

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::kv {

inline Words as_transaction(const std::vector<Words>& commands) {
  TransactionWords transaction(0);
  for (const Words& command : commands) transaction.command(views(command));
  return transaction.words();
}

// Records what is reported about keys and channels.
struct Heard final : RecordedEvents {
  Heard() { interest = {.messages = true, .changes = true, .expiries = true}; }
  void published(const Origin& origin, const Message& message) override {
    EXPECT_TRUE(origin.source == NodeId(1) || origin.source == NodeId());
    messages.push_back((message.is_sharded ? "shard " : "") + std::string(message.channel) + " " +
                       std::string(message.text));
  }
  void changed(const Origin&, std::optional<std::string_view> key) override {
    key ? changes.emplace(*key) : changes.emplace("(all)");
  }

  std::vector<std::string> messages;
  std::set<std::string> changes;
};

// A state in which all keyspace events are published, and one node that sends commands.
class Listener {
 public:
  explicit Listener(const std::string& events = "AE") {
    Heard ignored;
    state.apply(Index(1), EntryText().open(1, 7).raise_rules(kRules).bytes(), ignored);
    run({std::string(kSetKeyEvents), events});
  }
  Heard run(const Words& words) {
    Heard heard;
    state.apply(Index(++index_), EntryText(now_ms).commands(1, 1, seq_++, {words}).bytes(), heard);
    return heard;
  }

  StateMachine state;
  std::uint64_t now_ms = 1'000'000;

 private:
  std::uint64_t index_ = 1;
  std::uint64_t seq_ = 1;
};

// Sends the commands to a new state, and compares the keyspace events of each with the expected
// ones, for example "lpop list, del list".
inline void expect_events(const std::vector<std::pair<Words, std::string>>& steps) {
  Listener listener;
  for (const auto& [command, expected] : steps) {
    std::string events;
    for (const std::string& message : listener.run(command).messages) {
      constexpr std::string_view kPrefix = "__keyevent@0__:";
      ASSERT_TRUE(message.starts_with(kPrefix)) << message;
      events += (events.empty() ? "" : ", ") + message.substr(kPrefix.size());
    }
    EXPECT_EQ(events, expected) << testing::PrintToString(command);
  }
}

}  // namespace holdfast::kv
