#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "collection/stream.hpp"
#include "kv/core/cell_needs.hpp"
#include "kv/core/option_reader.hpp"

namespace holdfast::kv {

// How the deletion of an entry treats the consumer groups in which it is pending.
enum class Pending : std::uint8_t {
  kKeep,
  kDelete,
  kPrevent,  // an entry that a group has not acknowledged is not deleted
};
// Reads KEEPREF, DELREF or ACKED.
std::optional<Pending> parse_pending(std::string_view word);

// The options [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] of XADD
// and XTRIM.
class Trimming {
 public:
  explicit Trimming(std::uint32_t rules) : rules_(rules) {}

  // Consumes one trimming option with its values. Returns false if the next word is no such option.
  // REQUIRES: `in` has another word.
  bool read_option(OptionReader& in);
  // Returns an error if the options contradict each other.
  std::optional<Reply> refuse(bool is_required) const;

  // Removes entries, the oldest ones first. Returns their number.
  std::uint64_t trim(collection::Stream& stream, collection::Garbage& garbage) const;
  // An upper bound for the look-ups in consumer groups that trim() needs.
  std::uint64_t count_lookups(const collection::Stream& stream) const;
  void add_needs(CellNeeds& needs) const;

 private:
  enum class By : std::uint8_t { kNothing, kLength, kId };

  void read_threshold(OptionReader& in, By by);
  // The number of entries to remove, ignoring whether they are pending in a consumer group.
  std::uint64_t count(const collection::Stream& stream) const;
  // Returns how many of the oldest entries are candidates for trimming with ACKED. An entry is a
  // candidate only if it was delivered to every consumer group.
  std::uint64_t count_candidates(const collection::Stream& stream) const;

  std::uint32_t rules_;
  By by_ = By::kNothing;
  bool is_approximate_ = false;
  std::uint64_t length_max_ = 0;
  collection::StreamId first_id_;  // the lowest id that may stay
  std::optional<std::uint64_t> limit_;
  std::optional<Pending> pending_;
};

}  // namespace holdfast::kv
