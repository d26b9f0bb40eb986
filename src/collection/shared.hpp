#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace holdfast::collection {

// Counts the owners of an object. Owners may be on different threads, since a snapshot may be read
// and destroyed on another thread than the one that changes the collection.
class Shared {
 public:
  Shared() = default;
  Shared(const Shared&) = delete;
  Shared& operator=(const Shared&) = delete;

  bool is_shared() const { return owners_.load(std::memory_order_acquire) > 1; }
  void add_owner() const { owners_.fetch_add(1, std::memory_order_relaxed); }
  // Returns true if there is no other owner left, so that the object must be destroyed.
  bool remove_owner() const {
    return !is_shared() || owners_.fetch_sub(1, std::memory_order_acq_rel) == 1;
  }

 private:
  mutable std::atomic<std::uint32_t> owners_{1};
};

// One owner of a T, which derives from Shared and has a static function destroy(T*).
template <class T>
class Ref {
 public:
  Ref() = default;
  // Takes over the ownership that comes with a new object.
  explicit Ref(T* object) : object_(object) {}
  Ref(const Ref& other) : object_(other.object_) {
    if (object_ != nullptr) object_->add_owner();
  }
  Ref(Ref&& other) noexcept : object_(std::exchange(other.object_, nullptr)) {}
  Ref& operator=(Ref other) noexcept {
    std::swap(object_, other.object_);
    return *this;
  }
  ~Ref() {
    if (object_ != nullptr && object_->remove_owner()) T::destroy(object_);
  }

  T* get() const { return object_; }
  T* operator->() const { return object_; }
  T& operator*() const { return *object_; }
  explicit operator bool() const { return object_ != nullptr; }

 private:
  T* object_ = nullptr;
};

}  // namespace holdfast::collection
