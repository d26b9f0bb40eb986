#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "base/integer.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

// How a command uses a key. kUseTraits has a row for each, in this order.
enum class Use : std::uint8_t {
  kLook,  // learns only whether the key exists, or its size or type
  kRead,
  kReadAndCache,  // PFCOUNT, which changes its key in Redis
  kInsert,
  kUpdate,
  kRemove,  // a part of the value
  kReadInsert,
  kReadUpdate,
  kTake,  // removes a part of the value, and replies with it
  kCreate,
  kOverwrite,
  kDelete,
};
struct UseTraits {
  std::string_view flags;  // as in COMMAND GETKEYSANDFLAGS
  bool reads = false;      // needs the right %R
  bool writes = false;     // needs the right %W
  bool takes_out = false;
};
inline constexpr std::array<UseTraits, 12> kUseTraits{{
    {"RO"},
    {"RO access", true},
    {"RW access", true},
    {"RW insert", false, true},
    {"RW update", false, true},
    {"RW delete", false, true, true},
    {"RW access insert", true, true},
    {"RW access update", true, true},
    {"RW access delete", true, true, true},
    {"OW insert", false, true},
    {"OW update", false, true},
    {"RM delete", false, true, true},
}};
constexpr const UseTraits& traits_of(Use use) {
  return kUseTraits[static_cast<std::size_t>(use)];
}

// The positions of the keys among the arguments, and how the command uses the keys.
struct Keys {
  int first = 0;  // position of the first key; 0: there are none
  int last = 0;   // position of the last key; negative: from the end
  int step = 0;
  Use use = Use::kLook;
  std::optional<Use> later_use = {};  // of the keys after the first, if it differs
  // Position of the argument that tells how many keys follow it; 0: there is none. If there is one,
  // only the first key is before it.
  int count_at = 0;
  int counted_step = 1;  // the distance between the keys that follow `count_at`
  // The keys are the first half of the arguments after this word, which is in lower case. It is not
  // before the position `after_from`. Empty: there is no such word.
  std::string_view after = {};
  int after_from = 0;
  bool may_store = false;         // another key may follow the word STORE or STOREDIST
  Use (*use_in)(Args args) = {};  // for a command whose calls mostly do less than `use` says

  // Whether the first argument is the only key.
  constexpr bool has_only_one() const {
    return first == 1 && last == 1 && count_at == 0 && after.empty() && !may_store;
  }
  constexpr Use use_at(std::size_t position) const {
    return position == static_cast<std::size_t>(first) ? use : later_use.value_or(use);
  }
  Use use_at(std::size_t position, Args args) const {
    return use_in != nullptr ? use_in(args) : use_at(position);
  }
};

inline bool is_store_option(std::string_view word) {
  return same_word(word, "store") || same_word(word, "storedist");
}

// Calls visit(position) for each key in `args`.
// If arguments are missing, so that the command will be refused, some keys may be left out.
template <class Visit>
void for_each_key(const Keys& keys, Args args, Visit visit) {
  if (const auto count_at = static_cast<std::size_t>(keys.count_at); count_at != 0) {
    if (args.size() <= count_at) return;
    const std::size_t others = args.size() - count_at - 1;
    const auto count = parse_unsigned<std::size_t>(args[count_at]);
    const auto step = static_cast<std::size_t>(keys.counted_step);
    if (!count || *count > others / step) return;  // the command will be refused
    if (keys.first > 0) visit(static_cast<std::size_t>(keys.first));
    for (std::size_t i = 0; i < *count; ++i) visit(count_at + 1 + i * step);
    return;
  }
  if (!keys.after.empty()) {
    // The names of a consumer group and its consumer may be equal to the keyword.
    std::size_t at = 1;
    while (at < args.size() && !same_word(args[at], keys.after)) {
      at += same_word(args[at], "group") ? 3u : 1u;
    }
    const std::size_t others = args.size() - std::min(at + 1, args.size());
    for (std::size_t left = others / 2; left > 0; --left) visit(++at);
    return;
  }
  if (keys.first <= 0) return;
  const auto count = static_cast<int>(args.size());
  const int last = keys.last < 0 ? count + keys.last : std::min(keys.last, count - 1);
  const int step = std::max(keys.step, 1);
  for (int at = keys.first; at <= last; at += step) visit(static_cast<std::size_t>(at));
  if (!keys.may_store) return;
  for (auto at = static_cast<std::size_t>(last + 1); at + 1 < args.size(); ++at) {
    if (is_store_option(args[at])) visit(at + 1);
  }
}

}  // namespace holdfast::kv
