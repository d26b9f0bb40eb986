#include "collection/hash.hpp"

#include "base/check.hpp"
#include "base/codec.hpp"
#include "base/work_meter.hpp"
#include "collection/ordered_number.hpp"

namespace holdfast::collection {
namespace {

constexpr std::size_t kExpiryBytes = 8;

Cursor find_expiry(const Tree<Order::kSorted>& expiries, std::uint64_t expires_ms,
                   std::string_view name) {
  return expiries.find(expires_ms, [&](const Cell& cell) {
    const std::uint64_t other = OrderedNumber::read(cell.bytes);
    return other != expires_ms ? other <=> expires_ms : cell.text(kExpiryBytes) <=> name;
  });
}

}  // namespace

void Hash::discard(Garbage& garbage) {
  fields_.discard(garbage);
  expiries_.discard(garbage);
}

std::optional<Hash::Field> Hash::find(std::string_view name) const {
  const Dictionary::Place place = fields_.find(name);
  if (!place.exists) return std::nullopt;
  return field_of(fields_.at(place));
}

bool Hash::set(std::string_view name, std::string_view value, std::uint64_t expires_ms) {
  const Dictionary::Place place = fields_.find(name);
  const std::uint64_t old_ms = place.exists ? fields_.at(place).expires_ms : 0;
  // The expiries change first, because the arguments may be views of the fields.
  if (old_ms != expires_ms) {
    erase_expiry(name, old_ms);
    add_expiry(name, expires_ms);
  }
  fields_.put(place, name, value, expires_ms);
  return !place.exists;
}

bool Hash::set_expiry(std::string_view name, std::uint64_t expires_ms) {
  const Dictionary::Place place = fields_.find(name);
  if (!place.exists) return false;
  const std::uint64_t old_ms = fields_.at(place).expires_ms;
  if (old_ms == expires_ms) return true;
  erase_expiry(name, old_ms);
  add_expiry(name, expires_ms);
  fields_.set_expiry(place, expires_ms);
  return true;
}

bool Hash::erase(std::string_view name) {
  const Dictionary::Place place = fields_.find(name);
  if (!place.exists) return false;
  count_work(Effort::kHashChange, depth_of(count()));
  erase_expiry(name, fields_.at(place).expires_ms);
  fields_.erase(place);
  return true;
}

bool Hash::insert(std::uint64_t index, const Field& field) {
  if (!fields_.insert(index, {field.name, field.value, field.expires_ms})) return false;
  add_expiry(field.name, field.expires_ms);
  return true;
}

void Hash::add_expiry(std::string_view name, std::uint64_t expires_ms) {
  if (expires_ms == 0) return;
  count_work(Effort::kScoreChange, depth_of(expiring()));
  const OrderedNumber expiry(expires_ms);
  expiries_.insert(find_expiry(expiries_, expires_ms, name), NewCell({expiry.view()}, name));
}

void Hash::erase_expiry(std::string_view name, std::uint64_t expires_ms) {
  if (expires_ms == 0) return;
  count_work(Effort::kScoreChange, depth_of(expiring()));
  expiries_.erase(find_expiry(expiries_, expires_ms, name));
}

std::optional<std::uint64_t> Hash::next_expiry_ms() const {
  if (expiries_.empty()) return std::nullopt;
  return OrderedNumber::read((*expiries_.at(0)).bytes);
}

std::uint64_t Hash::expired(std::uint64_t now_ms) const {
  if (expiries_.empty()) return 0;
  return find_expiry(expiries_, now_ms + 1, "").index();
}

std::uint64_t Hash::erase_expired(std::uint64_t now_ms, std::uint64_t count) {
  std::uint64_t erased = 0;
  for (; erased < count && !expiries_.empty(); ++erased) {
    const Cursor first = expiries_.at(0);
    const Cell cell = *first;
    if (OrderedNumber::read(cell.bytes) > now_ms) break;
    const Dictionary::Place place = fields_.find(cell.text(kExpiryBytes));
    CHECK(place.exists);
    fields_.erase(place);
    expiries_.erase(first);
  }
  return erased;
}

// A piece is a byte that says whether the fields are sorted, and for each field its name and value
// as byte strings, and its expiry.
std::uint64_t Hash::put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const {
  const std::size_t begin = piece.size();
  Writer out(piece);
  out.put(static_cast<std::uint8_t>(fields_.is_sorted()));
  fields_.visit(next, count() - next, [&](const Dictionary::Entry& entry) {
    out.put_bytes(entry.key);
    out.put_bytes(entry.value.view());
    out.put(entry.expires_ms);
    ++next;
    return piece.size() - begin < bytes;
  });
  return next == count() ? 0 : next;
}

std::uint64_t Hash::piece_bytes() const {
  return 1 + (2 * sizeof(std::uint32_t) + kExpiryBytes) * count() + fields_.text_bytes();
}

std::string Hash::shifted_piece(std::string_view piece, TimeShift shift) {
  std::string shifted;
  Writer out(shifted);
  Reader in(piece);
  out.put(in.u8());
  while (in.ok() && !in.at_end()) {
    out.put_bytes(in.bytes());
    out.put_bytes(in.bytes());
    out.put(shift(in.u64()));
  }
  return in.ok() ? shifted : std::string(piece);
}

bool Hash::add_piece(std::string_view piece) {
  Reader in(piece);
  const std::uint8_t is_sorted = in.u8();
  if (!in.ok() || is_sorted > 1) return false;
  while (!in.at_end()) {
    const std::string_view name = in.bytes();
    const std::string_view value = in.bytes();
    const std::uint64_t expires_ms = in.u64();
    if (!in.ok() || !fields_.append(is_sorted == 1, name, value, expires_ms)) return false;
    add_expiry(name, expires_ms);
  }
  return true;
}

}  // namespace holdfast::collection
