#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "kv/core/long_string.hpp"

namespace holdfast::kv {

// A value of the store. Short values are copied. The bytes of a long value are shared by the store
// and the replies that carry it, so a thousand pending GETs hold them only once. Changing one copy
// does not affect the others. Not thread-safe.
class Value {
 public:
  static constexpr std::size_t kSharedFrom = 4096;
  using Shared = std::shared_ptr<LongString>;

  Value() = default;
  explicit Value(std::string bytes) {
    if (bytes.size() < kSharedFrom) {
      bytes_ = std::move(bytes);
    } else {
      bytes_ = std::make_shared<const std::string>(std::move(bytes));
    }
  }

  explicit Value(Shared bytes) : bytes_(std::move(bytes)) {}

  // This is faster than to move a new string here.
  void assign(std::string_view bytes) {
    auto* own = std::get_if<std::string>(&bytes_);
    if (own != nullptr && bytes.size() < kSharedFrom) {
      own->resize_and_overwrite(
          bytes.size(), [&](char* to, std::size_t) { return bytes.copy(to, bytes.size()); });
    } else {
      *this = Value(std::string(bytes));
    }
  }

  std::string_view view() const {
    if (const auto* own = std::get_if<std::string>(&bytes_)) return *own;
    const auto* shared = std::get_if<Shared>(&bytes_);
    return shared != nullptr ? (*shared)->view() : *std::get<Computed>(bytes_);
  }
  std::size_t size() const { return view().size(); }

  // The heap memory that only this object holds: zero if its bytes are shared.
  std::size_t own_bytes() const {
    const auto* shared = std::get_if<Shared>(&bytes_);
    const auto* computed = std::get_if<Computed>(&bytes_);
    const bool has_others = (shared != nullptr && shared->use_count() > 1) ||
                            (computed != nullptr && computed->use_count() > 1);
    return has_others ? 0 : size();
  }

  bool operator==(const Value& other) const { return view() == other.view(); }

 private:
  using Computed = std::shared_ptr<const std::string>;  // long bytes that are not from the store

  std::variant<std::string, Shared, Computed> bytes_;
};

}  // namespace holdfast::kv
