#include "kv/core/placed_command.hpp"

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"

namespace holdfast::kv {
namespace {

constexpr std::string_view kDatabase = "|db";
constexpr std::string_view kFull = "|full";
constexpr std::string_view kUser = "|user";
constexpr std::string_view kAs = "|as";

}  // namespace

std::expected<std::uint32_t, Reply> parse_database(std::string_view word, std::uint32_t count) {
  const auto number = parse_integer(word);
  if (!number) return std::unexpected(not_an_integer());
  if (*number < INT32_MIN || *number > INT32_MAX) {
    return std::unexpected(
        Reply::error("ERR value is out of range, value must between -2147483648 and 2147483647"));
  }
  if (*number < 0 || *number >= count) return std::unexpected(no_such_database());
  return static_cast<std::uint32_t>(*number);
}

PlacedCommand::PlacedCommand(Args args) : words(args) {
  if (args.empty() || !args[0].starts_with('|')) return;
  if (args.size() > 3 && args[0] == kAs) {
    const auto created_at = parse_unsigned<std::uint64_t>(args[2]);
    if (!created_at) return;
    sender = {args[1], Index(*created_at)};
    words = args = args.subspan(3);
  }
  if (args.size() > 1 && args[0] == kFull) {
    limits.memory_is_full = true;
    words = args = args.subspan(1);
  }
  if (args.size() > 2 && args[0] == kUser) {
    limits.user = args[1];
    words = args = args.subspan(2);
  }
  if (args.size() < 3 || args[0] != kDatabase) return;
  const auto number = parse_integer(args[1]);
  if (!number || *number < 1 || *number >= kDatabasesMax) return;
  database = static_cast<std::uint32_t>(*number);
  words = args.subspan(2);
}

PlacedWords::PlacedWords(std::uint32_t database, Args command, const ScriptLimits& limits)
    : words_(command) {
  if (database == 0 && !limits.memory_is_full && !limits.user) return;
  if (limits.memory_is_full) placed_.push_back(kFull);
  if (limits.user) placed_.insert(placed_.end(), {kUser, *limits.user});
  if (database != 0) {
    number_ = std::to_string(database);
    placed_.insert(placed_.end(), {kDatabase, number_});
  }
  placed_.insert(placed_.end(), command.begin(), command.end());
  words_ = placed_;
}

PlacedWords::PlacedWords(const Sender& sender, Args placed)
    : number_(std::to_string(sender.created_at.value())) {
  placed_.reserve(3 + placed.size());
  placed_.insert(placed_.end(), {kAs, sender.name, number_});
  placed_.insert(placed_.end(), placed.begin(), placed.end());
  words_ = placed_;
}

}  // namespace holdfast::kv
