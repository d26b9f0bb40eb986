#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <vector>

#include "collection/stream.hpp"
#include "kv/batch.hpp"
#include "kv/range.hpp"
#include "kv/reply.hpp"

// Arguments that several stream commands have.

namespace holdfast::kv {

Reply invalid_stream_id();
// Reads "ms-seq", or only "ms"; the sequence number is `missing_seq` then. Returns nullopt if the
// text is not an id.
std::optional<collection::StreamId> parse_stream_id(std::string_view text,
                                                    std::uint64_t missing_seq = 0);
std::optional<std::vector<collection::StreamId>> parse_stream_ids(Args words);

// The ends of a range of ids. Both are included.
struct IdRange {
  collection::StreamId first;
  collection::StreamId last = collection::kHighestId;
};
// Reads ends as XRANGE has them: an id, "-" for the lowest and "+" for the highest one. After "(",
// the id itself is not in the range.
std::expected<collection::StreamId, Reply> parse_range_start(std::string_view text);
std::expected<IdRange, Reply> parse_id_range(std::string_view first, std::string_view last);

// The entries of a stream with these ids, by their indexes.
Range find_entries(const collection::Stream& stream, const IdRange& ids);

// The options [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] of XADD and XTRIM.
class Trimming {
 public:
  explicit Trimming(std::uint32_t rules) : rules_(rules) {}  // those in force; see kRules

  // Reads one option from the beginning of `words` and removes it there. Returns false if there is
  // none.
  std::expected<bool, Reply> parse_option(Args& words);
  // Returns an error if the options contradict each other.
  std::optional<Reply> refuse(bool is_required) const;

  // The number of entries to remove, which are the oldest ones.
  std::uint64_t count(const collection::Stream& stream) const;

 private:
  enum class By : std::uint8_t { kNothing, kLength, kId };

  std::optional<Reply> parse_threshold(Args& words, By by);

  std::uint32_t rules_;
  By by_ = By::kNothing;
  bool is_approximate_ = false;
  std::uint64_t length_max_ = 0;
  collection::StreamId first_id_;  // the lowest id that may stay
  std::optional<std::uint64_t> limit_;
};

}  // namespace holdfast::kv
