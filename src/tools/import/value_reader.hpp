#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "collection/stream.hpp"
#include "tools/import/destination.hpp"
#include "tools/import/input.hpp"

namespace holdfast::tools::importing {

// Reads the numbers and strings of the RDB format from an Input, and can copy their bytes. Unlike
// kv::RdbReader, it need not have a whole value in memory. Throws CutOff and Failure.
class RdbInput {
 public:
  explicit RdbInput(Input& input) : input_(input) {}

  std::uint64_t offset() const { return input_.offset(); }
  std::string_view take(std::size_t size);  // for a few bytes; valid until the next call
  void pass(std::uint64_t size);
  unsigned byte() { return static_cast<unsigned char>(take(1)[0]); }
  std::uint64_t little(unsigned size);
  std::uint64_t length() { return length(byte()); }
  std::string string();

  // The bytes before those of a string.
  struct StringHead {
    std::uint64_t stored;  // bytes that follow
    std::uint64_t size;    // of the string
    bool is_plain;         // it is neither compressed nor a number
  };
  StringHead string_head();
  // Returns the size of the string.
  std::uint64_t pass_string();
  // Skips data in the format in which modules write.
  void pass_module_data();
  [[noreturn]] void fail() const;

  std::string* copy = nullptr;  // gets all bytes that are read

 private:
  std::uint64_t length(unsigned first);

  Input& input_;
};

// A value, or a part of one, in the RDB format with its type.
struct ValuePart {
  std::string_view bytes;
  std::uint64_t unpacked = 0;  // the size of its strings without compression
  bool is_whole = true;
};

// Finds the end of a value without decoding it, and splits a large one into parts, each of which is
// a valid value itself. The cluster joins them; see IMPORT APPEND.
class ValueReader {
 public:
  using TakePart = std::function<void(const ValuePart&)>;
  struct Outcome {
    std::uint64_t longest = 0;  // the size of a string, or of the longest element that was seen
    std::string left_out = {};  // describes what Holdfast can't store; empty if there is nothing
  };

  // A part has about `part_bytes`, or one element more. If `take` is empty, values are skipped.
  ValueReader(RdbInput& in, std::size_t part_bytes, TakePart take)
      : in_(in), part_bytes_(part_bytes), take_(std::move(take)) {}

  // Reads the value that follows a type and a key. `version` is that of the RDB format.
  Outcome read(unsigned type, unsigned version);

 private:
  void read_string();
  // `item` has a letter for each field of an element; see pass_item().
  void read_items(unsigned type, std::size_t head_bytes, std::string_view item);
  void pass_item(std::string_view item);
  void read_stream(unsigned type);
  void pass_stream_rest(unsigned type);
  void pass_array();
  void give_entries(std::uint64_t listpacks);
  void give_groups(unsigned type);
  void give(const collection::Stream& part);
  // Passes `head`, a count if there is one, and the bytes that were read since the last part.
  void give(std::string head, std::optional<std::uint64_t> count, bool is_whole);
  bool is_part_full() const { return take_ && std::max(bytes_.size(), unpacked_) >= part_bytes_; }

  RdbInput& in_;
  std::size_t part_bytes_;
  TakePart take_;
  std::string bytes_;
  std::uint64_t unpacked_ = 0;
  Outcome outcome_;
};

// The name in the id of a module's type, or in that of its metadata.
std::string module_name(std::uint64_t bits, unsigned letters);

}  // namespace holdfast::tools::importing
