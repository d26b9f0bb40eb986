#include "kv/shards/string_sender.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/checksum.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kStringBlockBytes = 256;
constexpr std::size_t kStringPageBytes = 64 * kStringBlockBytes;

// A change begins with its kind and a u64 number.
enum class StringChange : std::uint8_t {
  // The number is the capacity to reserve, so that the string is not copied while it grows.
  kReserve,
  // The number is the offset at which a page ends. After the number come the page's u64 digest, a
  // u64 bitmask of the blocks that are sent, and the bytes of those blocks.
  kPage,
  kCheck,  // the number is the length of the string
};

std::string string_change(StringChange kind, std::uint64_t number) {
  std::string bytes;
  Writer out(bytes);
  out.put(std::to_underlying(kind));
  out.put(number);
  return bytes;
}

// Calls visit(offset, length) for each block of a page that the mask `bits` selects.
template <class Visit>
void for_each_block(std::size_t page_bytes, std::uint64_t bits, const Visit& visit) {
  for (std::size_t at = 0; at < page_bytes; at += kStringBlockBytes, bits >>= 1U) {
    if ((bits & 1U) != 0) visit(at, std::min(kStringBlockBytes, page_bytes - at));
  }
}

bool change_page(const EntryHandle& entry, std::uint64_t end, Reader& in) {
  const std::uint64_t begin = (end - 1) / kStringPageBytes * kStringPageBytes;
  const std::uint64_t digest = in.u64(), bits = in.u64();
  if (begin > entry->view().size()) return false;
  const std::span<char> page = entry.edit(end).subspan(begin, end - begin);
  for_each_block(page.size(), bits, [&](std::size_t offset, std::size_t length) {
    in.raw(length).copy(&page[offset], length);
  });
  return in.finished() && checksum({page.data(), page.size()}) == digest;
}

}  // namespace

void StringSender::note_change(ByteRange bytes) {
  loaded_.reset();
  if (bytes.offset < held_)
    mark(bytes.offset, bytes.offset + std::min(bytes.length, held_ - bytes.offset));
}

void StringSender::mark(std::size_t begin, std::size_t end) {
  while (begin < end) {
    const std::size_t page = begin / kStringPageBytes;
    const std::size_t stop = std::min(end, (page + 1) * kStringPageBytes);
    const std::size_t first = begin % kStringPageBytes / kStringBlockBytes;
    const std::size_t last = (stop - 1) % kStringPageBytes / kStringBlockBytes;
    changed_[page] |= (UINT64_MAX << first) & (UINT64_MAX >> (63 - last));
    begin = stop;
  }
}

void StringSender::begin_pass(const Entry& entry) {
  next_page_ = 0;
  pass_end_ = entry.value_weight();
}

const LongString& StringSender::string_of(const Entry& entry) {
  if (!entry.is_cold()) return *std::get<Value::Shared>(entry.content());
  if (!loaded_) loaded_ = std::get<Value::Shared>(entry.content());
  return *loaded_;
}

bool StringSender::put(const Entry& entry, ChunkWriter& chunk) {
  if (held_ == 0) put_start(entry, chunk);
  while (true) {
    const auto next = changed_.lower_bound(next_page_);
    if (next == changed_.end() && held_ >= pass_end_) break;
    if (chunk.is_full()) return false;
    put_page(entry, next == changed_.end() ? held_ / kStringPageBytes : next->first, chunk);
  }
  loaded_.reset();
  // Have the target check the string's length. If the string has grown during this pass, the target
  // may lack the new bytes, so the check is left to the next pass.
  if (entry.value_weight() == pass_end_)
    chunk.put_change(entry, string_change(StringChange::kCheck, pass_end_));
  return true;
}

// Sends the first page, and has the target reserve memory for the whole string. A string with spare
// capacity has grown before and may grow again. For such a string, the target reserves up to 25%
// extra.
void StringSender::put_start(const Entry& entry, ChunkWriter& chunk) {
  const LongString& string = string_of(entry);
  held_ = std::min(string.size(), kStringPageBytes);
  chunk.put_value(entry, string.view().substr(0, held_));
  const std::size_t capacity = std::min(string.capacity(), string.size() + string.size() / 4);
  if (held_ < string.size())
    chunk.put_change(entry, string_change(StringChange::kReserve, capacity));
}

void StringSender::put_page(const Entry& entry, std::size_t page, ChunkWriter& chunk) {
  const std::string_view bytes =
      string_of(entry).view().substr(page * kStringPageBytes, kStringPageBytes);
  const std::size_t end = page * kStringPageBytes + bytes.size();
  mark(held_, end);
  held_ = std::max(held_, end);
  next_page_ = page + 1;
  const std::uint64_t bits = changed_.at(page);
  changed_.erase(page);

  std::string change = string_change(StringChange::kPage, end);
  Writer out(change);
  out.put(checksum(bytes));
  out.put(bits);
  for_each_block(bytes.size(), bits, [&](std::size_t offset, std::size_t length) {
    out.put_raw(bytes.substr(offset, length));
  });
  chunk.put_change(entry, change);
}

std::uint64_t StringSender::backlog(const Entry& entry) const {
  constexpr std::uint64_t kRecordBytes = 50;
  std::uint64_t bytes =
      entry.value_weight() - held_ + (changed_.size() + 1) * (kRecordBytes + entry.key().size());
  for (const auto& [page, bits] : changed_)
    bytes += kStringBlockBytes * static_cast<std::uint64_t>(std::popcount(bits));
  return bytes;
}

std::size_t reserved_by_string_change(std::string_view change) {
  constexpr std::uint64_t kReservedBytesMax = 1 << 30;
  Reader in(change);
  return StringChange{in.u8()} == StringChange::kReserve ? std::min(in.u64(), kReservedBytesMax)
                                                         : 0;
}

bool change_string(const EntryHandle& entry, std::string_view change) {
  Reader in(change);
  const StringChange kind{in.u8()};
  const std::uint64_t number = in.u64();
  if (!in.ok() || entry->type() != Type::kString || entry->view().size() < Value::kSharedFrom)
    return false;
  switch (kind) {
    case StringChange::kReserve:
      entry.edit() = std::make_shared<LongString>(entry->view(), reserved_by_string_change(change));
      return true;
    case StringChange::kPage:
      return change_page(entry, number, in);
    case StringChange::kCheck:
      return entry->view().size() == number;
  }
  return false;
}

}  // namespace holdfast::kv
