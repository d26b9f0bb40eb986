#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "collection/shared.hpp"

namespace holdfast::search {

// The number of a document within one index. It may differ between nodes, so no reply may depend on
// it.
using DocumentId = std::uint32_t;

// A value whose copies share their memory until one of them is edited.
template <class T>
class CopyOnWrite {
 public:
  explicit operator bool() const { return static_cast<bool>(box_); }
  const T& operator*() const { return box_->value; }
  const T* operator->() const { return &box_->value; }
  // Returns the value for writing. First creates it if there is none, or copies it if it is shared.
  T& edit() {
    if (!box_) box_ = collection::Ref<Box>(new Box());
    if (box_->is_shared()) box_ = collection::Ref<Box>(new Box(box_->value));
    return box_->value;
  }

 private:
  struct Box : collection::Shared {
    Box() : value() {}
    explicit Box(const T& other) : value(other) {}
    static void destroy(Box* box) { delete box; }
    T value;
  };

  collection::Ref<Box> box_;
};

// An array with a value for each document. A copy takes constant time.
template <class T>
class Column {
 public:
  // REQUIRES: edit() was called for this id or a higher one, so that the id's page exists.
  const T& operator[](DocumentId id) const { return (*(*pages_)[id / kPageSize])[id % kPageSize]; }
  T& edit(DocumentId id) {
    auto& pages = pages_.edit();
    while (pages.size() <= id / kPageSize) pages.emplace_back().edit();
    return pages[id / kPageSize].edit()[id % kPageSize];
  }

  std::uint64_t bytes() const { return pages_ ? pages_->size() * sizeof(Page) : 0; }
  // Frees one page, so that a large column can be destroyed gradually. Returns false if there was
  // no page left.
  bool drop_last_page() {
    if (bytes() == 0) return false;
    pages_.edit().pop_back();
    return true;
  }

 private:
  // The number of values in a page. A page of 256 values plus its reference count would fall into
  // the allocator's next size class.
  static constexpr DocumentId kPageSize = 255;
  using Page = std::array<T, kPageSize>;

  CopyOnWrite<std::vector<CopyOnWrite<Page>>> pages_;
};

}  // namespace holdfast::search
