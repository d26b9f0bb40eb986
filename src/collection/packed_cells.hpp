#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "collection/leaf.hpp"
#include "collection/ordered_number.hpp"
#include "collection/stream_id.hpp"
#include "collection/text.hpp"

// The cells of sorted sets and streams have two forms. The plain form defines a cell's digest and
// weight, which are part of the replicated state. The packed form has shorter numbers, and is
// private to a node. A cell with a mark is packed. It is shorter than the plain form, and has no
// blob.

namespace holdfast::collection {

// Returns a number that is sorted as the scores are.
inline std::uint64_t ordered_score(double score) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  return (bits & kSign) != 0 ? ~bits : bits | kSign;
}
inline double score_of_ordered(std::uint64_t ordered) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
  return std::bit_cast<double>((ordered & kSign) != 0 ? ordered & ~kSign : ~ordered);
}

// A member of a sorted set.
//
//   plain   8 bytes of ordered_score(), highest first; the name
//   packed  one byte with the length of the score in the low four bits, and the bytes saved in the
//           name in the high ones; the score, as a PackedInteger or in its 8 plain bytes; the name,
//           as a PackedText
class MemberCell {
 public:
  static constexpr std::size_t kScoreBytes = 8;

  // `blob` is null, or has the name.
  static NewCell make(double score, std::string_view name, const Ref<Blob>& blob);
  // These two require a packed cell.
  static std::uint64_t plain_digest(const Cell& cell);
  static std::size_t saved_bytes(const Cell& cell) {
    return kScoreBytes + saved_in_name(cell) - name_begin(cell);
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
  // Compares the name without unpacking it. `wanted` has the bytes of `packed`.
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

// An entry of a stream. Its fields are the number of its name list in one byte, and strings.
//
//   plain   16 bytes of the id; the fields. A string begins with its length in one byte, or with
//           kLong and the length in four bytes
//   packed  only numbers with 7 bits in each byte, and the bytes of strings: four times the length
//           of the plain fields, plus the name list, or plus 3 if that follows; the two parts of
//           the id; for each string twice its length and its bytes, or twice its value plus one
class EntryCell {
 public:
  static constexpr unsigned char kLong = 255;

  struct Parts {
    StreamId id;
    std::size_t name_list = 0;
    std::size_t fields_bytes = 0;  // in the plain form
    std::string_view strings;
  };

  // REQUIRES: `fields` has the plain form.
  static NewCell make(StreamId id, std::string_view fields);
  // These two require a packed cell.
  static std::uint64_t plain_digest(const Cell& cell);
  static std::size_t saved_bytes(const Cell& cell) {
    return kIdBytes + fields_bytes(cell) - cell.bytes.size();
  }

  static std::uint64_t key(const Cell& cell) { return parts(cell).id.ms; }
  static std::size_t fields_bytes(const Cell& cell) {
    std::string_view bytes = cell.bytes;
    return cell.mark ? take_number(bytes) / 4 : cell.text(kIdBytes).size();
  }
  static Parts parts(const Cell& cell);
  // The fields in the plain form. The result may be a view of `buffer`.
  using Buffer = std::array<char, kIdBytes + NewCell::kShortMax>;
  static std::string_view plain_fields(const Cell& cell, Buffer& buffer);

  // These two remove the first string, which has the plain or the packed form, and return it.
  static std::string_view take_plain(std::string_view& strings);
  static Text take_packed(std::string_view& strings);

 private:
  static std::uint64_t take_number(std::string_view& bytes) {
    std::uint64_t number = 0;
    for (int shift = 0;; shift += 7) {
      const auto byte = static_cast<unsigned char>(bytes.front());
      bytes.remove_prefix(1);
      number |= std::uint64_t{byte & 127U} << shift;
      if (byte < 128) return number;
    }
  }
};

}  // namespace holdfast::collection
