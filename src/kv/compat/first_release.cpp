#include "kv/compat/first_release.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/codec.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::kv {
namespace first_release {
namespace {

bool is_one_of(const Command& command, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, command.name) != names.end();
}

// Whether a DUMP payload has an RDB version that was too new for the first release. A payload ends
// with its version in two bytes and its checksum in eight.
bool has_refused_version(std::string_view payload) {
  constexpr std::size_t kFooterBytes = 10;
  constexpr std::uint16_t kVersionMax = 12;
  return payload.size() >= kFooterBytes &&
         Reader(payload.substr(payload.size() - kFooterBytes)).u16() > kVersionMax;
}

// Returns arguments for which today's command does what the first release did for `args`.
std::vector<std::string_view> translated(const Command& command, Args args) {
  std::vector<std::string_view> words(args.begin(), args.end());
  if (command.name == "restore") {
    // The first release rejected this payload, but today's RESTORE may accept it. Pass an empty
    // payload, which fails with the same error as back then.
    if (has_refused_version(words[3])) words[3] = {};
    return words;
  }
  // In the first release, SCAN with an empty TYPE found no keys. TYPE none has that effect today.
  for (std::size_t i = 2; i + 1 < words.size(); i += 2) {
    if (same_word(words[i], "type") && words[i + 1].empty()) words[i + 1] = "none";
  }
  return words;
}

Reply execute_command(const Command& command, Execution& execution, Args args) {
  const std::uint64_t draws = execution.draws;
  Reply reply = is_one_of(command, {"restore", "scan"})
                    ? execute(command, execution, translated(command, args))
                    : execute(command, execution, args);
  // In the first release, only these commands advanced the random generator. Rewind it after any
  // other command, or a later RANDOMKEY would return a different key than it did then.
  if (!is_one_of(command, {"ttl", "pttl", "randomkey"})) execution.draws = draws;
  return reply;
}

std::uint64_t estimate(const Command& command, const Keyspace& keyspace, Args words) {
  constexpr std::uint64_t kBytePairWork = 16, kKeyWork = 64;
  const auto size = [&](std::string_view key) -> std::uint64_t {
    return view_or_empty(keyspace.find(key)).size();
  };
  if (is_one_of(command,
                {"keys", "scan", "randomkey", "cluster|getkeysinslot", "flushall", "flushdb"})) {
    return kKeyWork * (kSlotCount + keyspace.size());
  }
  if (command.name == "lcs") return kBytePairWork * size(words[1]) * size(words[2]);
  std::uint64_t sum = 0;
  if (is_one_of(command, {"bitcount", "bitop", "bitpos", "copy", "dump", "rename", "renamenx"})) {
    for (const std::string_view key : words.subspan(1)) sum += size(key);
  }
  return sum;
}

// The remaining budget of a transaction.
struct Budget {
  std::size_t reply_bytes = 64 << 20;
  std::uint64_t work = 1 << 30;
};

// Executes one command of a transaction, and subtracts its cost from `left`. As in the first
// release, a write takes effect even if its reply exceeds the budget.
Reply execute_within(Budget& left, const Command& command, Execution& execution, Args words) {
  const std::uint64_t work = estimate(command, execution.keyspace(), words);
  if (left.work == 0 || work > left.work) {
    return Reply::error(
        "ERR the transaction takes too much work; this command of it was not executed");
  }
  left.work -= work;
  if (left.reply_bytes == 0 && !command.is_write()) return reply_too_long();
  const std::size_t before = execution.keyspace().bytes();
  Reply reply = execute_command(command, execution, words);
  const std::size_t growth = std::max(execution.keyspace().bytes(), before) - before;
  left.work -= std::min<std::uint64_t>(left.work, growth);
  const std::size_t bytes = full_bytes(reply);
  const bool fits = bytes <= left.reply_bytes;
  left.reply_bytes -= std::min(left.reply_bytes, bytes);
  return fits ? std::move(reply) : reply_too_long();
}

Reply execute_transaction(const Transaction& transaction, Execution& execution) {
  if (has_changed_watch(transaction, execution)) return Reply::null_array();
  Budget left;
  Reply::Array replies;
  for (const Args words : transaction.commands) {
    const Call call = parse_logged_call(words);
    CHECK_MSG(call.is_valid(), words[0]);
    replies.push_back(execute_within(left, *call.row, execution, words));
  }
  return Reply::array(std::move(replies));
}

}  // namespace
}  // namespace first_release

Reply execute_as_first_release(const Command& command, Execution& execution, Args args) {
  const auto transaction = parse_transaction(args);
  return transaction ? first_release::execute_transaction(*transaction, execution)
                     : first_release::execute_command(command, execution, args);
}

}  // namespace holdfast::kv
