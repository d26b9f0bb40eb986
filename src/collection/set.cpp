#include "collection/set.hpp"

#include <algorithm>
#include <cstring>

#include "base/codec.hpp"
#include "base/integer.hpp"
#include "base/work_meter.hpp"

namespace holdfast::collection {
namespace {

// Sorted integers of the same width, in the form in which a set stores them.
class IntegerArray {
 public:
  explicit IntegerArray(std::string_view bytes)
      : width_(static_cast<std::size_t>(bytes[0])), bytes_(bytes.substr(1)) {}

  std::size_t width() const { return width_; }
  std::size_t size() const { return bytes_.size() / width_; }
  std::int64_t operator[](std::size_t index) const {
    const char* at = bytes_.data() + index * width_;
    return width_ == 2   ? read<std::int16_t>(at)
           : width_ == 4 ? read<std::int32_t>(at)
                         : read<std::int64_t>(at);
  }
  // The index of the first integer that is not less.
  std::size_t find(std::int64_t number) const {
    count_work(Effort::kIntegerSearch, depth_of(size()));
    return end_of_run(0, [&](std::int64_t other) { return other < number; });
  }
  // The length of the texts of all integers. Those with the same sign and length are neighbours, so
  // each such run needs only one search.
  std::size_t text_bytes() const {
    std::size_t sum = 0;
    for (std::size_t begin = 0; begin < size();) {
      const std::int64_t first = (*this)[begin];
      const std::size_t length = text_bytes_of(first);
      const auto is_like_first = [&](std::int64_t other) {
        return (other < 0) == (first < 0) && text_bytes_of(other) == length;
      };
      const std::size_t end =
          is_like_first((*this)[size() - 1]) ? size() : end_of_run(begin, is_like_first);
      sum += length * (end - begin);
      begin = end;
    }
    return sum;
  }
  bool contains(std::int64_t number) const {
    const std::size_t index = find(number);
    return index < size() && (*this)[index] == number;
  }
  std::string_view part(std::size_t begin, std::size_t end) const {
    return bytes_.substr(begin * width_, (end - begin) * width_);
  }

 private:
  // The index of the first integer from `begin` on that does not belong to the run.
  template <class Belongs>
  std::size_t end_of_run(std::size_t begin, const Belongs& belongs) const {
    for (std::size_t end = size(); begin < end;) {
      const std::size_t middle = (begin + end) / 2;
      if (belongs((*this)[middle])) {
        begin = middle + 1;
      } else {
        end = middle;
      }
    }
    return begin;
  }
  template <class T>
  static std::int64_t read(const char* at) {
    T number;
    std::memcpy(&number, at, sizeof(number));
    return number;
  }

  std::size_t width_;
  std::string_view bytes_;
};

std::size_t width_of(std::int64_t number) {
  if (number == static_cast<std::int16_t>(number)) return 2;
  return number == static_cast<std::int32_t>(number) ? 4 : 8;
}

// The first `width` bytes of an integer.
class IntegerBytes {
 public:
  IntegerBytes(std::int64_t number, std::size_t width) : number_(number), width_(width) {}
  std::string_view view() const { return {reinterpret_cast<const char*>(&number_), width_}; }

 private:
  std::int64_t number_;
  std::size_t width_;
};

}  // namespace

std::uint64_t Set::count() const {
  return has_integers() ? IntegerArray((*integers_.at(0)).bytes).size() : members_.count();
}

std::uint64_t Set::bytes() const {
  return sizeof(Set) + members_.bytes() + integers_.bytes();
}

std::uint64_t Set::digest() const {
  if (!has_integers()) return members_.digest();
  std::uint64_t digest = 1;
  const IntegerArray integers((*integers_.at(0)).bytes);
  for (std::size_t i = 0; i < integers.size(); ++i) {
    digest = (digest + static_cast<std::uint64_t>(integers[i])) * kOrderFactor;
  }
  return digest;
}

void Set::discard(Garbage& garbage) {
  members_.discard(garbage);
  integers_.discard(garbage);
}

Set::Encoding Set::encoding() const {
  if (has_integers()) return Encoding::kIntegers;
  return members_.is_sorted() ? Encoding::kMany : Encoding::kFew;
}

bool Set::contains(std::string_view member) const {
  if (!has_integers()) return members_.find(member).exists;
  const auto number = parse_integer(member);
  return number && IntegerArray((*integers_.at(0)).bytes).contains(*number);
}

bool Set::add(std::string_view member) {
  if (members_.count() == 0) {
    const auto number = parse_integer(member);
    if (number && (!has_integers() || count() < kIntegersMax)) return add_integer(*number);
    if (number && contains(member)) return false;
    if (has_integers()) convert();
  }
  const Dictionary::Place place = members_.find(member);
  if (!place.exists) members_.put(place, member, "", 0);
  return !place.exists;
}

void Set::add_new(std::string_view member) {
  if (members_.count() > 0) return members_.put(members_.find_new(member), member, "", 0);
  add(member);
}

bool Set::add_integer(std::int64_t number) {
  const std::size_t new_width = width_of(number);
  if (!has_integers()) {
    const char width = static_cast<char>(new_width);
    integers_.append(NewCell({{&width, 1}, IntegerBytes(number, new_width).view()}));
    return true;
  }
  const Cursor at = integers_.at(0);
  const IntegerArray old((*at).bytes);
  if (old.contains(number)) return false;
  count_work(Effort::kIntegerChange, old.size());
  const std::size_t index = old.find(number);
  const std::size_t width = std::max(old.width(), new_width);
  const char width_byte = static_cast<char>(width);
  const IntegerBytes added(number, width);
  std::string before, after;
  if (width == old.width()) {
    integers_.replace(
        at,
        NewCell({{&width_byte, 1}, old.part(0, index), added.view(), old.part(index, old.size())}),
        Leaf::kBytesMax);
    return true;
  }
  for (std::size_t i = 0; i < old.size(); ++i) {
    (i < index ? before : after) += IntegerBytes(old[i], width).view();
  }
  integers_.replace(at, NewCell({{&width_byte, 1}, before, added.view(), after}), Leaf::kBytesMax);
  return true;
}

bool Set::erase(std::string_view member) {
  if (!has_integers()) {
    const Dictionary::Place place = members_.find(member);
    if (!place.exists) return false;
    count_work(Effort::kHashChange, depth_of(count()));
    members_.erase(place);
    return true;
  }
  if (!contains(member)) return false;
  const Cursor at = integers_.at(0);
  const std::string_view bytes = (*at).bytes;
  const IntegerArray old(bytes);
  if (old.size() == 1) {
    integers_.erase(at);
    return true;
  }
  count_work(Effort::kIntegerChange, old.size());
  const std::size_t index = old.find(*parse_integer(member));
  integers_.replace(
      at, NewCell({bytes.substr(0, 1), old.part(0, index), old.part(index + 1, old.size())}),
      Leaf::kBytesMax);
  return true;
}

void Set::convert() {
  Dictionary members;
  visit(0, count(),
        [&](std::string_view member) { members.put(members.find_new(member), member, "", 0); });
  *this = Set(std::move(members), Integers());
}

Text Set::at(std::uint64_t index) const {
  count_work(Effort::kPick, depth_of(members_.count()));
  if (has_integers()) return Text(IntegerArray((*integers_.at(0)).bytes)[index]);
  return Text(members_.at(index).key);
}

// A piece is a byte with the encoding, and the members as byte strings.
std::uint64_t Set::put_piece(std::uint64_t next, std::size_t bytes, std::string& piece) const {
  const std::size_t begin = piece.size();
  Writer out(piece);
  out.put(static_cast<std::uint8_t>(encoding()));
  visit(next, count() - next, [&](std::string_view member) {
    out.put_bytes(member);
    ++next;
    return piece.size() - begin < bytes;
  });
  return next == count() ? 0 : next;
}

std::uint64_t Set::piece_bytes() const {
  const std::uint64_t text_bytes =
      has_integers() ? IntegerArray((*integers_.at(0)).bytes).text_bytes() : members_.text_bytes();
  return 1 + sizeof(std::uint32_t) * count() + text_bytes;
}

bool Set::add_piece(std::string_view piece) {
  Reader in(piece);
  const auto encoding = static_cast<Encoding>(in.u8());
  if (!in.ok() || encoding > Encoding::kMany) return false;
  while (!in.at_end()) {
    const std::string_view member = in.bytes();
    if (!in.ok()) return false;
    if (encoding == Encoding::kIntegers) {
      if (!add(member) || at(count() - 1).view() != member) return false;
    } else if (has_integers() || !members_.append(encoding == Encoding::kMany, member, "", 0)) {
      return false;
    }
    if (this->encoding() != encoding) return false;
  }
  return true;
}

}  // namespace holdfast::collection
