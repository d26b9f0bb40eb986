#include "tools/import/refused_commands.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "base/checksum.hpp"
#include "kv/machine/command_table.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::tools::importing {

StreamCommand::StreamCommand(const Place& at, std::span<const std::string_view> args,
                             std::uint32_t db)
    : place(at), database(db), is_select(kv::same_word(args[0], "select")), writes_(!is_select) {
  constexpr std::size_t kFrameBytes = 24;
  std::size_t bytes = kFrameBytes;
  for (const std::string_view word : args) bytes += word.size() + kFrameBytes;
  request.reserve(bytes);
  resp::write_request(args, request);
  const kv::Call call = kv::parse_call(args);
  if (!call.is_valid()) return;
  writes_ = call.row->is_write();
  // These can also write to another database, and scripts can write any key.
  if (call.row->names_database_from != nullptr || call.has(kv::flag::kRunsScript)) return;
  kv::for_each_key(call.row->keys, call.args,
                   [&](std::size_t i) { keys_.push_back(checksum(call.args[i], database)); });
  writes_all_ = keys_.empty();
}

StreamCommand StreamCommand::select(std::uint32_t database) {
  const std::string number = std::to_string(database);
  return {{}, std::array<std::string_view, 2>{"SELECT", number}, database};
}

void StreamCommand::append(const StreamCommand& next) {
  request += next.request;
  later.push_back(next.place);
}

bool StreamCommand::conflicts_with(const StreamCommand& other) const {
  if (!writes_ || !other.writes_) return false;
  if (writes_all_ || other.writes_all_) return true;
  return std::ranges::find_first_of(keys_, other.keys_) != keys_.end();
}

bool RefusedCommands::is_refusal(std::string_view error) {
  const resp::ErrorCode code = resp::classify_error(error).code;
  return code == resp::ErrorCode::kClusterDown || code == resp::ErrorCode::kTryAgain;
}

void RefusedCommands::add(StreamCommand command, std::string error) {
  commands_.push_back({std::move(command), std::move(error)});
}

std::deque<RefusedCommands::Refused> RefusedCommands::overtaken_by(const StreamCommand& later) {
  const auto conflicting = std::ranges::stable_partition(
      commands_, [&](const Refused& refused) { return !refused.command.conflicts_with(later); });
  std::deque<Refused> overtaken(std::move_iterator(conflicting.begin()),
                                std::move_iterator(conflicting.end()));
  commands_.erase(conflicting.begin(), conflicting.end());
  return overtaken;
}

}  // namespace holdfast::tools::importing
