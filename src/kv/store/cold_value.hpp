#pragma once

#include <atomic>
#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "kv/store/content.hpp"

// With data tiering, an entry may hold a stub instead of its value. The value is then a record in a
// cold file. See docs/internals/tiering.md.

namespace holdfast::kv {

class LoadedValues;

// A file with the records of cold values. Its records never change. Stubs, snapshots and jobs hold
// references to it, and it is deleted when none is left. Any thread may use it.
class ColdFile : public boost::intrusive_ref_counter<ColdFile> {
 public:
  static constexpr std::uint32_t kRecordHeadBytes = 12;

  ColdFile(std::uint64_t id, std::shared_ptr<LoadedValues> loaded)
      : id_(id), loaded_(std::move(loaded)) {}
  virtual ~ColdFile() = default;

  // Returns the verified bytes of a record, or the reason why they can't be read. The file then
  // becomes suspect, unless the process only lacked a descriptor.
  virtual std::expected<std::string, std::string> read(std::uint32_t offset,
                                                       std::uint32_t length) = 0;
  // Says that the record will be read soon. The disk can then read many of them side by side.
  virtual void expect_read(std::uint32_t /*offset*/, std::uint32_t /*length*/) {}

  std::uint64_t id() const { return id_; }
  LoadedValues& loaded_values() const { return *loaded_; }
  // The bytes of the records that stubs point to. A record counts once for each of its stubs, or
  // with the share of a PartStub.
  std::uint64_t live_bytes() const { return live_bytes_; }
  // The Cooler moves the values of a file that is being emptied to other files.
  bool is_being_emptied() const { return is_being_emptied_; }
  void begin_emptying() { is_being_emptied_ = true; }
  // A file is suspect if a read of it has failed, or if it is missing. It is emptied as soon as the
  // disk has room for that.
  bool is_suspect() const { return is_suspect_; }
  void suspect() { is_suspect_ = true; }
  void trust() { is_suspect_ = is_being_emptied_ = false; }

 private:
  friend class ColdPlace;
  friend class PartStub;

  std::uint64_t id_;
  std::shared_ptr<LoadedValues> loaded_;
  std::atomic<std::uint64_t> live_bytes_ = 0;
  std::atomic<bool> is_being_emptied_ = false;
  std::atomic<bool> is_suspect_ = false;
};
using ColdFileRef = boost::intrusive_ptr<ColdFile>;

// Points to a record, and counts it as live in its file.
class ColdPlace {
 public:
  ColdPlace() = default;  // points to nothing
  ColdPlace(ColdFileRef file, std::uint32_t offset, std::uint32_t length)
      : file_(std::move(file)), offset_(offset), length_(length) {
    if (file_) file_->live_bytes_ += ColdFile::kRecordHeadBytes + length_;
  }
  ColdPlace(const ColdPlace& other) : ColdPlace(other.file_, other.offset_, other.length_) {}
  ColdPlace& operator=(ColdPlace other) noexcept {
    file_.swap(other.file_);
    std::swap(offset_, other.offset_);
    std::swap(length_, other.length_);
    return *this;
  }
  ~ColdPlace() {
    if (file_) file_->live_bytes_ -= ColdFile::kRecordHeadBytes + length_;
  }

  const ColdFileRef& file() const { return file_; }
  std::uint32_t offset() const { return offset_; }
  std::uint32_t length() const { return length_; }  // without the record's head

 private:
  ColdFileRef file_;
  std::uint32_t offset_ = 0;
  std::uint32_t length_ = 0;
};

// The facts about a value that are known without reading it. They are equal on all replicas.
struct ValueSummary {
  static constexpr std::uint32_t kCountMax = (1 << 24) - 1;

  std::uint64_t digest = 0;
  std::uint32_t weight = 0;      // the length of a string, or weight_of() a collection
  std::uint32_t count : 24 = 0;  // count_in() a collection; zero for a string
  Type type : 8 = Type::kString;

  bool operator==(const ValueSummary&) const = default;
};
ValueSummary summary_of(std::string_view string);
// REQUIRES: the content is a collection whose weight and count fit into a summary.
ValueSummary summary_of(const Content& collection);

// The stub of a cold value.
struct ColdValue {
  ColdPlace place;
  ValueSummary summary;
};
static_assert(sizeof(ColdValue) == 32);

// Returns the value in a record, or nullopt if the record does not hold the value of `summary`. The
// record of a string is its bytes, and that of a collection is one piece; see put_piece().
std::optional<Content> decode_record(std::string_view record, const ValueSummary& summary);

// Thrown when a cold value can't be read. Values are loaded in the middle of commands, which know
// nothing of disks and so can't return this error. The state machine catches it for each request.
// All other code asks Entry::is_readable() before it uses a value, or calls read_or().
struct UnreadableValue {};

// Returns the result of `read`, or `otherwise` if it meets a cold value that can't be read.
// LoadedValues has then noted the damage, so the node asks the other members for the value.
template <class Read>
auto read_or(const Read& read, std::invoke_result_t<Read> otherwise) {
  try {
    return read();
  } catch (const UnreadableValue&) {
    return otherwise;
  }
}

}  // namespace holdfast::kv
