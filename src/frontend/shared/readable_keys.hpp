#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/acl/users.hpp"

namespace holdfast::frontend {

// The keys that a user's patterns allow it to read. This decides which names the user is shown when
// it has not named the keys itself, as in the slow log.
//
// REQUIRES: the user neither changes nor is destroyed while this object is in use.
class ReadableKeys {
 public:
  explicit ReadableKeys(const kv::User& user);
  // A user that was deleted may read no key.
  ReadableKeys(const kv::Users& users, std::string_view name);

  bool has_all() const { return has_all_; }
  bool has(std::string_view key) const;
  bool has_all_with_prefix(std::string_view prefix) const;
  // The user's key patterns, as in ACL GETUSER.
  std::vector<std::string> patterns() const;

 private:
  std::span<const kv::Selector> selectors_;
  bool has_all_ = false;
};

}  // namespace holdfast::frontend
