#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/rdb/rdb_reader.hpp"

namespace holdfast::kv {

// Builds a listpack, the form in which Redis stores small collections and the entries of streams.
class Listpack {
 public:
  static constexpr std::size_t kEmptyBytes = 7;
  static std::size_t bytes_of(std::string_view text);  // that a string takes in a listpack
  // Servers disagree on how a string of 16,378, 2,097,146 or 268,435,450 bytes ends, and each
  // misreads the other form. Redis 8.8 and Valkey 9.1 have short lengths.
  static bool is_disputed(std::string_view text);

  explicit Listpack(bool has_short_lengths = false) : has_short_lengths_(has_short_lengths) {}
  void add(std::string_view text);
  void add(std::int64_t number) { add(IntegerText(number).view()); }
  void append(const Listpack& other);  // all strings of the other one
  std::size_t bytes() const { return bytes_.size() + 1; }
  std::string finish();  // can be called once

 private:
  std::string bytes_ = std::string(kEmptyBytes - 1, '\0');  // with the header, without the end
  std::size_t count_ = 0;
  bool has_short_lengths_;
};

// Reads the strings of a listpack, or of a ziplist, which older versions of Redis used.
class PackedReader {
 public:
  enum class Format { kListpack, kZiplist };
  // `outer` is the reader from which the bytes come.
  PackedReader(std::string_view bytes, Format format, const RdbReader& outer);

  bool ok() const { return in_.ok(); }
  bool at_end() const { return in_.at_end(); }
  // Returns an empty string after an error. The view is valid until the next call.
  std::string_view next();
  // The same for an integer. Fails if it is negative.
  std::uint64_t next_number();

 private:
  std::string_view next_of_listpack();
  std::string_view next_of_ziplist();
  std::string_view text_of(std::uint64_t number, unsigned bits);

  Format format_;
  bool reads_short_lengths_;
  RdbReader in_;
  std::optional<IntegerText> number_;
};

}  // namespace holdfast::kv
