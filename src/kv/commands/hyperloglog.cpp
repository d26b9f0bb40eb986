#include "kv/commands/hyperloglog.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <optional>

#include "base/work_meter.hpp"
#include "collection/murmur_hash.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kHeaderBytes = 16;
constexpr std::size_t kEncodingAt = 4;
constexpr std::size_t kEstimateAt = 8;
constexpr std::size_t kRegisterBits = 6;
constexpr std::size_t kDenseBytes = kHeaderBytes + kRegisterCount * kRegisterBits / 8;
constexpr std::size_t kSparseBytesMax = 3000;  // hll-sparse-max-bytes of Redis
constexpr std::size_t kHashBits = 50;          // of the hash, without those that select a register
constexpr std::uint64_t kRegisterHashSeed = 0xadc83b19;
constexpr char kDense = 0;
constexpr char kSparse = 1;

std::uint8_t unsigned_at(std::string_view bytes, std::size_t at) {
  return static_cast<std::uint8_t>(bytes[at]);
}

// The registers of the dense encoding are packed from the lowest bits on.
std::uint8_t dense_register(std::string_view bytes, std::size_t index) {
  const std::size_t at = kHeaderBytes + index * kRegisterBits / 8;
  const std::size_t shift = index * kRegisterBits % 8;
  unsigned pair = unsigned_at(bytes, at);
  if (shift > 8 - kRegisterBits) pair |= static_cast<unsigned>(unsigned_at(bytes, at + 1)) << 8;
  return pair >> shift & 63;
}

void set_dense_register(std::string& bytes, std::size_t index, std::uint8_t value) {
  const std::size_t at = kHeaderBytes + index * kRegisterBits / 8;
  const std::size_t shift = index * kRegisterBits % 8;
  const auto put = [&](std::size_t byte, unsigned mask, unsigned bits) {
    bytes[byte] = static_cast<char>((unsigned_at(bytes, byte) & ~mask) | bits);
  };
  put(at, 63U << shift, static_cast<unsigned>(value) << shift);
  if (shift > 8 - kRegisterBits) put(at + 1, 63U >> (8 - shift), value >> (8 - shift));
}

// Registers with the same value, in the sparse encoding.
struct SparseRun {
  static constexpr std::size_t kValuesMax = 4;
  static constexpr std::size_t kShortZerosMax = 64;
  static constexpr std::uint8_t kValueMax = 32;

  std::size_t count;
  std::uint8_t value;
  std::size_t bytes;  // of its encoding

  // A run that is cut off after its first byte has no registers.
  static SparseRun read(std::string_view bytes, std::size_t at) {
    const std::uint8_t first = unsigned_at(bytes, at);
    if ((first & 0x80) != 0) {
      return {(first & 3U) + 1, static_cast<std::uint8_t>((first >> 2 & 31) + 1), 1};
    }
    if ((first & 0x40) == 0) return {first + std::size_t{1}, 0, 1};
    if (at + 1 == bytes.size()) return {0, 0, 2};
    return {((first & 63U) << 8 | unsigned_at(bytes, at + 1)) + std::size_t{1}, 0, 2};
  }

  // Appends a run, or nothing if it has no registers.
  static void put(std::size_t count, std::uint8_t value, std::string& out) {
    if (count == 0) return;
    const auto last = static_cast<unsigned>(count - 1);
    if (value > 0) {
      out += static_cast<char>(0x80 | (value - 1U) << 2 | last);
    } else if (count <= kShortZerosMax) {
      out += static_cast<char>(last);
    } else {
      out += static_cast<char>(0x40 | last >> 8);
      out += static_cast<char>(last & 0xff);
    }
  }
};

// These two functions are from O. Ertl, New cardinality estimation algorithms for HyperLogLog
// sketches, arXiv:1702.01284.
double sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double y = 1;
  double z = x;
  for (double last = 0; last != z; y += y) {
    x *= x;
    last = z;
    z += x * y;
  }
  return z;
}
double tau(double x) {
  if (x == 0 || x == 1) return 0;
  double y = 1;
  double z = 1 - x;
  for (double last = 0; last != z;) {
    x = std::sqrt(x);
    last = z;
    y *= 0.5;
    z -= (1 - x) * (1 - x) * y;
  }
  return z / 3;
}

}  // namespace

bool is_hyperloglog(std::string_view value) {
  if (value.size() < kHeaderBytes || !value.starts_with("HYLL")) return false;
  const char encoding = value[kEncodingAt];
  return encoding == kSparse || (encoding == kDense && value.size() == kDenseBytes);
}

bool is_dense(std::string_view value) {
  return value[kEncodingAt] == kDense;
}

bool merge_registers(std::string_view value, Registers& registers) {
  count_work(Effort::kRegisters, kRegisterCount);
  if (is_dense(value)) {
    for (std::size_t i = 0; i < kRegisterCount; ++i) {
      registers[i] = std::max(registers[i], dense_register(value, i));
    }
    return true;
  }
  count_work(Effort::kRegisters, 4 * value.size());
  std::size_t index = 0;
  for (std::size_t at = kHeaderBytes; at < value.size();) {
    const SparseRun run = SparseRun::read(value, at);
    if (run.count == 0 || run.count > kRegisterCount - index) return false;
    for (const std::size_t end = index + run.count; index < end; ++index) {
      registers[index] = std::max(registers[index], run.value);
    }
    at += run.bytes;
  }
  return index == kRegisterCount;
}

std::uint64_t estimate(const Registers& registers) {
  count_work(Effort::kRegisters, kRegisterCount);
  constexpr double kCount = kRegisterCount;
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  std::array<int, 64> with_value{};
  for (const std::uint8_t value : registers) ++with_value[value];
  double z = kCount * tau((kCount - with_value[kHashBits + 1]) / kCount);
  for (std::size_t value = kHashBits; value >= 1; --value) z = (z + with_value[value]) * 0.5;
  z += kCount * sigma(with_value[0] / kCount);
  const double count = kAlpha * kCount * kCount / z;
  // Registers that a client has forged can give any number. This is what x86-64 makes of it.
  if (!(count < 0x1p63)) return std::uint64_t{1} << 63;
  return static_cast<std::uint64_t>(std::llround(count));
}

std::optional<std::uint64_t> estimate(std::string_view value) {
  std::uint64_t last;
  std::memcpy(&last, value.data() + kEstimateAt, sizeof(last));
  if (last >> 63 == 0) return last;
  Registers registers{};
  if (!merge_registers(value, registers)) return std::nullopt;
  return estimate(registers);
}

HyperLogLogEditor::HyperLogLogEditor() : bytes_("HYLL"), has_changed_(true) {
  bytes_ += kSparse;
  bytes_.resize(kHeaderBytes);
  SparseRun::put(kRegisterCount, 0, bytes_);
}

bool HyperLogLogEditor::add(std::string_view element) {
  const std::uint64_t hash = collection::murmur_hash(element, kRegisterHashSeed);
  const std::uint64_t rest = hash / kRegisterCount | std::uint64_t{1} << kHashBits;
  return raise(hash % kRegisterCount, static_cast<std::uint8_t>(std::countr_zero(rest) + 1));
}

bool HyperLogLogEditor::raise(std::size_t index, std::uint8_t value) {
  if (!is_dense(bytes_)) return raise_sparse(index, value);
  if (dense_register(bytes_, index) < value) {
    set_dense_register(bytes_, index, value);
    has_changed_ = true;
  }
  return true;
}

bool HyperLogLogEditor::make_dense() {
  if (is_dense(bytes_)) return true;
  Registers registers{};
  if (!merge_registers(bytes_, registers)) return false;
  bytes_.resize(kHeaderBytes);
  bytes_.resize(kDenseBytes);
  bytes_[kEncodingAt] = kDense;
  for (std::size_t i = 0; i < kRegisterCount; ++i) set_dense_register(bytes_, i, registers[i]);
  has_changed_ = true;
  return true;
}

bool HyperLogLogEditor::raise_sparse(std::size_t index, std::uint8_t value) {
  if (value > SparseRun::kValueMax) return make_dense() && raise(index, value);
  std::size_t previous = kHeaderBytes;
  std::size_t at = kHeaderBytes;
  std::size_t first = 0;  // register of the run
  for (; at < bytes_.size(); previous = at, at += SparseRun::read(bytes_, at).bytes) {
    const std::size_t count = SparseRun::read(bytes_, at).count;
    if (index < first + count) break;
    first += count;
  }
  count_work(Effort::kRegisters, 2 * at);
  if (at >= bytes_.size()) return false;
  const SparseRun run = SparseRun::read(bytes_, at);
  if (run.value >= value) return true;
  std::string parts;
  SparseRun::put(index - first, run.value, parts);
  SparseRun::put(1, value, parts);
  SparseRun::put(first + run.count - 1 - index, run.value, parts);
  if (parts.size() > run.bytes && bytes_.size() + parts.size() - run.bytes > kSparseBytesMax) {
    return make_dense() && raise(index, value);
  }
  bytes_.replace(at, run.bytes, parts);
  merge_runs(previous);
  has_changed_ = true;
  return true;
}

// Merges neighbouring runs with the same value, as far as a run can have so many registers. Like
// Redis, looks only at a few runs from `at` on.
void HyperLogLogEditor::merge_runs(std::size_t at) {
  for (int steps = 5; steps > 0 && at < bytes_.size(); --steps) {
    const SparseRun run = SparseRun::read(bytes_, at);
    if (run.value > 0 && at + 1 < bytes_.size()) {
      const SparseRun next = SparseRun::read(bytes_, at + 1);
      if (next.value == run.value && run.count + next.count <= SparseRun::kValuesMax) {
        std::string merged;
        SparseRun::put(run.count + next.count, run.value, merged);
        bytes_.replace(at, 2, merged);
        continue;
      }
    }
    at += run.bytes;
  }
}

const std::string& HyperLogLogEditor::finish() {
  bytes_[kEstimateAt + 7] = static_cast<char>(unsigned_at(bytes_, kEstimateAt + 7) | 0x80);
  return bytes_;
}

}  // namespace holdfast::kv
