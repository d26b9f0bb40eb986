#include "kv/store/removed_keys.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/checksum.hpp"

namespace holdfast::kv {

RemovedKeys::Key RemovedKeys::key_of(std::string_view name, std::uint64_t revision) {
  return {checksum(name), revision};
}

void RemovedKeys::add(Key key) {
  if (key.revision <= unnamed_revision_) return;
  keys_.push_back(key);
  maybe_forget();
}

// Forgets old keys once there are twice as many as must be kept. Erasing them one by one would
// shift the whole vector each time.
void RemovedKeys::maybe_forget() {
  if (keys_.size() - size_before_step_ < 2 * kKept) return;
  const std::ranges::subrange old(keys_.begin() + static_cast<std::ptrdiff_t>(size_before_step_),
                                  keys_.end() - kKept);
  for (const Key& key : old) unnamed_revision_ = std::max(unnamed_revision_, key.revision);
  keys_.erase(old.begin(), old.end());
}

bool RemovedKeys::may_have(std::string_view name, std::uint64_t revision) const {
  const Key wanted = key_of(name, revision);
  return unnamed_revision_ > revision || std::ranges::any_of(keys_, [&](const Key& key) {
           return key.hash == wanted.hash && key.revision > revision;
         });
}

void RemovedKeys::undo_step() {
  keys_.resize(std::exchange(size_before_step_, 0));
  unnamed_revision_ = unnamed_before_step_;
}

std::uint64_t RemovedKeys::digest() const {
  std::uint64_t sum = unnamed_revision_;
  for (const Key& key : keys_) sum = checksum({}, sum + key.hash) + key.revision;
  return sum;
}

void RemovedKeys::encode(Writer& out) const {
  out.put(unnamed_revision_);
  out.put(static_cast<std::uint32_t>(keys_.size()));
  for (const Key& key : keys_) {
    out.put(key.hash);
    out.put(key.revision);
  }
}

RemovedKeys RemovedKeys::decode(std::uint64_t last_revision, Reader& in) {
  RemovedKeys removed;
  removed.unnamed_revision_ = in.u64();
  const auto count = in.u32();
  if (removed.unnamed_revision_ > last_revision || count >= 2 * kKept) in.fail();
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    removed.keys_.push_back({.hash = in.u64(), .revision = in.u64()});
    if (removed.keys_.back().revision > last_revision) in.fail();
  }
  return removed;
}

}  // namespace holdfast::kv
