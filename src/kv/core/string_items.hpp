#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/core/reply_items.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::kv {

// Collects a command's whole reply, whose items are all strings. If only a client will look at the
// reply, it becomes a Reply::Encoded, which needs no object for each item.
class StringItems {
 public:
  // Makes Call::reply_protocol known to every StringItems on this thread for the lifetime of this
  // object. It is thread-local for the same reason as ReplyLimit.
  class Encoding {
   public:
    explicit Encoding(std::optional<resp::Protocol> protocol)
        : outer_(std::exchange(protocol_, protocol)) {}
    ~Encoding() { protocol_ = outer_; }
    Encoding(const Encoding&) = delete;
    Encoding& operator=(const Encoding&) = delete;

   private:
    std::optional<resp::Protocol> outer_;
  };

  // Returns false if the reply is too long. Further items are ignored then.
  bool add(std::string_view text) {
    constexpr std::size_t kFirstBytes = 255;
    if (!protocol_) return items_.add(text);
    if (!items_.count_item(text.size())) return false;
    if (count_++ == 0) encoded_.reserve(kFirstBytes);
    resp::ReplyWriter(encoded_, *protocol_).bulk(text);
    return true;
  }

  Reply take_array() { return take(Reply::array, &resp::ReplyWriter::array, count_); }
  Reply take_set() { return take(Reply::set, &resp::ReplyWriter::set, count_); }
  Reply take_map() { return take(Reply::map, &resp::ReplyWriter::map, count_ / 2); }

 private:
  Reply take(Reply (*make)(std::vector<Reply>), void (resp::ReplyWriter::*begin)(std::size_t),
             std::size_t size) {
    if (!protocol_ || items_.is_too_long()) return items_.take(make);
    std::string head;
    resp::ReplyWriter writer(head, *protocol_);
    (writer.*begin)(size);
    encoded_.insert(0, head);
    return {Reply::Encoded{std::move(encoded_)}};
  }

  static inline thread_local constinit std::optional<resp::Protocol> protocol_;
  ReplyItems items_;
  std::string encoded_;
  std::size_t count_ = 0;  // number of items in encoded_
};

}  // namespace holdfast::kv
