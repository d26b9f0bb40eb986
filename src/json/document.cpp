#include "json/document.hpp"

#include <algorithm>
#include <vector>

#include "base/work_meter.hpp"
#include "collection/tree.hpp"
#include "json/parser.hpp"
#include "json/rope_builder.hpp"
#include "json/value.hpp"

namespace holdfast::json {
namespace {

// Defragments the subtree of `block`. Compaction counts its progress in cells, the elements of a
// collection's tree. A document has no cells, so each byte of its text counts as one.
void compact_block(BlockRef& block, collection::Compaction& compaction) {
  if (!compaction.enters(*block, block->bytes)) return;
  if (compaction.should_move(block.get())) {
    block = block->is_leaf() ? Block::make_leaf(block->text(), block->before)
                             : Block::make_parent(block->children(), block->names());
  }
  if (block->is_leaf()) compaction.pass(block->bytes);
  for (BlockRef& child : block->children()) compact_block(child, compaction);
}

}  // namespace

Document Document::of(std::string_view compact) {
  count_work(Effort::kJsonChange, compact.size());
  if (!compact.empty() && compact.size() <= Block::kLeafBytesMax)
    return Document(Block::make_leaf(compact, {}));
  RopeBuilder builder;
  builder.append(compact);
  return Document(builder.finish());
}

std::expected<Document, std::string> Document::parse(std::string_view text) {
  if (const auto parsed = to_compact(text, {.names_causes = false})) return of(parsed->text);
  // Parse again to get a detailed error. `uncounted` keeps this second pass from counting as work.
  // Older releases parsed only once, and RESTORE must cost the same work on all replicas. (The
  // error text may differ between them, because RESTORE does not show it.)
  const WorkMeter uncounted;
  return std::unexpected(to_compact(text).error());
}

Value Document::root() const {
  return Value(blocks());
}

std::string Document::text() const {
  return root().text();
}

void Document::discard(collection::Garbage& garbage) {
  if (!blocks_) return;
  garbage.add_steps([left = std::vector{std::move(blocks_)}]() mutable {
    const BlockRef block = std::move(left.back());
    left.pop_back();
    if (!block->is_shared()) std::ranges::move(block->children(), std::back_inserter(left));
    return !left.empty();
  });
}

void Document::compact(collection::Compaction& compaction) {
  if (blocks_) compact_block(blocks_, compaction);
}

std::uint64_t Document::put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const {
  const std::uint64_t end = next + std::min(std::max<std::uint64_t>(bytes, 1), size() - next);
  append_range(blocks(), {static_cast<std::uint32_t>(next), static_cast<std::uint32_t>(end)},
               piece);
  return end == size() ? 0 : end;
}

bool Document::splice(std::uint64_t offset, std::uint64_t removed, std::string_view added) {
  if (offset > size() || removed > size() - offset) return false;
  if (size() - removed + added.size() > kBytesMax) return false;
  RopeBuilder builder;
  builder.append(blocks_, {0, static_cast<std::uint32_t>(offset)});
  builder.append(added);
  blocks_ = builder.finish(blocks_, static_cast<std::uint32_t>(offset + removed));
  return true;
}

}  // namespace holdfast::json
