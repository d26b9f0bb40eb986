#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/steps.hpp"

// Tests the errors that undo a whole transaction or script; see resp::ErrorRow::is_fixed_limit.
// Under the rules of release 0.3.0, requests must keep the results that they had in that release.

namespace holdfast::kv {
namespace {

class FixedLimits : public testing::Test {
 protected:
  FixedLimits() { machine.raise_rules(feature::kUndo.since); }

  void expect_undone(const Words& transaction, const std::string& error) {
    EXPECT_EQ(error_of(machine.run(transaction)),
              "EXECABORT Transaction discarded because of: " + error +
                  ", in the transaction. Nothing of it was executed. No setting raises this limit");
    EXPECT_EQ(machine.read({"GET", "k"}), kNull);
  }

  const Words set{"SET", "k", "v"};
  const std::string long_text = std::string(20'000, 'a');
  const std::string pattern_error = "ERR pattern exceeds maximum allowed size (1024 bytes)";
  Machine machine;
};

TEST_F(FixedLimits, CommandMeetsOne_TransactionIsUndone) {
  machine.run({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"});
  expect_undone(transaction_of({set, {"KEYS", long_text}}), pattern_error);
  expect_undone(transaction_of({set, {"XCLAIM", "s", "g", long_text, "0", "1-1"}}),
                "ERR the name of a consumer can have at most 1024 bytes");
}

// The client's node answers some commands of a transaction itself, and logs only their replies. So
// the state machine must recognize from the error text that such a command has hit a limit.
TEST_F(FixedLimits, LocalCommandMeetsOne_TransactionIsUndone) {
  TransactionWords words(0);
  words.command(views(set));
  words.local_reply(Reply::error(pattern_error));
  expect_undone(words.words(), pattern_error);
}

TEST_F(FixedLimits, ScriptReturnsSuchAText_NothingIsUndone) {
  machine.run(transaction_of({set, {"EVAL", "return {err = ARGV[1]}", "0", pattern_error}}));
  EXPECT_EQ(machine.read({"GET", "k"}), b("v"));
}

}  // namespace
}  // namespace holdfast::kv
