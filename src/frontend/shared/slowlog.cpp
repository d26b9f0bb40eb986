#include "frontend/shared/slowlog.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <utility>

#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

constexpr std::size_t kSlowWordsMax = 32;
constexpr std::size_t kSlowWordBytesMax = 128;
constexpr std::string_view kBetweenCommands = ";";

// Only a whole transaction is timed, so this is a guess at which of its commands has taken long.
enum class Suspicion : std::uint8_t { kScript, kMayBeLong, kNone };

Suspicion suspicion_of(const kv::Call& call) {
  if (call.has(kv::flag::kRunsScript)) return Suspicion::kScript;
  return call.is_valid() && call.row->work.may_be_long() ? Suspicion::kMayBeLong : Suspicion::kNone;
}

// Chooses the most suspect commands that fit into `room` words, and returns them by position. Each
// takes up to `words_max` words, and one for its separator.
std::map<std::size_t, kv::Call> most_suspect(std::span<const kv::Args> commands, std::size_t room,
                                             std::size_t words_max) {
  std::map<std::size_t, kv::Call> chosen;
  for (const Suspicion wanted : {Suspicion::kScript, Suspicion::kMayBeLong, Suspicion::kNone}) {
    for (std::size_t position = 0; position < commands.size(); ++position) {
      const kv::Call call = kv::parse_logged_call(commands[position]);
      if (suspicion_of(call) != wanted) continue;
      const std::size_t words = std::min(call.args.size(), words_max) + 1;
      if (words > room) return chosen;
      room -= words;
      chosen.emplace(position, call);
    }
  }
  return chosen;
}

}  // namespace

std::string to_string(const TimeSpent& spent) {
  return fmt::format("waiting {} us, disk {} us, quorum {} us, apply {} us", spent.waiting.count(),
                     spent.disk.count(), spent.quorum.count(), spent.applying.count());
}

void SlowLog::add(Entry entry, std::size_t length_max) {
  entry.id = next_id_++;
  entries_.push_front(std::move(entry));
  if (entries_.size() > length_max) entries_.resize(length_max);
}

std::vector<SlowLog::Entry> SlowLog::excerpt(std::size_t newest, std::size_t slowest) const {
  const auto positions = std::views::iota(std::size_t{0}, entries_.size());
  std::vector<std::size_t> slow(std::min(slowest, entries_.size()));
  const auto execution = [this](std::size_t at) { return entries_[at].spent.execution; };
  std::ranges::partial_sort_copy(positions, slow, std::greater(), execution, execution);
  std::ranges::sort(slow);
  auto chosen = entries_ | std::views::take(newest) | std::ranges::to<std::vector>();
  for (const std::size_t at : slow) {
    if (at >= newest) chosen.push_back(entries_[at]);
  }
  return chosen;
}

bool SlowWords::is_of_client(const kv::Call& call) {
  return call.row == nullptr || !call.row->is_internal() || call.row->name == kv::kExec ||
         call.row->name == kv::kVersions;
}

SlowWords::SlowWords(const kv::Call& call) {
  if (call.row != nullptr && call.row->name == kv::kExec) {
    add_transaction(call);
  } else {
    add_once(call);
    add_command(call, kSlowWordsMax - words_.size());
  }
}

// The request lacks the commands that the client's node has answered by itself, such as PING. They
// have their own entries in the slow log, and so has WATCH.
void SlowWords::add_transaction(const kv::Call& call) {
  constexpr std::size_t kFrameWords = 5;  // MULTI, the remark, EXEC and their separators
  constexpr std::size_t kCommandWordsMin = 8;
  auto commands = kv::parse_transaction(call.args).value_or(kv::Transaction()).commands;
  std::erase_if(commands, [](kv::Args words) { return words[0] == kv::kLocalReply; });
  const std::size_t room = kSlowWordsMax - kFrameWords - (call.words.size() - call.args.size());
  const std::size_t share = room / std::max<std::size_t>(commands.size(), 1);
  const std::size_t words_max = std::max(share, kCommandWordsMin + 1) - 1;
  const auto chosen = most_suspect(commands, room, words_max);

  add("MULTI", Kind::kName);
  add(kBetweenCommands, Kind::kName);
  for (const kv::Call& command : chosen | std::views::values) {
    add_command(command, words_max);
    add(kBetweenCommands, Kind::kName);
  }
  if (chosen.size() < commands.size()) {
    add(fmt::format("... ({} more commands)", commands.size() - chosen.size()), Kind::kName);
    add(kBetweenCommands, Kind::kName);
  }
  add_once(call);
  add("EXEC", Kind::kName);
}

void SlowWords::add_command(const kv::Call& call, std::size_t words_max) {
  // The remark about the words that were cut takes the place of the last word.
  const std::size_t kept = call.args.size() > words_max ? words_max - 1 : call.args.size();
  const std::size_t first = words_.size();
  std::vector<std::string_view> words = kv::without_passwords(call.row, call.args);
  if (words[0] == kv::kVersions) words[0] = "WATCH";
  for (const std::string_view word : words | std::views::take(kept)) add(word, Kind::kArgument);
  if (kept < words.size())
    add(fmt::format("... ({} more arguments)", words.size() - kept), Kind::kName);
  if (!call.is_valid()) {
    may_reveal_other_keys_ = true;
    return;
  }

  const kv::Command& row = *call.row;
  const std::size_t names = row.is_subcommand() && !row.is_internal() ? 2 : 1;
  for (std::size_t at = 0; at < std::min(names, kept); ++at) words_[first + at].kind = Kind::kName;
  bool has_keys = false;
  kv::for_each_key(row.keys, call.args, [&](std::size_t at) {
    has_keys = true;
    if (at < kept) {
      words_[first + at].kind = Kind::kKey;
    } else {
      may_reveal_other_keys_ = true;
    }
  });
  const bool finds_keys =
      row.has(kv::flag::kRunsScript | kv::flag::kKeyPatterns | kv::flag::kReadsPrefix);
  if (finds_keys || (!has_keys && call.args.size() > names)) may_reveal_other_keys_ = true;
}

void SlowWords::add_once(const kv::Call& call) {
  if (!call.once) return;
  add(call.words[0], Kind::kName);
  for (const std::string_view word :
       call.words.first(call.words.size() - call.args.size()).subspan(1))
    add(word, Kind::kArgument);
}

void SlowWords::add(std::string_view word, Kind kind) {
  const std::string_view text = word.substr(0, kSlowWordBytesMax);
  words_.push_back({std::string(text), word.size() - text.size(), kind});
}

std::vector<std::string> SlowWords::shown_to(const ReadableKeys& readable) const {
  const auto is_forbidden_key = [&](const Word& word) {
    if (word.kind != Kind::kKey) return false;
    return word.cut_bytes > 0 ? !readable.has_all_with_prefix(word.text) : !readable.has(word.text);
  };
  const bool hides_arguments =
      !readable.has_all() &&
      (may_reveal_other_keys_ || std::ranges::any_of(words_, is_forbidden_key));
  std::vector<std::string> shown;
  for (const Word& word : words_) {
    if (word.kind == Kind::kArgument ? hides_arguments : is_forbidden_key(word)) {
      shown.emplace_back(kv::kRedacted);
    } else if (word.cut_bytes > 0) {
      shown.push_back(word.text + "... (" + std::to_string(word.cut_bytes) + " more bytes)");
    } else {
      shown.push_back(word.text);
    }
  }
  return shown;
}

}  // namespace holdfast::frontend
