#include "collection/packed_cells.hpp"

#include <algorithm>
#include <cmath>
#include <cstring>

namespace holdfast::collection {
namespace {

constexpr std::size_t kNameListFollows = 3;

// These two return the address after the bytes that they have written.
char* write_number(std::uint64_t number, char* out) {
  for (; number >= 128; number >>= 7) *out++ = static_cast<char>(number | 128);
  *out++ = static_cast<char>(number);
  return out;
}
char* write_bytes(std::string_view bytes, char* out) {
  return std::ranges::copy(bytes, out).out;
}

}  // namespace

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

NewCell EntryCell::make(StreamId id, std::string_view fields) {
  const OrderedNumber ms(id.ms);
  const OrderedNumber seq(id.seq);
  if (fields.size() > NewCell::kShortMax) return NewCell({ms.view(), seq.view()}, fields);
  // The packed form is longer by at most a few bytes for the id, and one for each long string.
  std::array<char, 2 * NewCell::kShortMax> bytes;
  const std::size_t list = static_cast<unsigned char>(fields[0]);
  char* out = write_number(4 * fields.size() + std::min(list, kNameListFollows), bytes.data());
  if (list >= kNameListFollows) out = write_number(list, out);
  out = write_number(id.seq, write_number(id.ms, out));
  for (std::string_view strings = fields.substr(1); !strings.empty();) {
    const std::string_view text = take_plain(strings);
    const std::int64_t number = parse_integer(text).value_or(-1);
    out = number >= 0 ? write_number(2 * static_cast<std::uint64_t>(number) + 1, out)
                      : write_bytes(text, write_number(2 * text.size(), out));
  }
  const std::string_view packed(bytes.data(), out);
  if (packed.size() >= kIdBytes + fields.size()) return NewCell({ms.view(), seq.view(), fields});
  return NewCell({packed}, Ref<Blob>(), true);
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
  const std::uint64_t ms = take_number(rest);
  const std::uint64_t seq = take_number(rest);
  return {{ms, seq}, list, head / 4, rest};
}

// The buffer gets the whole plain form.
std::string_view EntryCell::plain_fields(const Cell& cell, Buffer& buffer) {
  if (!cell.mark) return cell.text(kIdBytes);
  Parts entry = parts(cell);
  char* out = write_bytes(OrderedNumber(entry.id.ms).view(), buffer.data());
  out = write_bytes(OrderedNumber(entry.id.seq).view(), out);
  *out++ = static_cast<char>(entry.name_list);
  while (!entry.strings.empty()) {
    const Text text = take_packed(entry.strings);
    const auto length = static_cast<std::uint32_t>(text.view().size());
    *out++ = static_cast<char>(std::min<std::uint32_t>(length, kLong));
    if (length >= kLong) {
      std::memcpy(out, &length, sizeof(length));
      out += sizeof(length);
    }
    out = write_bytes(text.view(), out);
  }
  return {buffer.data() + kIdBytes, out};
}

std::uint64_t EntryCell::plain_digest(const Cell& cell) {
  Buffer buffer;
  const std::size_t bytes = kIdBytes + plain_fields(cell, buffer).size();
  return Cell{.bytes = {buffer.data(), bytes}}.digest();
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

}  // namespace holdfast::collection
