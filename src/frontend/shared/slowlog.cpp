#include "frontend/shared/slowlog.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "kv/request/transaction.hpp"

namespace holdfast::frontend {

std::string to_string(const TimeSpent& spent) {
  return fmt::format("waiting {} us, disk {} us, quorum {} us, apply {} us", spent.waiting.count(),
                     spent.disk.count(), spent.quorum.count(), spent.applying.count());
}

void SlowLog::add(Entry entry, std::size_t length_max) {
  entry.id = next_id_++;
  entries_.push_front(std::move(entry));
  if (entries_.size() > length_max) entries_.resize(length_max);
}

SlowWords::SlowWords(const kv::Command* row, kv::Args args) {
  constexpr std::size_t kWordsMax = 32;
  constexpr std::size_t kBytesMax = 128;
  // The remark about the words that were cut takes the place of the last word.
  const std::size_t kept = args.size() > kWordsMax ? kWordsMax - 1 : args.size();
  cut_words_ = args.size() - kept;
  const std::vector<std::string_view> words = kv::without_passwords(row, args);
  for (const std::string_view word : words | std::views::take(kept)) {
    const std::string_view text = word.substr(0, kBytesMax);
    words_.push_back({std::string(text), word.size() - text.size()});
  }
  kv::Call call = kv::parse_logged_call(args);
  if (call.row == nullptr) call = {.words = args, .row = row, .args = args};
  if (call.once) words_.front().kind = Kind::kName;
  classify(call, args);
}

void SlowWords::classify(const kv::Call& call, kv::Args all) {
  if (!call.is_valid()) {
    may_reveal_other_keys_ = true;
    return;
  }
  const kv::Command& row = *call.row;
  const auto first = static_cast<std::size_t>(call.args.data() - all.data());
  const std::size_t names = row.is_subcommand() && !row.is_internal() ? 2 : 1;
  for (std::size_t at = first; at < std::min(first + names, words_.size()); ++at)
    words_[at].kind = Kind::kName;
  if (const auto transaction = kv::parse_transaction(call.args)) {
    for (std::size_t i = 0; i < transaction->watches.size(); ++i) note_key(first + 2 + 2 * i);
    for (const kv::Args words : transaction->commands) classify(kv::parse_logged_call(words), all);
    return;
  }
  bool has_keys = false;
  kv::for_each_key(row.keys, call.args, [&](std::size_t at) {
    has_keys = true;
    note_key(first + at);
  });
  const bool finds_keys =
      row.has(kv::flag::kRunsScript | kv::flag::kKeyPatterns | kv::flag::kReadsPrefix);
  if (finds_keys || (!has_keys && call.args.size() > names)) may_reveal_other_keys_ = true;
}

void SlowWords::note_key(std::size_t position) {
  if (position < words_.size()) {
    words_[position].kind = Kind::kKey;
  } else {
    may_reveal_other_keys_ = true;
  }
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
  if (cut_words_ > 0) shown.push_back("... (" + std::to_string(cut_words_) + " more arguments)");
  return shown;
}

}  // namespace holdfast::frontend
