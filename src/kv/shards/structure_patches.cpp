// A patch for a JSON document has u64 offset, u64 count of removed bytes, and then the added bytes.
// A patch for a Bloom filter has u32 layer, the LayerSize, u64 items, and then u32 index and u64
// value of each changed word.

#include "kv/shards/structure_patches.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace holdfast::kv {
namespace {

bool has_layers_of(const collection::Bloom& before, const collection::Bloom& after) {
  constexpr auto kSize = &collection::Bloom::Layer::size;
  return before.expansion() == after.expansion() && before.scales() == after.scales() &&
         before.count() <= after.count() &&
         std::ranges::equal(before.layers(), after.layers().first(before.count()), {}, kSize,
                            kSize);
}

// Writes the index and value of each changed word in the page. Returns the cost, for Patch::effort.
std::uint64_t put_changed_words(const collection::BitPages& before,
                                const collection::BitPages& after, std::uint64_t page,
                                Writer& out) {
  constexpr std::uint64_t kSharedPageEffort = 2, kChangedPageEffort = 24;
  if (before.shares_page(after, page)) return kSharedPageEffort;
  collection::BitPages::PageBuffer older_words, newer_words;
  const std::string_view older = before.page(page, older_words),
                         newer = after.page(page, newer_words);
  for (std::size_t at = 0; at < newer.size(); at += 8) {
    if (std::memcmp(&older[at], &newer[at], 8) == 0) continue;
    const std::uint64_t index = page * collection::BitPages::kPageWords + at / 8;
    out.put(static_cast<std::uint32_t>(index));
    out.put(after.word(index));
  }
  return kChangedPageEffort;
}

bool patch_filter(collection::Bloom& filter, Reader& in) {
  const std::uint32_t layer = in.u32();
  const auto size = collection::Bloom::LayerSize::get(in);
  if (!in.ok() || (layer == filter.count() && !filter.add_layer(size))) return false;
  if (!filter.set_items(layer, in.u64())) return false;
  while (!in.at_end()) {
    const std::uint32_t index = in.u32();
    if (index >= filter.bits(layer).words()) return false;
    filter.bits(layer).set_word(index, in.u64());
  }
  return in.ok();
}

}  // namespace

// If most of a JSON document has changed, no patches are made, and the document is sent again from
// the start. Patches bypass the move's rate limit, so they should stay small.
StructurePatches::StructurePatches(const Content& before, std::uint64_t held, const Content& after)
    : held_(type_of(before) == type_of(after) ? held : 0) {
  if (held_ == 0) return;
  if (const auto* document = find_in<json::Document>(after)) {
    const auto& found = difference_.emplace(*find_in<json::Document>(before), *document);
    unreported_effort_ = found.effort();
    if (found.bytes_left() > document->size() / 2) held_ = 0;
    return;
  }
  const auto& older = *std::get<std::unique_ptr<collection::Bloom>>(before);
  const auto& newer = *std::get<std::unique_ptr<collection::Bloom>>(after);
  old_layers_ = older.layers();
  new_layers_ = newer.layers();
  if (!has_layers_of(older, newer)) held_ = 0;
}

bool StructurePatches::is_done() const {
  return held_ == 0 || (difference_ ? difference_->is_done() : new_layers_.empty());
}

StructurePatches::Patch StructurePatches::next(std::size_t room) {
  return difference_ ? next_splice(*difference_, room) : next_words(room);
}

// Returns the next patch for a JSON document. The target has only the first held_ bytes so far. If
// a change extends to the end of those bytes, the patch just cuts the target's copy off where the
// change begins. No further patch is needed, because all text after the cut is sent later anyway.
StructurePatches::Patch StructurePatches::next_splice(json::Difference& difference,
                                                      std::size_t room) {
  constexpr std::size_t kAddedBytesMin = 256;
  auto [offset, removed, added] = difference.next(std::max(room, kAddedBytesMin));
  Patch patch{{}, std::exchange(unreported_effort_, 0)};
  if (offset + removed >= held_) {
    difference_.reset();
    if (offset >= held_) return patch;
    removed = held_ - offset;
    added.clear();
  }
  held_ = held_ - removed + added.size();
  Writer out(patch.bytes);
  out.put(offset);
  out.put(removed);
  out.put_raw(added);
  return patch;
}

// Returns the next patch for a Bloom filter, with changed 64-bit words of one layer. The patch for
// a new layer has only the layer's size and item count. CollectionSender::put_rest() sends the
// layer's bits later.
StructurePatches::Patch StructurePatches::next_words(std::size_t room) {
  constexpr std::uint64_t kEffortMax = 50'000;
  const collection::Bloom::Layer& layer = new_layers_.front();
  const auto has_more = [&] {
    return page_ < layer.bits.pages() &&
           layer_offset_ + page_ * collection::BitPages::kPageBytes < held_;
  };
  Patch patch;
  Writer out(patch.bytes);
  out.put(layer_);
  layer.size.put(out);
  out.put(layer.items);
  const std::size_t head_bytes = patch.bytes.size();
  for (; has_more() && patch.bytes.size() - head_bytes <= room && patch.effort < kEffortMax;
       ++page_)
    patch.effort += put_changed_words(old_layers_.front().bits, layer.bits, page_, out);
  const bool has_same_head = !old_layers_.empty() && old_layers_.front().items == layer.items;
  if (has_same_head && patch.bytes.size() == head_bytes) patch.bytes.clear();
  if (has_more()) return patch;
  ++layer_;
  layer_offset_ += layer.size.bytes();
  page_ = 0;
  new_layers_ = new_layers_.subspan(1);
  if (!old_layers_.empty()) old_layers_ = old_layers_.subspan(1);
  return patch;
}

bool patch_structure(Content& content, Reader& in) {
  if (auto* filter = find_in<collection::Bloom>(content)) return patch_filter(*filter, in);
  auto* document = find_in<json::Document>(content);
  const std::uint64_t offset = in.u64();
  const std::uint64_t removed = in.u64();
  return document != nullptr && in.ok() &&
         document->splice(offset, removed, in.raw(in.remaining()));
}

}  // namespace holdfast::kv
