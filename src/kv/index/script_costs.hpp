#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/checksum.hpp"
#include "kv/core/command.hpp"

namespace holdfast::kv {

// Remembers how much indexing the recent calls of each script have caused. A script may change keys
// that it does not declare, so its arguments don't tell.
class ScriptCosts {
 public:
  // `args` are those of EVAL, EVALSHA or FCALL.
  static std::uint64_t id_of(std::uint32_t database, Args args) {
    return checksum(args[1], database);
  }

  // The estimate rises at once to a costly call's work, and falls by an eighth with each cheap
  // call.
  void note(std::uint64_t id, std::uint64_t work) {
    constexpr std::size_t kScriptsMax = 4096;
    if (by_id_.size() == kScriptsMax) by_id_.clear();
    const auto [known, is_new] = by_id_.try_emplace(id);
    const auto follow = [work](std::uint64_t& estimate) {
      estimate = std::max(work, estimate / 8 * 7);
    };
    follow(known->second);
    if (is_new) follow(of_new_ones_);
  }
  std::optional<std::uint64_t> find(std::uint64_t id) const {
    const auto known = by_id_.find(id);
    return known == by_id_.end() ? std::nullopt : std::optional(known->second);
  }
  // The same estimate for the first calls of all scripts. Some applications put their arguments
  // into the source, so each of their scripts is new, and resembles the ones before.
  std::uint64_t of_new_ones() const { return of_new_ones_; }

 private:
  std::map<std::uint64_t, std::uint64_t> by_id_;
  std::uint64_t of_new_ones_ = 0;
};

}  // namespace holdfast::kv
