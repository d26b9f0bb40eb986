#include "kv/store/dirty_keys.hpp"

#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <deque>
#include <functional>

namespace holdfast::kv {

struct DirtyKeys::Queue {
  std::vector<std::string> prefixes;  // sorted; no element is a prefix of another
  std::deque<std::string> keys;
  // Views of the strings in `keys`, to detect duplicates.
  boost::unordered_flat_set<std::string_view, std::hash<std::string_view>> queued;
};

DirtyKeys::DirtyKeys() = default;
DirtyKeys::DirtyKeys(DirtyKeys&&) noexcept = default;
DirtyKeys& DirtyKeys::operator=(DirtyKeys&&) noexcept = default;
DirtyKeys::~DirtyKeys() = default;

void DirtyKeys::follow(std::vector<std::string> prefixes) {
  if (!is_following()) queue_ = std::make_unique<Queue>();
  std::vector<std::string>& shortest = queue_->prefixes;
  shortest.clear();
  std::ranges::sort(prefixes);
  for (std::string& prefix : prefixes) {
    if (shortest.empty() || !prefix.starts_with(shortest.back()))
      shortest.push_back(std::move(prefix));
  }
}

void DirtyKeys::note_all() {
  queue_.reset();
}

void DirtyKeys::add_if_covered(std::string_view key) {
  auto& [prefixes, keys, queued] = *queue_;
  const auto above = std::ranges::upper_bound(prefixes, key, std::less());
  if (above == prefixes.begin() || !key.starts_with(*std::prev(above))) return;
  if (!queued.contains(key)) queued.insert(keys.emplace_back(key));
}

std::size_t DirtyKeys::size() const {
  return is_following() ? queue_->keys.size() : 0;
}

std::string_view DirtyKeys::operator[](std::size_t i) const {
  return queue_->keys[i];
}

std::string DirtyKeys::take_oldest() {
  constexpr std::size_t kKeptBuckets = 8192;
  auto& [prefixes, keys, queued] = *queue_;
  queued.erase(keys.front());
  std::string key = std::move(keys.front());
  keys.pop_front();
  if (keys.empty() && queued.bucket_count() > kKeptBuckets) queued.rehash(0);
  return key;
}

}  // namespace holdfast::kv
