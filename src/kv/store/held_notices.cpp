#include "kv/store/held_notices.hpp"

#include <cstdint>

#include "base/codec.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::kv {
namespace {

enum class NoticeKind : std::uint8_t { kMessage, kShardMessage, kKey, kAllKeys };

}  // namespace

void HeldNotices::add_message(std::string_view channel, std::string_view text, bool is_sharded,
                              std::size_t position) {
  Writer out(encoded_);
  out.put(static_cast<std::uint8_t>(is_sharded ? NoticeKind::kShardMessage : NoticeKind::kMessage));
  out.put(std::uint64_t{position});
  out.put_bytes(channel);
  out.put_bytes(text);
}

void HeldNotices::add_change(std::optional<std::string_view> key) {
  Writer out(encoded_);
  out.put(static_cast<std::uint8_t>(key ? NoticeKind::kKey : NoticeKind::kAllKeys));
  if (key) out.put_bytes(*key);
}

void HeldNotices::count_message(std::size_t bytes) {
  constexpr std::size_t kOverheadBytes = 128;  // per message queued for a subscriber
  message_bytes_ += kOverheadBytes + bytes;
}

void HeldNotices::report_to(Notifier& notifier) const {
  for (Reader in(encoded_); !in.at_end();) {
    const auto kind = static_cast<NoticeKind>(in.u8());
    if (kind == NoticeKind::kAllKeys) {
      notifier.changed(std::nullopt);
    } else if (kind == NoticeKind::kKey) {
      notifier.changed(in.bytes());
    } else {
      notifier.position = in.u64();
      const std::string_view channel = in.bytes();
      notifier.published(channel, in.bytes(), kind == NoticeKind::kShardMessage);
    }
  }
}

void HeldNotices::clear() {
  constexpr std::size_t kReusedBytesMax = 64 << 10;
  encoded_.clear();
  if (encoded_.capacity() > kReusedBytesMax) encoded_.shrink_to_fit();
  message_bytes_ = 0;
}

}  // namespace holdfast::kv
