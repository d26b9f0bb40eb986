#include "kv/store/key_journal.hpp"

#include <algorithm>
#include <ranges>

namespace holdfast::kv {

void KeyJournal::note_change(const EntryHandle& entry) {
  save(entry);
  count_copied_bytes(*entry);
}

// Estimates the bytes that a change copies to preserve the old value: a short string, or one tree
// leaf. Lists and streams change at their ends, so repeated changes hit leaves that are copied
// already. For these types, only the request's first change counts.
void KeyJournal::count_copied_bytes(const Entry& entry) {
  constexpr std::uint64_t kCopiedBytesMax = 2048;
  const bool copies = !has_changed(entry) || row_of(entry.type()).edits == Edits::kAnywhere;
  last_leaf_bytes_ = copies ? std::min(weight_of(entry), kCopiedBytesMax) : 0;
  replaced_bytes_ += last_leaf_bytes_;
}

// Saves a copy of the entry for the undo, at most once per request.
//
// If the request has changed the entry before, that change has saved either a copy or an inverse
// operation. So if inverses_ is empty, the copy must exist, and the lookup is skipped.
void KeyJournal::save(const EntryHandle& entry) {
  const bool is_first = !has_changed(*entry);
  if ((!is_first && inverses_.empty()) || saved_.entries.contains(entry->key())) return;
  saved_.entries.insert(entry.clone());
  if (is_first) saved_bytes_ += weight_of(*entry);
}

// Counts the bytes of a copy of the entry, although it makes no copy. Older releases do copy the
// entry, and all releases must agree on held_bytes(): it decides if a request runs out of memory.
void KeyJournal::before_change(const EntryHandle& entry, Inverse inverse) {
  count_copied_bytes(*entry);
  if (saved_.entries.contains(entry->key())) return;
  if (!has_changed(*entry)) saved_bytes_ += weight_of(*entry);
  inverses_.push_back({std::string(entry->key()), entry->revision(), std::move(inverse)});
}

void KeyJournal::apply_inverses(KeyTables& keys) {
  for (const InvertibleChange& change : inverses_ | std::views::reverse) {
    auto saved = saved_.entries.find(change.key);
    if (saved == saved_.entries.end()) {
      const KeyTables::Location location = keys.locate(change.key);
      CHECK(location.entry.has_value());
      saved = saved_.entries.insert((*location.entry)->clone()).first;
    }
    change.inverse(saved->edit());
    (*saved)->set_revision(change.revision);
  }
  inverses_.clear();
}

void KeyJournal::save_missing(std::string_view key) {
  saved_.entries.insert(EntryHandle(key, std::string_view()));
}

// A key that the request has both created and deleted needs no undo.
void KeyJournal::forget_if_new(std::string_view key) {
  const auto at = saved_.entries.find(key);
  if (at != saved_.entries.end() && (*at)->revision() == 0) saved_.entries.erase(at);
}

Sharing KeyJournal::save_patch(const Entry& entry, std::size_t offset, std::size_t length) {
  const auto* shared = std::get_if<Value::Shared>(&entry.content());
  if (shared == nullptr || shared->use_count() != 2) return Sharing::kWithNobody;
  const auto saved = saved_.entries.find(entry.key());
  if (saved == saved_.entries.end() || (*saved)->is_cold()) return Sharing::kWithNobody;
  const auto* saved_string = std::get_if<Value::Shared>(&(*saved)->content());
  if (saved_string == nullptr || *saved_string != *shared) return Sharing::kWithNobody;

  LongString& string = **shared;
  const std::string_view old = entry.view().substr(std::min(offset, string.size()), length);
  const std::size_t bytes = patch_bytes_ + sizeof(Patch) + old.size();
  if (bytes > string.size()) return Sharing::kWithNobody;  // copying the string is cheaper
  patch_bytes_ = bytes;
  saved_.patches.push_back(
      {&string, string.size(), std::min(offset, string.size()), std::string(old)});
  return Sharing::kWithJournal;
}

collection::Garbage& KeyJournal::garbage() {
  if (!garbage_.empty()) {
    had_garbage_ = true;
    garbage_ = {};
  }
  return garbage_;
}

// Discards the copies that were saved for the undo. That is normally quick, because a copy shares
// most tree nodes with the live collection. After a bulk removal, a copy may be the only owner of
// many nodes, so large copies go to `garbage`, to be freed later.
void KeyJournal::commit(collection::Garbage& garbage) {
  is_open_ = saves_keys_ = false;
  inverses_.clear();
  if (saved_.entries.empty() && saved_.removals.empty() && garbage_.empty() && !had_garbage_)
    return;
  if (std::exchange(had_garbage_, false) || !garbage_.empty()) {
    garbage.add(std::exchange(garbage_, {}));
    for (const EntryHandle& entry : saved_.entries) entry.discard_large(garbage);
  }
  if (!saved_.patches.empty()) saved_.patches = std::vector<Patch>();
  patch_bytes_ = 0;
  // Clearing a hash table takes time proportional to its capacity, so only a small one is reused.
  constexpr std::size_t kReusedMax = 128;
  if (saved_.entries.bucket_count() > kReusedMax) saved_.entries = Entries();
  saved_.entries.clear();
  saved_.removals.clear();
  if (saved_.removals.capacity() > kReusedMax) saved_.removals.shrink_to_fit();
}

KeyJournal::Saved KeyJournal::undo_patches() {
  const std::vector<Patch>& patches = saved_.patches;
  for (const Patch& patch : patches | std::views::reverse) {
    patch.string->resize(patch.size);
    patch.bytes.copy(patch.string->data() + patch.offset, patch.bytes.size());
  }
  for (const Patch& patch : patches) {
    LongString& string = *patch.string;
    if (string.capacity() / 2 > string.size()) string = LongString(string.view());
  }
  return std::exchange(*this, {}).saved_;
}

}  // namespace holdfast::kv
