#include "collection/dictionary.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "base/work_meter.hpp"
#include "collection/hash_position.hpp"

namespace holdfast::collection {
namespace {

// The bytes of an entry in a leaf:
//
//   4 bytes  hash position of the key, highest byte first; only in a plain FieldCell
//   1 byte   flags in the two lowest bits, length of the key in the others, or kLongKey
//   4 bytes  length of the key; only with kLongKey
//   8 bytes  expiry; only with kExpires
//   key, value
//
// If key and value are too long for a leaf, the value is in a blob. If the key alone is too long,
// the key is in the blob as well, and the cell has a mark.
constexpr unsigned kIsNumber = 1;  // the value is a number, see PackedText
constexpr unsigned kExpires = 2;
constexpr unsigned kLongKey = 63;
constexpr std::size_t kKeyMax = 255;  // a longer key may be in the blob

// Entries are sorted when their cells would need more memory than this.
constexpr std::size_t kFewBytesMax = 15'000;
// Up to this many entries, memory matters more than the time of a search.
constexpr std::uint64_t kPackedFieldsMax = 512;
constexpr std::size_t kPackedLeafBytes = (16 << 10) - Leaf::fixed_bytes(Leaf::kKeepsDigest);

struct Header {
  std::size_t bytes = 1;
  std::size_t key_bytes;
  bool is_number;
  std::uint64_t expires_ms = 0;
};

Header header_of(std::string_view cell) {
  const auto flags = static_cast<unsigned char>(cell[0]);
  Header header{.key_bytes = std::size_t{flags} >> 2, .is_number = (flags & kIsNumber) != 0};
  if (header.key_bytes == kLongKey) {
    std::uint32_t size;
    std::memcpy(&size, cell.data() + header.bytes, sizeof(size));
    header.key_bytes = size;
    header.bytes += sizeof(size);
  }
  if ((flags & kExpires) != 0) {
    std::memcpy(&header.expires_ms, cell.data() + header.bytes, sizeof(header.expires_ms));
    header.bytes += sizeof(header.expires_ms);
  }
  return header;
}

// Builds the bytes before the key.
class HeaderBytes {
 public:
  HeaderBytes(bool has_position, std::string_view key, bool is_number, std::uint64_t expires_ms) {
    if (has_position) size_ = HashPosition(key).bytes().copy(bytes_.data(), HashPosition::kBytes);
    const std::size_t length = std::min<std::size_t>(key.size(), kLongKey);
    put(static_cast<std::uint8_t>(length << 2 | (expires_ms != 0 ? kExpires : 0) |
                                  (is_number ? kIsNumber : 0)));
    if (length == kLongKey) put(static_cast<std::uint32_t>(key.size()));
    if (expires_ms != 0) put(expires_ms);
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  template <class T>
  void put(T value) {
    std::memcpy(bytes_.data() + size_, &value, sizeof(value));
    size_ += sizeof(value);
  }
  std::array<char, 17> bytes_;
  std::size_t size_ = 0;
};

std::string_view after_position(const Cell& cell, bool is_sorted) {
  return cell.bytes.substr(is_sorted && !FieldCell::is_packed(cell) ? HashPosition::kBytes : 0);
}

bool has_key_in_blob(const Cell& cell) {
  return cell.blob != nullptr && cell.mark;
}

// The members of a set have no values. They keep their positions, because an intersection searches
// for each of them.
bool is_worth_packing(std::size_t key_bytes, std::size_t value_bytes, std::uint64_t expires_ms) {
  return key_bytes < kLongKey && value_bytes > 0 && key_bytes + value_bytes <= NewCell::kShortMax &&
         expires_ms == 0;
}

std::string_view key_of(const Cell& cell, bool is_sorted) {
  const std::string_view bytes = after_position(cell, is_sorted);
  const Header header = header_of(bytes);
  return has_key_in_blob(cell) ? cell.blob->view().substr(0, header.key_bytes)
                               : bytes.substr(header.bytes, header.key_bytes);
}

NewCell cell_of(bool is_sorted, bool is_packed, std::string_view key, std::string_view value,
                std::uint64_t expires_ms) {
  const PackedText packed(value);
  const HeaderBytes header(is_sorted && !is_packed, key, packed.is_number(), expires_ms);
  if (key.size() + value.size() <= NewCell::kShortMax) {
    return NewCell({header.view(), key, packed.bytes()}, Ref<Blob>(), is_packed);
  }
  if (key.size() <= kKeyMax) return NewCell({header.view(), key}, Blob::make(value));
  std::string both(key);
  both += packed.bytes();
  return NewCell({header.view()}, Blob::make(both), true);
}

}  // namespace

std::size_t FieldCell::text_bytes(const Cell& cell, bool is_sorted) {
  const std::string_view bytes = after_position(cell, is_sorted);
  const Header header = header_of(bytes);
  if (cell.blob != nullptr && !has_key_in_blob(cell)) return header.key_bytes + cell.text().size();
  const std::string_view both = cell.blob != nullptr ? cell.text() : bytes.substr(header.bytes);
  return header.key_bytes +
         PackedText::unpacked_bytes(both.substr(header.key_bytes), header.is_number);
}

[[gnu::flatten]] std::string_view Dictionary::key_in(const Cell& cell) const {
  count_work(Effort::kVisit, 1);
  return key_of(cell, is_sorted());
}

Dictionary::Entry Dictionary::entry_of(const Cell& cell) const {
  count_work(Effort::kVisit, 2);
  const std::string_view bytes = after_position(cell, is_sorted());
  const Header header = header_of(bytes);
  std::string_view rest = has_key_in_blob(cell) ? cell.blob->view() : bytes.substr(header.bytes);
  const std::string_view key = rest.substr(0, header.key_bytes);
  rest = cell.blob != nullptr && !cell.mark ? cell.blob->view() : rest.substr(header.key_bytes);
  return {key, PackedText::unpack(rest, header.is_number), header.expires_ms};
}

std::uint64_t Dictionary::digest() const {
  if (is_sorted()) return cells_.sum().digest;
  // Commands show the order of these entries, so the digest depends on it.
  std::uint64_t digest = 0;
  cells_.visit(0, count(), Direction::kForward,
               [&](const Cell& cell) { digest = (digest + cell.digest()) * kOrderFactor; });
  return digest;
}

Dictionary::Place Dictionary::find_among_few(std::string_view key) const {
  const std::size_t size = key.size();
  if (size < Wanted::kEndBytes || size >= kLongKey) {
    const Cursor at = cells_.find_if(
        [wanted = Wanted(key)](const Cell& cell) { return wanted == key_of(cell, false); });
    count_work(Effort::kComparison, 2 * at.index());
    return {at, !at.at_end()};
  }
  // Such a key follows the first byte of its cell, unless it expires. So most cells are ruled out
  // without decoding them.
  const Cursor at = cells_.find_if([size, key, wanted = Wanted(key)](const Cell& cell) {
    const bool may_match =
        cell.bytes.size() > size &&
        (wanted.may_end_at(cell.bytes.data() + 1 + size) || (cell.bytes[0] & kExpires) != 0);
    if (!may_match) [[likely]]
      return false;
    return key_of(cell, false) == key;
  });
  count_work(Effort::kComparison, at.index());
  return {at, !at.at_end()};
}

Dictionary::Place Dictionary::find(std::string_view key) const {
  if (!is_sorted()) return find_among_few(key);
  count_work(Effort::kHashSearch, depth_of(count()));
  count_work(Effort::kCopy, 2 * key.size());
  const std::uint64_t position = HashPosition(key).number();
  const Cursor at = cells_.find(position, [&](const Cell& cell) {
    const std::uint64_t other = Cells::key_of(cell);
    return other != position ? other <=> position : key_of(cell, true) <=> key;
  });
  const bool exists = !at.at_end() && key_of(*at, true) == key;
  return {at, exists};
}

void Dictionary::put(const Place& place, std::string_view key, std::string_view value,
                     std::uint64_t expires_ms) {
  count_work(Effort::kHashChange, depth_of(count()));
  count_work(Effort::kCopy, 4 * (key.size() + value.size()));
  // The weight of a single leaf is added up from its blobs.
  if (!is_sorted() && count() > 16 && (*cells_.at(0)).blob != nullptr)
    count_work(Effort::kVisit, 2 * count());
  const bool is_packed = is_sorted() && count() <= kPackedFieldsMax &&
                         is_worth_packing(key.size(), value.size(), expires_ms);
  const NewCell cell = cell_of(is_sorted(), is_packed, key, value, expires_ms);
  if (must_sort_for(cell, place.exists)) {
    const std::string same_key(key), same_value(value);  // they may be views of this dictionary
    sort();
    return put(find(same_key), same_key, same_value, expires_ms);
  }
  if (place.exists) {
    cells_.replace(place.at, cell, leaf_bytes_max());
  } else {
    cells_.insert(place.at, cell, leaf_bytes_max());
  }
}

void Dictionary::set_expiry(const Place& place, std::uint64_t expires_ms) {
  const Cell cell = *place.at;
  const Entry entry = at(place);
  if (cell.blob == nullptr) return put(place, entry.key, entry.value.view(), expires_ms);
  count_work(Effort::kHashChange, depth_of(count()));
  // The blob stays as it is. It may be large.
  const std::string_view bytes = after_position(cell, is_sorted());
  const Header old = header_of(bytes);
  const HeaderBytes header(is_sorted(), entry.key, old.is_number, expires_ms);
  const NewCell changed({header.view(), bytes.substr(old.bytes)}, cell.share_blob(), cell.mark);
  if (must_sort_for(changed, true)) {
    const std::string key(entry.key);
    sort();
    return set_expiry(find(key), expires_ms);
  }
  cells_.replace(place.at, changed, leaf_bytes_max());
}

// Whether the entries have to be sorted because there would be too many with this cell. This only
// depends on the contents, so that all replicas do it at the same time.
bool Dictionary::must_sort_for(const NewCell& cell, bool replaces_another) const {
  if (is_sorted()) return false;
  const bool is_too_many = !replaces_another && count() == kFewMax;
  return is_too_many || cells_.leaf_bytes() + cell.leaf_bytes() > kFewBytesMax;
}

std::size_t Dictionary::leaf_bytes_max() const {
  if (!is_sorted()) return Leaf::kBytesMax;
  return count() <= kPackedFieldsMax ? kPackedLeafBytes : Cells::kLeafBytes;
}

void Dictionary::sort() {
  count_sorting(count() * 3 / 2);
  struct Sorted {
    HashPosition position;
    std::string_view key;
    Cell cell;
  };
  std::vector<Sorted> sorted;
  cells_.visit(0, count(), Direction::kForward, [&](const Cell& cell) {
    const std::string_view key = key_of(cell, false);
    sorted.push_back({HashPosition(key), key, cell});
  });
  std::ranges::sort(sorted, {},
                    [](const Sorted& one) { return std::pair(one.position.number(), one.key); });
  Cells cells(kSorted);
  for (const auto& [position, key, cell] : sorted) {
    const Header header = header_of(cell.bytes);
    const bool is_packed =
        cell.blob == nullptr &&
        is_worth_packing(key.size(), cell.bytes.size() - header.bytes - key.size(),
                         header.expires_ms);
    const NewCell copy({is_packed ? std::string_view() : position.bytes(), cell.bytes},
                       cell.share_blob(), cell.mark || is_packed);
    cells.insert(cells.at(cells.count()), copy, kPackedLeafBytes);
  }
  cells_ = std::move(cells);
}

bool Dictionary::insert(std::uint64_t index, const Entry& entry) {
  Place place = find(entry.key);
  if (place.exists) return false;
  if (!is_sorted()) place.at = cells_.at(index);
  put(place, entry.key, entry.value.view(), entry.expires_ms);
  return true;
}

bool Dictionary::append(bool is_sorted, std::string_view key, std::string_view value,
                        std::uint64_t expires_ms) {
  if (count() == 0) cells_ = Cells(is_sorted ? kSorted : 0);
  const Place place = find(key);
  if (place.exists || !place.at.at_end()) return false;
  put(place, key, value, expires_ms);
  return this->is_sorted() == is_sorted;
}

}  // namespace holdfast::collection
