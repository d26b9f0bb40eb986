#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "collection/consumer_groups.hpp"
#include "collection/parted_tree.hpp"
#include "collection/recent_names.hpp"
#include "collection/stream_id.hpp"

namespace holdfast::collection {

// A log of entries, sorted by id, with consumer groups. Every function takes O(log n), besides its
// output. digest(), discard() and put_piece() also take time for each group.
class Stream {
 public:
  using Cells = PartedTree<Order::kEntries>;

  // The fields of an entry. Valid until the stream changes, or another of its parts is loaded.
  class Fields {
   public:
    // `values` is a sequence of packed strings. If `names` is empty, each value has its name before
    // it. `has_numbers` tells the form of `values`; see EntryCell.
    Fields(std::string_view names, std::string_view values, bool has_numbers = false)
        : names_(names), values_(values), has_numbers_(has_numbers) {}

    // Calls visit(name, value) for each field. Both are valid only during that call.
    template <class Visit>
    void visit(const Visit& visit) const {
      std::string_view names = names_, values = values_;
      while (!values.empty()) {
        const Text name = names_.empty() ? take(values) : Text(EntryCell::take_plain(names));
        visit(name.view(), take(values).view());
      }
    }

   private:
    Text take(std::string_view& values) const {
      return has_numbers_ ? EntryCell::take_packed(values) : Text(EntryCell::take_plain(values));
    }

    std::string_view names_;
    std::string_view values_;
    bool has_numbers_;
  };
  struct Entry {
    StreamId id;
    Fields fields;
  };

  // These have the meaning that Redis gives them (XINFO STREAM). The id of an entry is never above
  // last_id.
  StreamId last_id;
  StreamId max_deleted_id;
  std::uint64_t entries_added = 0;
  ConsumerGroups groups;

  std::uint64_t count() const { return entries_.count(); }
  std::uint64_t weight() const;  // see Tree::weight()
  std::uint64_t weight_of_entries() const { return entries_.weight(); }
  std::uint64_t bytes() const;  // of memory
  std::uint64_t digest() const;
  const Node* root() const { return entries_.root(); }  // see Tree::root()
  Stream clone() const;
  // These serve data tiering, which must not change the entries. A slice has no groups.
  const Cells& cells() const { return entries_; }
  Cells& cells() { return entries_; }
  Stream slice(CellRange range) const;
  // Empties the stream. The garbage may be destroyed later.
  void discard(Garbage& garbage);
  void compact(Compaction& compaction) { entries_.compact(compaction); }

  // Adds an entry, and updates last_id and entries_added.
  // REQUIRES: id > last_id; `fields` has a value after each name, and is not empty.
  void append(StreamId id, std::span<const std::string_view> fields);
  // The same for a caller that has packed the names and the values, and so needs no temporary
  // memory. The first byte of `values` is spare, and is overwritten.
  void append_packed(StreamId id, std::string_view names, std::string& values);
  static void pack(std::string_view text, std::string& packed);
  // Erases an entry and updates max_deleted_id. Returns false if there is no such entry.
  bool erase(StreamId id);
  // Erases `count` entries, beginning with `index`. Like Redis, leaves max_deleted_id as it is.
  // REQUIRES: index + count <= this->count().
  void trim(std::uint64_t index, std::uint64_t count, Garbage& garbage);
  // The bytes of these entries, with their ids but without the names that entries share. The result
  // is equal on all replicas. Takes time for each entry.
  std::uint64_t bytes_of(std::uint64_t index, std::uint64_t count) const;

  // The number of entries with lower ids. It is the index of the first one from `id` on.
  std::uint64_t count_below(StreamId id) const;
  // Returns the lowest and the highest number that there may be of entries up to this id. It loads
  // no part, so the two differ if the id is inside one.
  CellRange bounds_after(StreamId id) const {
    return id >= last_id ? CellRange{count(), count()} : entries_.bounds_of(id_after(id));
  }
  std::optional<Entry> find_entry(StreamId id) const;
  // REQUIRES: index < count().
  Entry at(std::uint64_t index) const { return entry_of(entries_.at(index)); }
  // Loads no part for the first or the last entry.
  StreamId id_at(std::uint64_t index) const {
    count_visits(1);
    return entries_.id_at(index);
  }
  // Calls visit(entry) for `count` entries, beginning with `index`. If it returns false, no more
  // entries are visited. REQUIRES: there are so many entries in this direction, or `count` is zero.
  template <class Visit>
  void visit(std::uint64_t index, std::uint64_t count, Direction direction,
             const Visit& visit) const {
    entries_.visit(index, count, direction,
                   [&](const Cell& cell) { return continues(visit, entry_of(cell)); });
  }

  // As for List, but `next` also counts the groups with their consumers and pending entries.
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const {
    return put_piece(next, bytes, count(), piece);
  }
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::uint64_t end,
                          std::string& piece) const;
  std::uint64_t cell_of_piece(std::uint64_t next) const {
    return next == 0 ? 0 : std::min(next - 1, count());
  }
  std::uint64_t piece_at(std::uint64_t index) const {
    return index == count() && groups.empty() ? 0 : index + 1;
  }
  std::uint64_t piece_bytes() const;
  static std::uint64_t piece_bytes_of(std::uint64_t entries, std::uint64_t text_bytes);
  [[nodiscard]] bool add_piece(std::string_view piece);
  [[nodiscard]] bool add_stub(const Ref<Node>& stub);
  // Returns the piece with other times in its groups. A malformed piece is returned as it is.
  static std::string shifted_piece(std::string_view piece, TimeShift shift);

  // These functions bring a copy of a stream up to date. The head has all but the entries and the
  // groups. set_head() and insert_entry() return false if the bytes don't fit this stream.
  bool has_name_lists_of(const Stream& older) const;
  void put_head(Writer& out) const;
  [[nodiscard]] bool set_head(Reader& in);
  // Writes up to `count` entries, until `out` has `bytes`. Returns their number.
  std::uint64_t put_entries(std::uint64_t index, std::uint64_t count, std::size_t bytes,
                            Writer& out) const;
  [[nodiscard]] bool insert_entry(Reader& in);

 private:
  NewCell make_cell(StreamId id, std::string_view fields);  // see EntryCell::make()
  Entry entry_of(const Cell& cell) const;
  bool is_after_entries(StreamId id) const { return count() == 0 || id > id_at(count() - 1); }
  // The number of the name list with these names, or zero if the entry must contain its names.
  std::size_t name_list(std::string_view names);
  bool is_valid(std::string_view fields) const;
  bool add_part(Reader& in);

  // Most entries of a stream have the same fields. So their names are stored once, as packed
  // strings. Name lists stay until the stream is emptied.
  std::vector<std::string> name_lists_;
  RecentNames recent_names_;
  Cells entries_;  // see EntryCell
};

}  // namespace holdfast::collection
