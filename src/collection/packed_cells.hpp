#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "collection/hash_position.hpp"
#include "collection/leaf.hpp"
#include "collection/ordered_number.hpp"
#include "collection/stream_id.hpp"
#include "collection/text.hpp"

// Many cells (the elements in a tree's leaves) have two encodings: plain, and packed to save
// memory. A packed cell has Cell::mark set. Replicas may differ in which cells they pack, so a
// collection's digest and weight are computed as if all of its cells were plain.
//
// In the classes below, plain_digest() returns the digest of a cell's plain form. saved_bytes()
// returns how much smaller the cell is than that form. Both require that Cell::mark is set.
// text_bytes() takes either form; see Tree::text_bytes().

namespace holdfast::collection {

// Maps a score to an unsigned integer with the same sort order.
inline std::uint64_t ordered_score(double score) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  return (bits & kSign) != 0 ? ~bits : bits | kSign;
}
inline double score_of_ordered(std::uint64_t ordered) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  return std::bit_cast<double>((ordered & kSign) != 0 ? ordered & ~kSign : ~ordered);
}

// An entry of a sorted Dictionary; see dictionary.cpp.
//
//   plain   the HashPosition of the key, then the entry
//   packed  only the entry: one byte (4 * key length + two flag bits), the key, and the value
//
// A cell with a blob is always plain, and uses Cell::mark for another purpose.
class FieldCell {
 public:
  static bool is_packed(const Cell& cell) { return cell.mark && cell.blob == nullptr; }
  static std::uint64_t plain_digest(const Cell& cell);
  static std::size_t saved_bytes(const Cell& cell) {
    return is_packed(cell) ? HashPosition::kBytes : 0;
  }
  // Counts the key and the value. The cells of an unsorted Dictionary have no HashPosition.
  static std::size_t text_bytes(const Cell& cell, bool is_sorted);
  // Returns the cell's sort key in the tree, which is the HashPosition of the entry's key.
  static std::uint64_t key(const Cell& cell) {
    if (is_packed(cell)) return position_of_packed(cell).number();
    std::uint32_t position = 0;
    std::memcpy(&position, cell.bytes.data(), sizeof(position));
    return std::byteswap(position);
  }

 private:
  static HashPosition position_of_packed(const Cell& cell) {
    return HashPosition(cell.bytes.substr(1, static_cast<unsigned char>(cell.bytes[0]) / 4));
  }
};

// A member of a sorted set.
//
//   plain   ordered_score() in 8 big-endian bytes, then the name
//   packed  1. one byte: 16 * (bytes saved by packing the name) + length of the score
//           2. the score, as a PackedInteger or in its 8 plain bytes
//           3. the name, as a PackedText
class MemberCell {
 public:
  static constexpr std::size_t kScoreBytes = 8;

  // `blob` holds the name, or is null if the name is to be stored in the cell.
  static NewCell make(double score, std::string_view name, const Ref<Blob>& blob);
  static std::uint64_t plain_digest(const Cell& cell);
  static std::size_t saved_bytes(const Cell& cell) {
    return kScoreBytes + saved_in_name(cell) - name_begin(cell);
  }
  // Counts the name.
  static std::size_t text_bytes(const Cell& cell) {
    if (!cell.mark) return cell.text(kScoreBytes).size();
    return cell.bytes.size() - name_begin(cell) + saved_in_name(cell);
  }

  // Returns ordered_score() of the score.
  static std::uint64_t key(const Cell& cell) {
    if (!cell.mark) return OrderedNumber::read(cell.bytes);
    const std::string_view score(cell.bytes.data() + 1, name_begin(cell) - 1);
    if (score.size() == kScoreBytes) return OrderedNumber::read(score);
    return ordered_score(static_cast<double>(PackedInteger::read(score)));
  }
  static Text name(const Cell& cell) {
    if (!cell.mark) return Text(cell.text(kScoreBytes));
    return PackedText::unpack(cell.bytes.substr(name_begin(cell)), saved_in_name(cell) > 0);
  }
  // Whether the cell's name equals `name`. To avoid unpacking the cell, the caller also passes
  // `name` in packed form. REQUIRES: `packed` was made from `name`, and `wanted` from the bytes of
  // `packed`.
  static bool has_name(const Cell& cell, std::string_view name, const PackedText& packed,
                       const Wanted& wanted) {
    if (!cell.mark) return cell.text(kScoreBytes) == name;
    return wanted == cell.bytes.substr(name_begin(cell)) &&
           packed.is_number() == (saved_in_name(cell) > 0);
  }

 private:
  static std::size_t head(const Cell& cell) { return static_cast<unsigned char>(cell.bytes[0]); }
  static std::size_t name_begin(const Cell& cell) { return 1 + (head(cell) & 15); }
  static std::size_t saved_in_name(const Cell& cell) { return head(cell) >> 4; }
};

// An entry of a stream. The stream keeps numbered lists of field names ("name lists"), so that its
// entries need not repeat them. Below, "fields" means one byte with the number of the entry's name
// list (zero for none), followed by the entry's strings.
//
//   plain   the id in 16 bytes, then the fields. A string begins with its length in one byte, or
//           with kLong and the length in four bytes
//   packed  1. a varint: 4 * (length of the plain fields) + min(name list, 3)
//           2. the name list as a varint, only if it is 3 or more
//           3. the two parts of the id, as varints
//           4. for each string, the varint 2 * length and the bytes, or for a non-negative
//              integer only the varint 2 * value + 1
//
// Without a name list, the strings alternate between names and values. Packing may move these names
// into a blob that several entries share. The blob holds a base time in 8 bytes, and then the
// names. The cell then stores only the values, and its id.ms is relative to the base time.
class EntryCell {
 public:
  static constexpr unsigned char kLong = 255;
  static constexpr std::size_t kNamesBytesMax = 1000;

  struct Parts {
    StreamId id;
    std::size_t name_list = 0;
    std::size_t fields_bytes = 0;  // the size of the fields in the plain form
    std::string_view strings;
    std::string_view names = {};  // the field names, if they are in a shared blob
  };

  // REQUIRES: `fields` is in the plain form. If the blob `names` is given, `fields` omits the field
  // names, and is not longer than NewCell::kShortMax.
  static NewCell make(StreamId id, std::string_view fields, Ref<Blob> names = {});
  // Makes the blob in which entries share their field names, with first.ms as its base time.
  // REQUIRES: `names` is a sequence of strings in the plain form, at most kNamesBytesMax in total.
  static Ref<Blob> make_names(StreamId first, std::string_view names);
  static std::string_view names_in(const Blob& names) {
    return names.view().substr(sizeof(std::uint64_t));
  }
  static std::uint64_t plain_digest(const Cell& cell);
  static std::size_t saved_bytes(const Cell& cell);
  static std::size_t text_bytes(const Cell& cell) { return fields_bytes(cell); }

  static std::uint64_t key(const Cell& cell) { return parts(cell).id.ms; }
  static std::size_t fields_bytes(const Cell& cell);
  static Parts parts(const Cell& cell);
  // plain_fields() returns the fields in the plain form. The result may be a view of `buffer`.
  using Buffer = std::array<char, kIdBytes + NewCell::kShortMax + kNamesBytesMax>;
  static std::string_view plain_fields(const Cell& cell, Buffer& buffer);

  // Both functions remove the first string from `strings`, and return it decoded.
  static std::string_view take_plain(std::string_view& strings);
  static Text take_packed(std::string_view& strings);
};

// A cell of the index that lists a group's pending entries by consumer. It holds id.ms and id.seq
// as varints, and then the consumer's name. A long name is stored once, in a blob that all entries
// of that consumer share.
struct OwnerCell {
  static constexpr std::size_t kShortNameMax = sizeof(Blob*);

  StreamId id;
  std::string_view consumer;

  // `name` is the shared blob that holds `consumer`. It may be null only if `consumer` is short.
  NewCell make(const Ref<Blob>& name) const;
  static OwnerCell read(const Cell& cell);
  static std::uint64_t key(const Cell& cell) { return read(cell).consumer.size(); }
};

// A pending entry of a consumer group. It is always stored packed; the plain form only defines its
// digest and weight.
//
//   plain   id.ms, id.seq, delivered_ms and deliveries in 8 bytes each, then the consumer's name
//   packed  as OwnerCell, with two more varints after the id: delivered_ms XOR id.ms, deliveries
struct PendingCell {
  StreamId id;
  std::string_view consumer;
  std::uint64_t delivered_ms = 0;
  std::uint64_t deliveries = 0;

  // `name` is the shared blob that holds `consumer`. It may be null only if `consumer` is short.
  NewCell make(const Ref<Blob>& name) const;
  static PendingCell read(const Cell& cell);
  static StreamId id_of(const Cell& cell);
  static std::uint64_t key(const Cell& cell) { return id_of(cell).ms; }
  static std::uint64_t plain_digest(const Cell& cell);
  static std::size_t saved_bytes(const Cell& cell);
  static std::size_t text_bytes(const Cell& cell) { return read(cell).consumer.size(); }
};

}  // namespace holdfast::collection
