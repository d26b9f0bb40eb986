#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/core/common_replies.hpp"

namespace holdfast::kv {

// Collects the items of a long reply. A command that would reply with more than the limit gets an
// error instead.
class ReplyItems {
 public:
  ReplyItems() = default;
  // For write commands, which must build their reply before they change anything.
  explicit ReplyItems(std::size_t replied_bytes_max)
      : bytes_max_(std::min(ReplyLimit::bytes(), replied_bytes_max)) {}

  // Returns false if the reply is too long. Further items are ignored then.
  bool add(std::string_view text) {
    if (!make_room(text.size())) return false;
    items_.emplace_back().value.emplace<Reply::Bulk>().bytes.assign(text);
    return true;
  }
  bool add(double number) { return add(0, Reply::number(number)); }
  bool add_null() { return add(0, Reply::null()); }
  // For an item that is not a string, such as an array.
  bool add(Reply item) { return add(full_bytes(item), std::move(item)); }
  // Counts an item towards the limit, but does not keep it.
  bool count_item(std::size_t bytes) {
    constexpr std::size_t kItemBytes = 16;  // so that very many short items reach the limit, too
    bytes_ += bytes + kItemBytes;
    return !is_too_long();
  }

  const std::vector<Reply>& items() const { return items_; }
  bool is_empty() const { return items_.empty(); }
  bool is_too_long() const { return bytes_ > bytes_max_; }
  Reply error() const {
    return bytes_max_ < ReplyLimit::bytes() ? transaction_replies_too_long() : reply_too_long();
  }

  // `make` is Reply::array, Reply::set, Reply::map or Reply::pairs.
  Reply take(Reply (*make)(std::vector<Reply>)) {
    return is_too_long() ? error() : make(std::move(items_));
  }

 private:
  bool add(std::size_t bytes, Reply&& item) {
    if (!make_room(bytes)) return false;
    items_.push_back(std::move(item));
    return true;
  }
  bool make_room(std::size_t bytes) {
    if (!count_item(bytes)) return false;
    // Items take long to move, so a short reply grows in larger steps than a vector would.
    if (items_.empty()) items_.reserve(20);
    if (items_.size() == 20) items_.reserve(256);
    return true;
  }

  std::size_t bytes_max_ = ReplyLimit::bytes();
  std::size_t bytes_ = 0;
  std::vector<Reply> items_;
};

}  // namespace holdfast::kv
