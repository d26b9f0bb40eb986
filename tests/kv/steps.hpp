#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"

// Helpers for tests of transactions and scripts that hit limits.

namespace holdfast::kv {

inline Words transaction_of(const std::vector<Words>& commands) {
  TransactionWords words(0);
  for (const Words& command : commands) words.command(views(command));
  return words.words();
}

inline Words script_of(const std::vector<Words>& commands) {
  Words words{"EVAL",
              "local replies, at = {}, 1 while ARGV[at] do local last = at + ARGV[at] "
              "table.insert(replies, redis.pcall(unpack(ARGV, at + 1, last))) at = last + 1 end "
              "return replies",
              "0"};
  for (const Words& command : commands) {
    words.push_back(std::to_string(command.size()));
    words.insert(words.end(), command.begin(), command.end());
  }
  return words;
}

// Activates the newest rules version (kv::kRules), and changes one of the RequestLimits.
inline void limit(Machine& machine, std::string_view setting, std::uint64_t value) {
  machine.raise_rules();
  EXPECT_EQ(machine.run({std::string(kConfigure), std::string(setting), std::to_string(value)}),
            kOk);
}

}  // namespace holdfast::kv
