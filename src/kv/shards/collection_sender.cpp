#include "kv/shards/collection_sender.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "kv/shards/moved_types.hpp"
#include "kv/shards/structure_patches.hpp"
#include "kv/store/shifted_times.hpp"

namespace holdfast::kv {

// Encoded as: u8 kind, u8 section.kind, bytes section.group, u64 number, and then the remainder.
struct CollectionChange {
  enum class Kind : std::uint8_t {
    kErase,   // erases the indexes [number, end); the remainder holds `end` as a u64
    kHead,    // the remainder is the collection's metadata (VersionPair::head)
    kInsert,  // the number is the index, and the remainder has the elements
    kCheck,   // the number is the digest of the collection
    kPatch,   // the remainder changes a JSON document or a Bloom filter; see StructurePatches
  };

  Kind kind = Kind::kCheck;
  ValueSection section = {};
  std::uint64_t number = 0;
  std::string_view remainder = {};

  void put(const Entry& entry, ChunkWriter& chunk) const {
    std::string bytes;
    Writer out(bytes);
    out.put(std::to_underlying(kind));
    out.put(std::to_underlying(section.kind));
    out.put_bytes(section.group);
    out.put(number);
    out.put_raw(remainder);
    chunk.put_change(entry, bytes);
  }

  static CollectionChange decode(Reader& in) {
    const CollectionChange change{
        Kind{in.u8()}, {ValueSection::Kind{in.u8()}, in.bytes()}, in.u64(), in.raw(in.remaining())};
    if (change.section.kind > ValueSection::Kind::kPending) in.fail();
    return change;
  }
};

namespace {

using collection::CellRange;
using collection::TreeDifference;

constexpr std::uint64_t kCollectionChangeBytes = 48;  // record overhead, excluding key and elements
// Erasures and patches are short to encode but slow to apply. So each erased element and each patch
// counts as this many extra bytes toward a chunk's size limit; see ChunkWriter::charge().
constexpr std::uint64_t kErasedElementBytes = 32;
constexpr std::uint64_t kPatchBytes = 256;

// put_erasure() and put_insertion() send as much of `range` as fits into the chunk, and shrink
// `range` accordingly.
void put_erasure(const Entry& entry, ValueSection section, CellRange& range, ChunkWriter& chunk) {
  std::uint64_t count = range.size();
  if (!erases_in_bulk(entry.type(), section)) {
    count = std::min(count, 1 + chunk.room() / kErasedElementBytes);
    chunk.charge(count * kErasedElementBytes);
  }
  std::string end;
  Writer(end).put(range.end);
  range.end -= count;
  CollectionChange{CollectionChange::Kind::kErase, section, range.end, end}.put(entry, chunk);
}

void put_insertion(const Entry& entry, ValueSection section, CellRange& range, ChunkWriter& chunk) {
  const std::uint64_t index = range.begin;
  const std::string elements = take_elements(entry.content(), section, range, chunk);
  CollectionChange{CollectionChange::Kind::kInsert, section, index, elements}.put(entry, chunk);
}

void put_patch(const Entry& entry, StructurePatches& patches, ChunkWriter& chunk) {
  const auto patch = patches.next(chunk.room());
  chunk.add_effort(patch.effort);
  if (patch.bytes.empty()) return;
  chunk.charge(kPatchBytes);
  CollectionChange{.kind = CollectionChange::Kind::kPatch, .remainder = patch.bytes}.put(entry,
                                                                                         chunk);
}

// The last change carries the key's expiry and revision, and lets the target compare the digests.
// A copy whose times were shifted has another digest, so it gets an empty insertion instead.
void put_last_change(const Entry& entry, ChunkWriter& chunk) {
  if (chunk.shift() && has_inner_times(entry.content())) {
    CollectionChange{.kind = CollectionChange::Kind::kInsert}.put(entry, chunk);
  } else {
    CollectionChange{.number = digest_of(entry.content())}.put(entry, chunk);
  }
}

std::uint64_t backlog_of_patches(StructurePatches patches, const Entry& entry,
                                 std::uint64_t& effort_left) {
  constexpr std::size_t kStepBytes = 64 << 10, kBytesInEffort = 16;
  std::uint64_t bytes = 0;
  while (!patches.is_done()) {
    if (effort_left == 0) return weight_of(entry);
    const auto patch = patches.next(kStepBytes);
    effort_left -= std::min(effort_left, patch.effort + patch.bytes.size() / kBytesInEffort);
    if (!patch.bytes.empty()) bytes += patch.bytes.size() + entry.key().size() + kPatchBytes;
  }
  return bytes + moved_count(entry.content()) - patches.held().value_or(0);
}

}  // namespace

// The edits that bring the target shard's copy of a collection from one version to the next.
// search() computes them incrementally, and then put_next() sends them.
class CollectionSender::Update {
 public:
  // The target shard has the first `held` elements of `before`. `after` must outlive this object.
  Update(EntryHandle before, std::uint64_t held, const Entry& after)
      : before_(std::move(before)),
        after_(after),
        pair_(pair_versions(before_->content(), after.content()).value_or(VersionPair())),
        held_(held),
        must_restart_(pair_.sections.empty()) {
    if (!pair_.head.empty()) edits_.push_back({CollectionChange::Kind::kHead});
    if (is_structure(after.type())) patches_.emplace(before_->content(), held, after.content());
  }

  bool is_found() const { return searched_ == pair_.sections.size(); }
  std::uint64_t search();  // compares some more, and returns the cost in cell comparisons

  // Returns how many elements the target shard will have after the edits, or nullopt if the whole
  // collection must be sent again. This function and the following ones require is_found().
  std::optional<std::uint64_t> held() const {
    if (patches_) return patches_->held();
    return must_restart_ ? std::nullopt : std::optional(held_);
  }
  std::uint64_t bytes_with_rest() const;
  bool is_sent() const { return patches_ ? patches_->is_done() : must_restart_ || edits_.empty(); }
  void put_next(ChunkWriter& chunk);

  void discard(collection::Garbage& garbage) { before_.discard_large(garbage); }

 private:
  struct Edit {
    CollectionChange::Kind kind = CollectionChange::Kind::kHead;
    std::size_t section = 0;  // an index of VersionPair::sections
    CellRange range = {};
  };

  void add_edits(const std::vector<TreeDifference::Splice>& splices);

  EntryHandle before_;
  const Entry& after_;
  VersionPair pair_;
  std::uint64_t held_;
  bool must_restart_;
  std::size_t searched_ = 0;  // number of sections compared so far
  std::optional<TreeDifference> difference_;
  // The erasures come first, from the highest index down, and then the insertions, from the lowest
  // index up. In this order, no edit shifts the indexes that a later edit uses.
  std::deque<Edit> edits_;
  std::optional<StructurePatches> patches_;  // replaces edits_ for JSON and Bloom filters
};

std::uint64_t CollectionSender::Update::search() {
  const VersionPair::Trees& trees = pair_.sections[searched_];
  if (!difference_) difference_.emplace(trees.before, trees.after, trees.digest_of);
  if (!difference_->is_complete()) return difference_->step();
  add_edits(difference_->splices());
  difference_.reset();
  ++searched_;
  return std::exchange(pair_.effort, 0);
}

// Turns the differences between the two versions into edits. The target may have only a prefix of
// the collection. Elements beyond that prefix need no edit, because put_rest() sends them later.
void CollectionSender::Update::add_edits(const std::vector<TreeDifference::Splice>& splices) {
  const bool is_main = searched_ == 0;
  const std::uint64_t end = is_main ? held_ : UINT64_MAX;
  std::uint64_t erased = 0, inserted = 0;
  for (auto [removed, added] : splices) {
    if (removed.begin >= end) break;
    removed.end = std::min(removed.end, end);
    erased += removed.size();
    if (!removed.empty()) edits_.push_front({CollectionChange::Kind::kErase, searched_, removed});
    if (removed.end == end || added.empty()) continue;
    inserted += added.size();
    edits_.push_back({CollectionChange::Kind::kInsert, searched_, added});
  }
  if (!is_main) return;
  must_restart_ = erased == held_ && !may_be_empty(after_.type());
  held_ = held_ - erased + inserted;
}

std::uint64_t CollectionSender::Update::bytes_with_rest() const {
  if (must_restart_) return weight_of(after_);
  std::uint64_t bytes =
      pair_.head.size() + (edits_.size() + 2) * (kCollectionChangeBytes + after_.key().size()) +
      bytes_of_cells(pair_.sections.front().after, {held_, count_in(after_.content())});
  for (const Edit& edit : edits_) {
    const VersionPair::Trees& trees = pair_.sections[edit.section];
    if (edit.kind == CollectionChange::Kind::kInsert) {
      bytes += bytes_of_cells(trees.after, edit.range);
    } else if (!erases_in_bulk(after_.type(), trees.section)) {
      bytes += kErasedElementBytes * edit.range.size();
    }
  }
  return bytes;
}

void CollectionSender::Update::put_next(ChunkWriter& chunk) {
  if (patches_) return put_patch(after_, *patches_, chunk);
  Edit& edit = edits_.front();
  const ValueSection section = pair_.sections[edit.section].section;
  if (edit.kind == CollectionChange::Kind::kErase) {
    put_erasure(after_, section, edit.range, chunk);
  } else if (edit.kind == CollectionChange::Kind::kInsert) {
    put_insertion(after_, section, edit.range, chunk);
  } else {
    CollectionChange{.kind = edit.kind, .remainder = pair_.head}.put(after_, chunk);
  }
  if (edit.range.empty()) edits_.pop_front();
}

CollectionSender::CollectionSender(const Entry& entry) : version_(resident_copy(entry)) {}
CollectionSender::~CollectionSender() = default;

void CollectionSender::update(const Entry& entry) {
  if (update_ || !held_) return;
  EntryHandle before = std::exchange(version_, resident_copy(entry));
  update_ = std::make_unique<Update>(std::move(before), *held_, *version_);
}

// Creates the key at the target with the smallest possible value: only the header if the type may
// be empty, a few bytes for a large JSON document or Bloom filter, and otherwise one element.
void CollectionSender::put_start(ChunkWriter& chunk) {
  std::string piece;
  const std::uint64_t next = put_piece(version_->content(), 0, 0, piece);
  chunk.put_value(*version_, piece);
  const Type type = version_->type();
  held_ = may_be_empty(type) ? 0U : 1U;
  if (is_structure(type)) held_ = next;
  if (may_be_empty(type))
    update_ = std::make_unique<Update>(EntryHandle("", make_content(type)), 0U, *version_);
}

bool CollectionSender::put_changes(ChunkWriter& chunk, collection::Garbage& garbage) {
  while (update_ || !held_) {
    if (chunk.is_full()) return false;
    if (!update_) {
      put_start(chunk);
    } else if (!update_->is_found()) {
      chunk.add_effort(update_->search());
    } else if (!update_->is_sent()) {
      update_->put_next(chunk);
    } else {
      held_ = update_->held();
      update_->discard(garbage);
      update_.reset();
    }
  }
  return true;
}

bool CollectionSender::put_rest(ChunkWriter& chunk) {
  CellRange rest{held_.value_or(0), moved_count(version_->content())};
  std::uint64_t left = rest_left_.value_or(rest.size());
  if (!rest.empty() && !chunk.is_full()) {
    const std::uint64_t first = rest.begin;
    put_insertion(*version_, {}, rest, chunk);
    left -= std::min(left, rest.begin - first);
    held_ = rest.begin;
  }
  if (rest.empty()) put_last_change(*version_, chunk);
  const bool is_done = rest.empty() || left == 0;
  rest_left_ = is_done ? std::nullopt : std::optional(left);
  return is_done;
}

void CollectionSender::fetch_rest(std::size_t bytes, ValueHold& parts) const {
  if (!version_->has_parts()) return;
  const collection::Node* cells = version_->cells();
  const std::uint64_t begin = held_.value_or(0);
  const std::uint64_t last = cells_within(cells, weight_before(cells, begin) + bytes);
  loaded_values_of_parts(*version_).note_user(version_->key());
  for_each_part(cells, {begin, std::max(begin, last) + 1}, [&](const PartStub& part, CellRange) {
    parts.add(part.record());
    return true;
  });
}

std::uint64_t CollectionSender::backlog(const Entry& entry, std::uint64_t& effort_left) const {
  if (entry.is_cold()) effort_left -= std::min(effort_left, entry.value_weight());  // for the load
  if (update_ || !held_ || effort_left == 0) return weight_of(entry);
  if (is_structure(entry.type()))
    return backlog_of_patches({version_->content(), *held_, entry.content()}, entry, effort_left);
  Update trial(version_.clone(), *held_, entry);
  while (!trial.is_found() && effort_left > 0) effort_left -= std::min(effort_left, trial.search());
  return trial.is_found() ? trial.bytes_with_rest() : weight_of(entry);
}

void CollectionSender::discard(collection::Garbage& garbage) {
  if (update_) update_->discard(garbage);
  version_.discard_large(garbage);
}

bool may_load_parts(const Entry& entry, std::string_view change) {
  Reader in(change);
  const auto [kind, section, number, remainder] = CollectionChange::decode(in);
  if (section.kind != ValueSection::Kind::kMain) return false;
  return kind == CollectionChange::Kind::kErase ||
         (kind == CollectionChange::Kind::kInsert && number != entry.count());
}

bool change_collection(const EntryHandle& entry, std::string_view change,
                       collection::Garbage& garbage) {
  Reader whole(change);
  const auto [kind, section, number, remainder] = CollectionChange::decode(whole);
  if (!whole.ok() || entry->type() == Type::kString) return false;
  Reader in(remainder);
  switch (kind) {
    case CollectionChange::Kind::kErase:
      return erase_elements(entry.edit(), section, {number, in.u64()}, garbage) && in.finished();
    case CollectionChange::Kind::kHead:
      return set_head(entry.edit(), in, garbage);
    case CollectionChange::Kind::kInsert:
      return insert_elements(entry.edit(), section, number, in);
    case CollectionChange::Kind::kPatch:
      return patch_structure(entry.edit(), in);
    case CollectionChange::Kind::kCheck:
      return digest_of(entry->content()) == number;
  }
  return false;
}

}  // namespace holdfast::kv
