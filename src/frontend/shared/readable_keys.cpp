#include "frontend/shared/readable_keys.hpp"

#include <algorithm>
#include <iterator>

namespace holdfast::frontend {

ReadableKeys::ReadableKeys(const kv::User& user) : selectors_(user.selectors()) {
  has_all_ = has_all_with_prefix("");
}

ReadableKeys::ReadableKeys(const kv::Users& users, std::string_view name) {
  if (const kv::User* user = users.find(name)) {
    *this = ReadableKeys(*user);
  } else {
    has_all_ = name == kv::kDefaultUser;
  }
}

bool ReadableKeys::has(std::string_view key) const {
  return has_all_ || std::ranges::any_of(selectors_, [&](const kv::Selector& selector) {
           return selector.may_use_key(key, {.reads = true});
         });
}

bool ReadableKeys::has_all_with_prefix(std::string_view prefix) const {
  return has_all_ || std::ranges::any_of(selectors_, [&](const kv::Selector& selector) {
           return selector.may_use_prefix(prefix, {.reads = true});
         });
}

std::vector<std::string> ReadableKeys::patterns() const {
  if (has_all_) return {"~*"};
  std::vector<std::string> all;
  for (const kv::Selector& selector : selectors_)
    std::ranges::move(selector.keys(), std::back_inserter(all));
  return all;
}

}  // namespace holdfast::frontend
