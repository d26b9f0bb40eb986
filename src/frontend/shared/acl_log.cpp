#include "frontend/shared/acl_log.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::frontend {

void AclLog::add(Entry entry, std::size_t length_max) {
  constexpr Duration kSameWithin = std::chrono::minutes(1);
  constexpr std::size_t kTextMax = 1024;  // bytes; a key or a name may be much longer
  entry.object = entry.object.substr(0, kTextMax);
  entry.user = entry.user.substr(0, kTextMax);
  entry.client = entry.client.substr(0, 4 * kTextMax);
  const auto known = std::ranges::find_if(entries_, [&](const Entry& earlier) {
    return earlier.reason == entry.reason && earlier.context == entry.context &&
           earlier.object == entry.object && earlier.user == entry.user &&
           entry.at - earlier.at <= kSameWithin;
  });
  ++counts_[entry.reason];
  entry.id = known == entries_.end() ? next_id_++ : known->id;
  entry.first_at = known == entries_.end() ? entry.at : known->first_at;
  if (known != entries_.end()) {
    entry.count += known->count;
    entries_.erase(known);
  }
  entries_.push_front(std::move(entry));
  if (entries_.size() > length_max) entries_.resize(length_max);
}

}  // namespace holdfast::frontend
