#include "kv/request/command_table.hpp"

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <vector>

#include "base/check.hpp"
#include "kv/commands/rows.hpp"

namespace holdfast::kv {

// The files that have commands.
extern const Rows kAdminRows, kBitRows, kBitfieldRows, kBloomRows, kJsonEditRows, kJsonReadRows,
    kJsonWriteRows, kDumpRows, kExpiryRows, kFeedRows, kFunctionRows, kGeoRows, kHashExpiryRows,
    kHashRows, kHyperLogLogRows, kImportRows, kImportValueRows, kIndexReadRows, kIndexRows,
    kKeyRows, kLcsRows, kListRows, kMessageRows, kMoveRows, kNumberRows, kObjectRows, kPopRows,
    kRestoreRows, kScanRows, kScriptRows, kSessionRows, kSetOperationsRows, kSetRows, kShardRows,
    kRecoveryRows, kSortRows, kSortedSetCombineRows, kSortedSetRangeRows, kSortedSetRows,
    kStreamDeletionRows, kStreamGroupRows, kStreamInfoRows, kStreamPendingRows, kStreamReadRows,
    kStreamRows, kStringRows, kTransactionRows, kWaitingRows;

namespace {

// Makes a number of a name, with five bits for each letter, dot or underscore, whatever its case.
// Numbers are found faster than texts. Returns zero for a word that can't be a name.
using NameCode = std::pair<std::uint64_t, std::uint64_t>;
NameCode code_of(std::string_view word) {
  constexpr std::size_t kLettersMax = 128 / 5;
  if (word.size() > kLettersMax) return {};
  std::uint64_t high = 0, low = 0;
  for (const char c : word) {
    const int small = c | 0x20;
    if ((small < 'a' || small > 'z') && c != '_' && c != '.') return {};
    high = high << 5 | low >> 59;
    low = low << 5 | static_cast<std::uint64_t>(c == '.' ? 27 : c & 0x1f);
  }
  return {high, low};
}
struct NameHash {
  std::size_t operator()(const NameCode& code) const { return code.first + code.second; }
};
template <class Value>
using ByName = boost::unordered_flat_map<NameCode, Value, NameHash>;

// A command, or a container of subcommands.
struct FirstWord {
  const Command* command = nullptr;
  ByName<const Command*> subcommands;
};

// Fills in the columns that follow from the file and from other columns.
Command completed(Command row, const Rows& file) {
  if (row.group == nullptr) row.group = &file.group;
  if (row.feature.since == 0) row.feature = file.feature;
  row.flags |= row.group->flags;
  if (std::holds_alternative<WriteHandler>(row.run)) row.flags |= flag::kWrite;
  if (!row.is_write()) row.flags |= flag::kReadonly;
  if (row.waits != nullptr) row.flags |= flag::kBlocking;
  const Keys& keys = row.keys;
  if (keys.count_at != 0 || !keys.after.empty() || keys.may_store) row.flags |= flag::kMovableKeys;
  return row;
}

struct CommandTable {
  CommandTable() {
    for (const Rows* file : {&kAdminRows,
                             &kBitRows,
                             &kBitfieldRows,
                             &kBloomRows,
                             &kJsonEditRows,
                             &kJsonReadRows,
                             &kJsonWriteRows,
                             &kDumpRows,
                             &kExpiryRows,
                             &kFeedRows,
                             &kFunctionRows,
                             &kGeoRows,
                             &kHashExpiryRows,
                             &kHashRows,
                             &kHyperLogLogRows,
                             &kImportRows,
                             &kImportValueRows,
                             &kIndexReadRows,
                             &kIndexRows,
                             &kKeyRows,
                             &kLcsRows,
                             &kListRows,
                             &kMessageRows,
                             &kMoveRows,
                             &kNumberRows,
                             &kObjectRows,
                             &kPopRows,
                             &kRestoreRows,
                             &kScanRows,
                             &kScriptRows,
                             &kSessionRows,
                             &kSetOperationsRows,
                             &kSetRows,
                             &kSortRows,
                             &kSortedSetCombineRows,
                             &kSortedSetRangeRows,
                             &kSortedSetRows,
                             &kStreamDeletionRows,
                             &kStreamGroupRows,
                             &kStreamInfoRows,
                             &kStreamPendingRows,
                             &kStreamReadRows,
                             &kStreamRows,
                             &kStringRows,
                             &kTransactionRows,
                             &kShardRows,
                             &kRecoveryRows,
                             &kWaitingRows}) {
      for (const Command& row : file->rows) {
        CHECK(row.run.index() != 0);
        (row.is_internal() ? internal : rows).push_back(completed(row, *file));
      }
    }
    std::ranges::sort(rows, {}, &Command::name);
    CHECK(std::ranges::adjacent_find(rows, {}, &Command::name) == rows.end());
    for (const Command& row : rows) {
      const std::size_t bar = row.name.find('|');
      const NameCode first = code_of(row.name.substr(0, bar));
      const NameCode last = code_of(row.name.substr(bar + 1));
      CHECK(first != NameCode() && last != NameCode());
      (row.is_subcommand() ? index[first].subcommands[last] : index[first].command) = &row;
    }
  }

  const Command* find(Args args, bool may_be_internal) const {
    if (may_be_internal && args[0].starts_with('|')) {
      const auto found = std::ranges::find(internal, args[0], &Command::name);
      return found == internal.end() ? nullptr : &*found;
    }
    const auto first = index.find(code_of(args[0]));
    if (first == index.end()) return nullptr;
    const auto& [command, subcommands] = first->second;
    if (command != nullptr || args.size() < 2) return command;
    const auto second = subcommands.find(code_of(args[1]));
    return second == subcommands.end() ? nullptr : second->second;
  }

  std::vector<Command> rows;
  std::vector<Command> internal;
  ByName<FirstWord> index;
};

const CommandTable& command_table() {
  static const CommandTable kTable;
  return kTable;
}

void find_rows(Call& call, bool may_be_internal) {
  call.args = call.words;
  call.row = command_table().find(call.args, may_be_internal);
  if (call.row == nullptr || !call.row->has(flag::kOnce)) return;
  const auto once = parse_once(call.words);
  if (!once) return;
  call.once = *once;
  call.once->row = call.row;
  call.args = call.words.subspan(once->words());
  call.row = command_table().find(call.args, may_be_internal);
}

}  // namespace

std::span<const Command> all_commands() {
  return command_table().rows;
}

Call parse_call(Args words) {
  Call call{.words = words};
  find_rows(call, false);
  return call;
}

Call parse_logged_call(Args words) {
  Call call = read_markers(words);
  find_rows(call, true);
  return call;
}

}  // namespace holdfast::kv
