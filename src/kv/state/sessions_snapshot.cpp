#include "kv/state/sessions_snapshot.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

void SessionsSnapshot::add(Session& session) {
  items_.push_back({.live = &session, .copy = nullptr});
  session.snapshot_position = items_.size();
}

void SessionsSnapshot::copy(Session& session) {
  put_copy_at(std::exchange(session.snapshot_position, 0), session);
}

void SessionsSnapshot::take(Session& session) {
  put_copy_at(std::exchange(session.snapshot_position, 0), std::move(session));
}

void SessionsSnapshot::put_copy_at(std::size_t position, Session session) {
  CHECK(position > next_ && position <= items_.size());
  copied_bytes_ += kSessionBytes + session.reply_bytes;
  items_[position - 1] = {.live = nullptr,
                          .copy = std::make_unique<const Session>(std::move(session))};
}

bool SessionsSnapshot::put_next(std::size_t bytes, std::string& chunk) {
  const std::size_t begin = chunk.size();
  const bool has_more = next_ < items_.size();
  Writer out(chunk);
  const auto has_room = [&] { return chunk.size() == begin || chunk.size() - begin < bytes; };
  for (; next_ < items_.size() && has_room(); ++next_) {
    Item& item = items_[next_];
    if (item.live != nullptr) {
      put_session(*item.live, out);
      item.live->snapshot_position = 0;
    } else {
      put_session(*item.copy, out);
      copied_bytes_ -= kSessionBytes + item.copy->reply_bytes;
      item.copy = nullptr;
    }
  }
  return has_more;
}

}  // namespace holdfast::kv
