#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "kv/rdb/rdb_value.hpp"
#include "tools/import/destination.hpp"
#include "tools/import/input.hpp"

namespace holdfast::tools::importing {

// Reads the RDB format from an Input piece by piece, so a value need not fit in memory. Throws
// TruncatedInput and Failure.
class RdbInput final : public kv::RdbReader {
 public:
  explicit RdbInput(Input& input) : RdbReader({}, kStringBytesMax), input_(input) {}

  std::uint64_t offset() const { return input_.offset(); }
  void pass(std::uint64_t size) override;
  // Skips a module's serialized fields, up to their end marker.
  void pass_module_data();

  std::string* copy = nullptr;  // if set, all bytes that are read are appended to it

 private:
  // The maximum size of a key, a name or a script. A greater length is treated as corruption.
  static constexpr std::size_t kStringBytesMax = 64 << 20;

  std::string_view fetch(std::uint64_t size) override;  // the result is valid until the next call
  void failed() override;

  Input& input_;
};

// A value, or a part of one, in the RDB format. `bytes` begins with the type byte.
struct ValuePart {
  std::string_view bytes;
  std::uint64_t unpacked = 0;  // the size of its strings without compression
  bool is_whole = true;
};

// This describes a value's size, as far as that is known without decoding the value.
struct ValueSize {
  kv::Type type = kv::Type::kString;
  std::uint64_t bytes = 0;             // an estimate of its contents in Holdfast
  std::uint64_t record_bytes = bytes;  // an estimate of its record in a cold file
  bool has_field_expiries = false;
  std::uint64_t group_bytes = 0;  // an estimate of a stream's consumer groups, besides `bytes`
};

// The size at which a value is split, if the target asks for `part_bytes`. A target without IMPORT
// APPEND asks for whole values, but RPUSH can join the parts of a list too.
constexpr std::size_t part_bytes_for(kv::Type type, std::size_t part_bytes) {
  return type == kv::Type::kList ? std::min<std::size_t>(part_bytes, 1 << 20) : part_bytes;
}

// Splits the counters and the consumer groups of `stream` into streams without entries, of about
// `part_bytes` each, and passes them to `take`. They are the last parts of a split stream.
void split_groups(const collection::Stream& stream, std::size_t part_bytes,
                  const std::function<void(const collection::Stream&)>& take);

// Finds the end of a value without decoding it, and splits a large one into parts, each of which is
// a valid value itself. The target joins them; see IMPORT APPEND.
class ValueReader {
 public:
  using TakePart = std::function<void(const ValuePart&)>;
  struct Outcome {
    std::uint64_t longest = 0;  // the size of a string, or of the longest element that was seen
    std::string left_out = {};  // describes what Holdfast can't store; empty if there is nothing
    ValueSize size = {};
  };

  // Values are passed to `take` in parts of up to `part_bytes`, plus about one element. If `take`
  // is empty, values are skipped.
  ValueReader(RdbInput& in, std::size_t part_bytes, TakePart take)
      : in_(in), part_bytes_(part_bytes), take_(std::move(take)) {}

  // Reads a value whose type and key the caller has already read. `version` is the RDB version.
  // REQUIRES: `type` is a kv::rdb::Type or kv::kRdbString.
  Outcome read(unsigned type, unsigned version);

 private:
  void read_string();
  void read_collection(kv::RdbHead head);
  void read_module_value();
  void pass_array();
  // These pass the bytes read since the previous part to `take_`.
  void give(const std::string& head, bool is_whole);
  void give_items(const kv::RdbHead& head, bool is_whole);
  void give_groups(unsigned type);
  void give(const collection::Stream& part);
  bool is_part_full() const;

  RdbInput& in_;
  std::size_t part_bytes_;
  TakePart take_;
  std::string bytes_;
  std::uint64_t unpacked_ = 0;
  // A split stream is checked as a whole, so these describe the entries of its earlier parts.
  std::uint64_t given_entries_ = 0;
  collection::StreamId last_given_id_;
  Outcome outcome_;
};

}  // namespace holdfast::tools::importing
