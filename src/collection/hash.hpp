#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time_shift.hpp"
#include "collection/dictionary.hpp"
#include "collection/text.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

// A map from fields to values, in which single fields can expire. The fields have the order of a
// Dictionary. Every function takes O(log n), besides its output.
//
// Time is up to the caller: a field stays until it is erased, even if its expiry is in the past.
class Hash {
 public:
  struct Field {
    std::string_view name;
    Text value;
    std::uint64_t expires_ms;  // zero: never
  };

  Hash() = default;
  std::uint64_t count() const { return fields_.count(); }
  std::uint64_t weight() const { return fields_.weight(); }  // see Tree::weight()
  std::uint64_t bytes() const {                              // of memory
    return sizeof(Hash) + fields_.bytes() + expiries_.bytes();
  }
  std::uint64_t digest() const { return fields_.digest(); }
  const Node* root() const { return fields_.root(); }  // see Tree::root()
  Hash clone() const { return Hash(fields_.clone(), expiries_.clone()); }
  // Empties the hash. The garbage may be destroyed later.
  void discard(Garbage& garbage);
  void compact(Compaction& compaction) {
    fields_.compact(compaction);
    expiries_.compact(compaction);
  }

  // Whether the fields are still in the order in which they were inserted.
  bool has_few() const { return !fields_.is_sorted(); }

  // The result is valid until the hash changes.
  std::optional<Field> find(std::string_view name) const;
  // Sets the value and the expiry. Returns true if the field is new.
  bool set(std::string_view name, std::string_view value, std::uint64_t expires_ms = 0);
  // Returns false if there is no such field. Zero means that the field never expires.
  bool set_expiry(std::string_view name, std::uint64_t expires_ms);
  bool erase(std::string_view name);
  bool insert(std::uint64_t index, const Field& field);  // see Dictionary::insert()

  std::uint64_t expiring() const { return expiries_.count(); }  // fields that have an expiry
  // The earliest expiry of any field.
  std::optional<std::uint64_t> next_expiry_ms() const;
  // The number of fields that expire at `now_ms` or before.
  std::uint64_t expired(std::uint64_t now_ms) const;
  // Whether there are fields, but all of them expire at `now_ms` or before.
  bool has_expired(std::uint64_t now_ms) const {
    return expiring() > 0 && expiring() == count() && expired(now_ms) == count();
  }
  // Erases up to `count` fields that expire at `now_ms` or before, the earliest first. Returns
  // their number.
  std::uint64_t erase_expired(std::uint64_t now_ms, std::uint64_t count);

  // REQUIRES: index < count().
  Field at(std::uint64_t index) const { return field_of(fields_.at(index)); }
  // Calls visit(field) for `count` fields, beginning with `index`. If it returns false, no more
  // fields are visited.
  // REQUIRES: index + count <= count().
  template <class Visit>
  void visit(std::uint64_t index, std::uint64_t count, const Visit& visit) const {
    fields_.visit(index, count, [&](const Dictionary::Entry& entry) {
      return continues(visit, field_of(entry));
    });
  }
  // For HSCAN: see Dictionary::scan(). Calls visit(field).
  template <class Visit>
  std::uint64_t scan(std::uint64_t position, std::uint64_t count, const Visit& visit) const {
    return fields_.scan(position, count, [&](const Dictionary::Entry& entry) {
      return continues(visit, field_of(entry));
    });
  }

  // As for List.
  std::uint64_t put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const;
  std::uint64_t piece_bytes() const;
  [[nodiscard]] bool add_piece(std::string_view piece);
  // Returns the piece with other expiries. A malformed piece is returned as it is.
  static std::string shifted_piece(std::string_view piece, TimeShift shift);

 private:
  using Expiries = Tree<Order::kSorted>;

  Hash(Dictionary fields, Expiries expiries)
      : fields_(std::move(fields)), expiries_(std::move(expiries)) {}

  static Field field_of(const Dictionary::Entry& entry) {
    return {entry.key, entry.value, entry.expires_ms};
  }
  void add_expiry(std::string_view name, std::uint64_t expires_ms);
  void erase_expiry(std::string_view name, std::uint64_t expires_ms);

  Dictionary fields_;
  Expiries expiries_;  // 8 bytes expiry, with the highest byte first, and the name of the field
};

}  // namespace holdfast::collection
