#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/core/reply_items.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::kv {

// Builds a reply that is a list of strings. If the reply goes straight to a client, the strings are
// encoded as RESP at once (Reply::Encoded). Other receivers, such as scripts, get one object per
// item, which is slower.
class StringItems {
 public:
  // While this object lives, every StringItems on this thread encodes in `protocol`; see
  // Call::reply_protocol. The value is thread-local because most read handlers have no parameter
  // through which it could be passed.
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
