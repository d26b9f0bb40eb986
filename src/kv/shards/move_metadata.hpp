#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/session.hpp"

namespace holdfast::kv {

// The state that moves with some slots, besides their keys; see SealMove.
struct MoveMetadata {
  std::string feeds = {};  // see Feeds::encoded_of()
  std::vector<Session> sessions = {};
  std::string holds = {};  // see Holds::encoded(); the expiries are in Unix time

  // The encoding has the feeds as bytes, and then the sessions. If there are holds, a u64 zero,
  // which is the id of no session, and their bytes follow.
  std::string encoded() const;
  static std::optional<MoveMetadata> decode(std::string_view bytes);
};

}  // namespace holdfast::kv
