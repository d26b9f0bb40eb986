#include "kv/request/detached_read.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "kv/commands/estimates.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/request/request.hpp"

namespace holdfast::kv {
namespace {

// The patterns of SORT may name any key.
bool has_key_patterns(const Command& command, Args args) {
  const auto is_pattern = [](std::string_view word) { return word.contains('*'); };
  return command.has(flag::kKeyPatterns) && std::ranges::any_of(args.subspan(2), is_pattern);
}

}  // namespace

DetachedRead try_detach(const Command& command, const Reading& reading, Args args,
                        std::uint64_t work_max) {
  if (std::holds_alternative<ScriptHandler>(command.run)) return {};
  const Keyspace& keyspace = reading.databases[reading.database];
  const std::uint64_t work = work_with_reply(command, keyspace, args);
  if (work <= work_max) return {};
  // Random picks keep the lower limit, because they can fill the memory from a tiny collection.
  const std::uint64_t limit = std::max(reading.request_limits.work(),
                                       command.work.fills_memory ? kWorkMax : kLongReadWorkMax);
  if (work_of(command, keyspace, kRules, args) > limit) return {};

  std::vector<const Entry*> entries;
  for_each_key(command.keys, args, [&](std::size_t at) {
    if (const Entry* entry = keyspace.find(args[at])) entries.push_back(entry);
  });
  // Strings can't be shared with another thread; see Value.
  const bool has_string = std::ranges::count(entries, Type::kString, &Entry::type) > 0;
  if (entries.empty() || has_string || has_key_patterns(command, args)) return {};

  // Several long reads run at once, so each gets less memory than another command.
  const std::uint64_t scratch_bytes = scratch_bytes_max(reading) / 2;
  auto read = [&command, scratch_bytes, copy = keyspace.excerpt(entries), rules = reading.rules,
               context = ReadContext{.now_ms = reading.context.now_ms,
                                     .seed = reading.context.seed,
                                     .memory = reading.context.memory},
               words = std::vector<std::string>(args.begin(), args.end())] {
    const ReplyLimit reply_limit(context.memory);
    const std::vector<std::string_view> views(words.begin(), words.end());
    const DirectReads reads;
    const auto run = [&] { return execute(command, copy, rules, context, views); };
    return read_or([&] { return ScratchLimit::run(scratch_bytes, run); }, unreadable_value());
  };
  return {std::move(read), work};
}

}  // namespace holdfast::kv
