#include "collection/packed_cells.hpp"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <string>

#include "base/checksum.hpp"

namespace holdfast::collection {
namespace {

constexpr std::size_t kNameListFollows = 3;

// The write_ functions return a pointer just past the bytes that they have written.
char* write_number(std::uint64_t number, char* out) {
  for (; number >= 128; number >>= 7) *out++ = static_cast<char>(number | 128);
  *out++ = static_cast<char>(number);
  return out;
}
char* write_bytes(std::string_view bytes, char* out) {
  return std::ranges::copy(bytes, out).out;
}
char* write_plain(std::string_view text, char* out) {
  const auto length = static_cast<std::uint32_t>(text.size());
  *out++ = static_cast<char>(std::min<std::uint32_t>(length, EntryCell::kLong));
  if (length >= EntryCell::kLong) {
    std::memcpy(out, &length, sizeof(length));
    out += sizeof(length);
  }
  return write_bytes(text, out);
}

std::uint64_t take_number(std::string_view& bytes) {
  std::uint64_t number = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    number |= std::uint64_t{byte & 127U} << shift;
    if (byte < 128) return number;
  }
}

StreamId take_id(std::string_view& bytes) {
  return {take_number(bytes), take_number(bytes)};
}

// Returns the weight of a text of this length in an unpacked cell. A long text is stored in a
// separate Blob, which adds a pointer and a header.
std::size_t plain_text_weight(std::size_t bytes) {
  return bytes + (bytes > NewCell::kShortMax ? sizeof(Blob*) + sizeof(Blob) : 0);
}

// Makes a cell with `numbers` as varints, followed by the name. If `blob` is set, the cell refers
// to that blob for the name instead. REQUIRES: there are at most four numbers.
NewCell numbers_and_name(std::initializer_list<std::uint64_t> numbers, std::string_view name,
                         const Ref<Blob>& blob) {
  std::array<char, 40> bytes;
  char* out = bytes.data();
  for (const std::uint64_t number : numbers) out = write_number(number, out);
  return NewCell({std::string_view(bytes.data(), out), blob ? std::string_view() : name}, blob,
                 true);
}

}  // namespace

std::uint64_t FieldCell::plain_digest(const Cell& cell) {
  if (!is_packed(cell)) return cell.digest();
  return NewCell({position_of_packed(cell).bytes(), cell.bytes}).cell().digest();
}

NewCell MemberCell::make(double score, std::string_view name, const Ref<Blob>& blob) {
  constexpr double kShortScoreLimit = 0x1p53;  // an integer below it takes at most 7 bytes
  const OrderedNumber plain(ordered_score(score));
  if (blob) return NewCell({plain.view()}, blob);
  const bool is_integer = std::abs(score) < kShortScoreLimit && std::trunc(score) == score;
  const PackedInteger integer(is_integer ? static_cast<std::int64_t>(score) : 0);
  const std::string_view number = is_integer ? integer.view() : plain.view();
  const PackedText packed(name);
  const std::size_t saved = name.size() - packed.bytes().size();
  if (1 + number.size() >= kScoreBytes + saved) return NewCell({plain.view(), name});
  const auto first = static_cast<char>(saved << 4 | number.size());
  return NewCell({{&first, 1}, number, packed.bytes()}, Ref<Blob>(), true);
}

std::uint64_t MemberCell::plain_digest(const Cell& cell) {
  return NewCell({OrderedNumber(key(cell)).view(), name(cell).view()}).cell().digest();
}

NewCell EntryCell::make(StreamId id, std::string_view fields, Ref<Blob> names) {
  const OrderedNumber ms(id.ms);
  const OrderedNumber seq(id.seq);
  if (fields.size() > NewCell::kShortMax) return NewCell({ms.view(), seq.view()}, fields);
  // This buffer suffices: packing adds at most a few bytes for the id, and a byte per long string.
  std::array<char, 2 * NewCell::kShortMax> bytes;
  const std::size_t list = static_cast<unsigned char>(fields[0]);
  char* out = write_number(4 * fields.size() + std::min(list, kNameListFollows), bytes.data());
  if (list >= kNameListFollows) out = write_number(list, out);
  const std::uint64_t first_ms = names ? OrderedNumber::read(names->view()) : 0;
  out = write_number(id.seq, write_number(id.ms - first_ms, out));
  for (std::string_view strings = fields.substr(1); !strings.empty();) {
    const std::string_view text = take_plain(strings);
    const std::int64_t number = parse_integer(text).value_or(-1);
    out = number >= 0 ? write_number(2 * static_cast<std::uint64_t>(number) + 1, out)
                      : write_bytes(text, write_number(2 * text.size(), out));
  }
  const std::string_view packed(bytes.data(), out);
  if (!names && packed.size() >= kIdBytes + fields.size())
    return NewCell({ms.view(), seq.view(), fields});
  return NewCell({packed}, std::move(names), true);
}

Ref<Blob> EntryCell::make_names(StreamId first, std::string_view names) {
  return Blob::make_common(std::string(OrderedNumber(first.ms).view()).append(names));
}

std::size_t EntryCell::fields_bytes(const Cell& cell) {
  if (!cell.mark) return cell.text(kIdBytes).size();
  std::string_view bytes = cell.bytes;
  return take_number(bytes) / 4 + (cell.blob != nullptr ? names_in(*cell.blob).size() : 0);
}

std::size_t EntryCell::saved_bytes(const Cell& cell) {
  return kIdBytes + plain_text_weight(fields_bytes(cell)) - cell.weight();
}

EntryCell::Parts EntryCell::parts(const Cell& cell) {
  if (!cell.mark) {
    const std::string_view fields = cell.text(kIdBytes);
    return {read_id(cell.bytes), static_cast<unsigned char>(fields[0]), fields.size(),
            fields.substr(1)};
  }
  std::string_view rest = cell.bytes;
  const std::uint64_t head = take_number(rest);
  const std::size_t list = head % 4 == kNameListFollows ? take_number(rest) : head % 4;
  StreamId id = take_id(rest);
  if (cell.blob == nullptr) return {id, list, head / 4, rest};
  id.ms += OrderedNumber::read(cell.blob->view());
  const std::string_view names = names_in(*cell.blob);
  return {id, list, head / 4 + names.size(), rest, names};
}

// Returns the entry's fields in the plain form. A packed entry is unpacked into `buffer`. There the
// entry's id precedes the fields, because plain_digest() hashes both from the buffer.
std::string_view EntryCell::plain_fields(const Cell& cell, Buffer& buffer) {
  if (!cell.mark) return cell.text(kIdBytes);
  Parts entry = parts(cell);
  char* out = write_bytes(OrderedNumber(entry.id.ms).view(), buffer.data());
  out = write_bytes(OrderedNumber(entry.id.seq).view(), out);
  *out++ = static_cast<char>(entry.name_list);
  while (!entry.strings.empty()) {
    if (!entry.names.empty()) out = write_plain(take_plain(entry.names), out);
    out = write_plain(take_packed(entry.strings).view(), out);
  }
  return {buffer.data() + kIdBytes, out};
}

std::uint64_t EntryCell::plain_digest(const Cell& cell) {
  Buffer buffer;
  const std::string_view fields = plain_fields(cell, buffer);
  if (fields.size() > NewCell::kShortMax)
    return checksum({buffer.data(), kIdBytes}, checksum(fields));
  return checksum({buffer.data(), kIdBytes + fields.size()});
}

std::string_view EntryCell::take_plain(std::string_view& strings) {
  std::uint32_t length = static_cast<unsigned char>(strings[0]);
  strings.remove_prefix(1);
  if (length == kLong) {
    std::memcpy(&length, strings.data(), sizeof(length));
    strings.remove_prefix(sizeof(length));
  }
  const std::string_view text = strings.substr(0, length);
  strings.remove_prefix(length);
  return text;
}

Text EntryCell::take_packed(std::string_view& strings) {
  const std::uint64_t head = take_number(strings);
  if (head % 2 == 1) return Text(static_cast<std::int64_t>(head / 2));
  const std::string_view text = strings.substr(0, head / 2);
  strings.remove_prefix(text.size());
  return Text(text);
}

NewCell OwnerCell::make(const Ref<Blob>& name) const {
  return numbers_and_name({id.ms, id.seq}, consumer, name);
}

OwnerCell OwnerCell::read(const Cell& cell) {
  Cell rest = cell;
  return {take_id(rest.bytes), rest.text()};
}

NewCell PendingCell::make(const Ref<Blob>& name) const {
  return numbers_and_name({id.ms, id.seq, delivered_ms ^ id.ms, deliveries}, consumer, name);
}

PendingCell PendingCell::read(const Cell& cell) {
  Cell rest = cell;
  PendingCell pending;
  pending.id = take_id(rest.bytes);
  pending.delivered_ms = take_number(rest.bytes) ^ pending.id.ms;
  pending.deliveries = take_number(rest.bytes);
  pending.consumer = rest.text();
  return pending;
}

StreamId PendingCell::id_of(const Cell& cell) {
  std::string_view bytes = cell.bytes;
  return take_id(bytes);
}

std::uint64_t PendingCell::plain_digest(const Cell& cell) {
  const PendingCell pending = read(cell);
  const bool is_long = pending.consumer.size() > NewCell::kShortMax;
  const NewCell plain(
      {OrderedNumber(pending.id.ms).view(), OrderedNumber(pending.id.seq).view(),
       OrderedNumber(pending.delivered_ms).view(), OrderedNumber(pending.deliveries).view(),
       is_long ? std::string_view() : pending.consumer},
      is_long ? cell.share_blob() : Ref<Blob>());
  return plain.cell().digest();
}

std::size_t PendingCell::saved_bytes(const Cell& cell) {
  return 4 * sizeof(std::uint64_t) + plain_text_weight(read(cell).consumer.size()) - cell.weight();
}

}  // namespace holdfast::collection
