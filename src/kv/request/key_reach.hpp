#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/core/call.hpp"

// Finds the keys that a request touches, without executing it. Database numbers are ignored. A
// command whose effects are not known here is assumed to touch every key.
namespace holdfast::kv {

using KeyVisitor = std::function<void(std::string_view)>;

// Visits the keys that `read` names. Returns false if its reply may depend on anything besides
// those keys and the time.
bool for_each_read_key(const Call& read, const KeyVisitor& visit);

// Visits the keys that a log entry may write, and returns the entry's cluster time (zero for an
// empty entry). Returns nullopt if the entry may do more than write the visited keys. Appends to
// feeds and the expiry of keys are ignored throughout. `words` is a scratch buffer.
std::optional<std::uint64_t> for_each_written_key(std::string_view entry,
                                                  std::vector<std::string_view>& words,
                                                  const KeyVisitor& visit);

}  // namespace holdfast::kv
