#include "node/clients/input_backlog.hpp"

#include <utility>

namespace holdfast::node {

// Joins short reads into one chunk. Many tiny chunks would take far more memory than bytes() shows.
void InputBacklog::push(std::string_view bytes) {
  constexpr std::size_t kJoinedBytesMax = 16 << 10;
  if (chunks_.empty() || chunks_.back().size() + bytes.size() > kJoinedBytesMax) {
    chunks_.emplace_back();
  }
  chunks_.back() += bytes;
  bytes_ += bytes.size();
}

std::string InputBacklog::pop() {
  std::string chunk = std::move(chunks_.front());
  chunks_.pop_front();
  bytes_ -= chunk.size();
  return chunk;
}

void InputBacklog::clear() {
  chunks_.clear();
  bytes_ = 0;
}

void InputBacklog::set_stalled(Instant now, bool is_stalled) {
  if (!is_stalled) {
    stalled_since_.reset();
  } else if (!stalled_since_) {
    stalled_since_ = now;
  }
}

}  // namespace holdfast::node
