#include "collection/leaf.hpp"

#include <algorithm>
#include <new>

#include "base/checksum.hpp"
#include "base/work_meter.hpp"
#include "collection/block_size.hpp"
#include "collection/compaction.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

Ref<Blob> Blob::make(std::string_view bytes) {
  auto* blob = new (::operator new(sizeof(Blob) + bytes.size())) Blob();
  std::ranges::copy(bytes, reinterpret_cast<char*>(blob + 1));
  blob->size_ = bytes.size();
  blob->digest_ = checksum(bytes);
  return Ref<Blob>(blob);
}

Ref<Blob> Blob::make_common(std::string_view bytes) {
  Ref<Blob> blob = make(bytes);
  blob->is_common_ = true;
  return blob;
}

void Blob::destroy(Blob* blob) {
  blob->~Blob();
  ::operator delete(blob);
}

std::uint64_t Cell::digest() const {
  return checksum(bytes, (blob != nullptr ? blob->digest() : 0) + (mark ? 1 : 0));
}

// Only the bytes up to the first difference count as work.
bool Wanted::equals_long(std::string_view other) const {
  for (std::size_t at = 0; at < other.size(); at += kPieceBytes) {
    if (other.substr(at, kPieceBytes) != text_.substr(at, kPieceBytes)) return false;
    count_work(Effort::kCopy, kPieceBytes);
  }
  return true;
}

void Node::destroy(Node* node) {
  if (is_stub(*node)) {
    delete static_cast<Stub*>(node);
  } else if (node->level == 0) {
    Leaf::destroy(static_cast<Leaf*>(node));
  } else {
    delete static_cast<Inner*>(node);
  }
}

Leaf* Leaf::allocate(std::uint8_t tag, std::size_t bytes) {
  const std::size_t total = allocated_for(fixed_bytes(tag) + bytes);
  auto* leaf = new (::operator new(total)) Leaf(tag, total - fixed_bytes(tag));
  leaf->set_notes({});
  return leaf;
}

Ref<Node> Leaf::make(std::uint8_t tag) {
  return Ref<Node>(allocate(tag, 0));
}

void Leaf::destroy(Leaf* leaf) {
  leaf->disown_blobs(0, leaf->size);
  leaf->~Leaf();
  ::operator delete(leaf);
}

void Leaf::own_blobs(std::size_t begin, std::size_t end) {
  for (std::size_t i = begin; i < end; ++i) {
    if ((slot_at(i) & kHasBlob) == 0) continue;
    (*this)[i].blob->add_owner();
    ++blobs_;
  }
}

void Leaf::disown_blobs(std::size_t begin, std::size_t end) {
  for (std::size_t i = begin; i < end && blobs_ > 0; ++i) {
    if ((slot_at(i) & kHasBlob) == 0) continue;
    const Blob* blob = (*this)[i].blob;
    --blobs_;
    if (blob->remove_owner()) Blob::destroy(const_cast<Blob*>(blob));
  }
}

void Leaf::shift(std::size_t begin, std::size_t end, std::size_t change) {
  // The flags are above the offset, which stays in its bounds, so the sum does not change them.
  if (change == 0) return;
  char* const slots = slot_address(end) + 2;
  for (std::size_t i = 0; i < end - begin; ++i) {
    std::uint16_t slot;
    std::memcpy(&slot, slots + 2 * i, sizeof(slot));
    slot = static_cast<std::uint16_t>(slot + change);
    std::memcpy(slots + 2 * i, &slot, sizeof(slot));
  }
}

Leaf::BlobBytes Leaf::sum_blobs(std::size_t begin, std::size_t end) const {
  BlobBytes sum;
  for (std::size_t i = begin; i < end; ++i) {
    if (const Blob* blob = (*this)[i].blob) {
      sum.weight += blob->memory_bytes();
      sum.text += blob->view().size();
      if (!blob->is_common()) sum.memory += allocated_for(blob->memory_bytes());
    }
  }
  return sum;
}

void Leaf::replace(Ref<Node>& leaf, std::size_t index, std::size_t removed, const NewCell* added) {
  auto* from = static_cast<Leaf*>(leaf.get());
  const std::size_t old_size = from->size;
  const std::size_t old_bytes = from->begin_of(old_size);
  const std::size_t begin = from->begin_of(index);
  const std::size_t end = from->begin_of(index + removed);
  const std::size_t added_bytes = added != nullptr ? added->leaf_bytes() : 0;
  const std::size_t size = old_size - removed + (added != nullptr ? 1 : 0);
  const std::size_t needed = old_bytes - (end - begin) + added_bytes + 2 * size;

  Leaf* to = from;
  const bool is_shared = from->is_shared();
  if (is_shared || needed > from->capacity_ || needed + 64 < from->capacity_ / 2u) {
    to = allocate(from->tag, needed);
    std::memcpy(to->data(), from->data(), begin);
    std::memcpy(to->slot_address(index) + 2, from->slot_address(index) + 2, 2 * index);
  }
  if (!is_shared) {
    from->disown_blobs(index, index + removed);
    to->blobs_ = from->blobs_;
  }

  const std::size_t tail = old_size - index - removed;  // cells after the change
  std::memmove(to->data() + begin + added_bytes, from->data() + end, old_bytes - end);
  std::memmove(to->slot_address(size) + 2, from->slot_address(old_size) + 2, 2 * tail);
  to->size = static_cast<std::uint16_t>(size);
  to->shift(size - tail, size, added_bytes - (end - begin));
  if (is_shared && from->blobs_ > 0) {
    to->own_blobs(0, index);
    to->own_blobs(size - tail, size);
  }
  if (added != nullptr) {
    const Cell cell = added->cell();
    char* out = to->data() + begin;
    std::memcpy(out, cell.bytes.data(), cell.bytes.size());
    if (cell.blob != nullptr) {
      cell.blob->add_owner();
      ++to->blobs_;
      std::memcpy(out + cell.bytes.size(), &cell.blob, sizeof(cell.blob));
    }
    to->set_slot(index, (begin + added_bytes) | (cell.blob != nullptr ? kHasBlob : 0u) |
                            (cell.mark ? kMark : 0u));
  }
  if (to == from) return;
  if (!is_shared) from->size = 0;  // its blobs belong to the copy now
  leaf = Ref<Node>(to);
}

void Leaf::shrink(Ref<Node>& leaf) {
  const Leaf& old = as_leaf(*leaf);
  if (allocated_for(fixed_bytes(old.tag) + old.bytes_of(old.size)) == old.memory_bytes()) return;
  Ref<Node> smaller = copy(old.tag, {{&old, 0, old.size}});
  static_cast<Leaf&>(*smaller).set_notes(old.notes());
  leaf = std::move(smaller);
}

// The copy has the same capacity, because the nodes above it have counted that.
void Leaf::compact(Ref<Node>& leaf, Compaction& compaction, const RelinkTwin& relink_twin) {
  auto* self = static_cast<Leaf*>(leaf.get());
  if (compaction.should_move(self)) {
    auto* moved = new (::operator new(self->memory_bytes())) Leaf(self->tag, self->capacity_);
    std::memcpy(moved->data(), self->data(), self->capacity_);
    moved->size = std::exchange(self->size, 0);
    moved->blobs_ = self->blobs_;
    moved->set_notes(self->notes());
    self = moved;
    leaf = Ref<Node>(moved);
  }
  for (std::size_t i = 0; self->blobs_ > 0 && i < self->size; ++i) {
    const Cell cell = (*self)[i];
    if (cell.blob == nullptr || cell.blob->is_common()) continue;
    const bool is_shared = cell.blob->is_shared();
    if ((is_shared && !relink_twin) || !compaction.should_move(cell.blob)) continue;
    const Ref<Blob> copy = Blob::make(cell.blob->view());
    if (!is_shared || relink_twin(cell, *copy)) self->relink(i, *copy);
  }
}

void Leaf::relink(std::size_t index, const Blob& copy) {
  const Ref<Blob> old(const_cast<Blob*>((*this)[index].blob));
  const Blob* address = &copy;
  copy.add_owner();
  std::memcpy(data() + begin_of(index + 1) - sizeof(Blob*), &address, sizeof(Blob*));
}

Ref<Node> Leaf::copy(std::uint8_t tag, std::initializer_list<Run> runs) {
  std::size_t bytes = 0;
  for (const auto& [leaf, begin, end] : runs) {
    bytes += leaf->begin_of(end) - leaf->begin_of(begin) + 2 * (end - begin);
  }
  Leaf* to = allocate(tag, bytes);
  std::size_t used = 0;
  for (const auto& [leaf, begin, end] : runs) {
    const std::size_t first = leaf->begin_of(begin);
    const std::size_t length = leaf->begin_of(end) - first;
    const std::size_t size = to->size + (end - begin);
    std::memcpy(to->data() + used, leaf->data() + first, length);
    for (std::size_t i = begin; i < end; ++i) {
      to->set_slot(to->size + i - begin, leaf->slot_at(i) + used - first);
    }
    if (leaf->blobs_ > 0) to->own_blobs(to->size, size);
    to->size = static_cast<std::uint16_t>(size);
    used += length;
  }
  return Ref<Node>(to);
}

}  // namespace holdfast::collection
