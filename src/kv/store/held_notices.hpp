#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::kv {

class Notifier;

// Buffers, in order, the Pub/Sub messages and key changes of a request that may still be undone.
class HeldNotices {
 public:
  void add_message(std::string_view channel, std::string_view text, bool is_sharded,
                   std::size_t position);                // the command's index in its transaction
  void add_change(std::optional<std::string_view> key);  // nullopt: all keys
  // Adds a message's size to message_bytes(). Must be called even if this node has no subscriber
  // for the message, so that the total is equal on all replicas.
  void count_message(std::size_t bytes);
  std::size_t message_bytes() const { return message_bytes_; }

  // Delivers the buffered notices. REQUIRES: `notifier` is no longer buffering.
  void report_to(Notifier& notifier) const;
  void clear();

 private:
  std::string encoded_;
  std::size_t message_bytes_ = 0;
};

}  // namespace holdfast::kv
