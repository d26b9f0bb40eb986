#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// A HyperLogLog estimates how many different elements were added to it (Flajolet and others, 2007).
// It has 16,384 registers. The hash of an element selects a register, which keeps the highest
// number of zeros at the end of the rest of the hash, plus one.
//
// The value of a key is a string in the format of Redis:
//
//   4 bytes "HYLL", 1 byte encoding (0: dense, 1: sparse), 3 unused bytes, 8 bytes for the last
//   estimate, whose highest bit is set if it is out of date, and the registers.
//
// The dense encoding has 6 bits for each register. The sparse one has a list of runs:
//
//   00xxxxxx            x + 1 registers with 0
//   01xxxxxx xxxxxxxx   x + 1 registers with 0
//   1vvvvvxx            x + 1 registers with v + 1

namespace holdfast::kv {

inline constexpr std::size_t kRegisterCount = 1 << 14;
using Registers = std::array<std::uint8_t, kRegisterCount>;

// Whether a string may be a HyperLogLog. The runs of a sparse one are not checked.
bool is_hyperloglog(std::string_view value);
// REQUIRES: is_hyperloglog(value).
bool is_dense(std::string_view value);

// Raises the registers to those of the value. Returns false if its runs are malformed.
// REQUIRES: is_hyperloglog(value).
[[nodiscard]] bool merge_registers(std::string_view value, Registers& registers);

// Estimates the number of elements.
std::uint64_t estimate(const Registers& registers);
// The estimate for one value. Returns nullopt if its runs are malformed.
// REQUIRES: is_hyperloglog(value).
std::optional<std::uint64_t> estimate(std::string_view value);

// Changes a value exactly as Redis does, so that both have the same bytes.
class HyperLogLogEditor {
 public:
  HyperLogLogEditor();  // without elements
  // REQUIRES: is_hyperloglog(value).
  explicit HyperLogLogEditor(std::string_view value) : bytes_(value) {}

  // Each returns false if the runs are malformed.
  [[nodiscard]] bool add(std::string_view element);
  [[nodiscard]] bool raise(std::size_t index, std::uint8_t value);
  [[nodiscard]] bool make_dense();

  bool has_changed() const { return has_changed_; }
  // The new value, without a valid estimate.
  const std::string& finish();

 private:
  bool raise_sparse(std::size_t index, std::uint8_t value);
  void merge_runs(std::size_t at);

  std::string bytes_;
  bool has_changed_ = false;
};

}  // namespace holdfast::kv
