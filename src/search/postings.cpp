#include "search/postings.hpp"

#include <algorithm>

#include "collection/ordered_number.hpp"

namespace holdfast::search {
namespace {

constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63;

}  // namespace

std::string number_term(double number) {
  const auto bits = std::bit_cast<std::uint64_t>(number == 0 ? 0.0 : number);
  return std::string(collection::OrderedNumber(number < 0 ? ~bits : bits | kSignBit).view());
}

double number_of_term(std::string_view term) {
  const std::uint64_t bits = collection::OrderedNumber::read(term);
  return std::bit_cast<double>((bits & kSignBit) != 0 ? bits ^ kSignBit : ~bits);
}

std::string Postings::encode(const Posting& posting) {
  std::string bytes(posting.term.size() + posting.payload.size() + 6, '\0');
  const std::size_t size = posting.term.copy(bytes.data(), posting.term.size());
  const DocumentId id = std::byteswap(posting.id);
  std::memcpy(&bytes[size + 1], &id, sizeof(id));
  posting.payload.copy(&bytes[size + 5], posting.payload.size());
  bytes.back() = static_cast<char>(std::min<std::size_t>(posting.payload.size(), kLongPayload));
  return bytes;
}

collection::Cursor Postings::seek(std::string_view bytes) const {
  const std::uint64_t key = Tree::key_of({.bytes = bytes});
  return tree_.find(key, [&](const collection::Cell& cell) {
    const std::uint64_t other = Tree::key_of(cell);
    return other != key ? other <=> key : cell.text() <=> bytes;
  });
}

bool Postings::follows(collection::Cursor at, std::string_view term) {
  return at.previous() && is_at(at, term);
}

bool Postings::put(std::string_view term, DocumentId id, std::string_view payload) {
  const std::string bytes = encode({term, id, payload});
  const collection::Cursor at = seek(std::string_view(bytes).substr(0, term.size() + 5));
  const collection::NewCell cell({}, std::string_view(bytes));
  if (is_at(at, term, id)) {
    tree_.replace(at, cell);
    return false;
  }
  const bool is_alone = tree_.empty() || (!is_at(at, term) && !follows(at, term));
  tree_.insert(at, cell);
  return is_alone;
}

bool Postings::erase(std::string_view term, DocumentId id) {
  const collection::Cursor at = seek(encode({term, id, {}}));
  if (!is_at(at, term, id)) return false;
  collection::Cursor next = at;
  next.next();
  const bool is_alone = !is_at(next, term) && !follows(at, term);
  tree_.erase(at);
  return is_alone;
}

std::optional<std::string_view> Postings::payload(std::string_view term, DocumentId id) const {
  const collection::Cursor at = seek(encode({term, id, {}}));
  return is_at(at, term, id) ? std::optional(decode(*at).payload) : std::nullopt;
}

Postings::Range Postings::of(std::string_view term) const {
  return starting_with(std::string(term) + '\0');
}

Postings::Range Postings::between(std::string_view first, std::string_view last) const {
  const std::uint64_t begin = seek(first).index();
  std::string after(last.substr(0, last.find_last_not_of('\xff') + 1));
  if (after.empty()) return {begin, size()};
  after.back() = static_cast<char>(after.back() + 1);
  return {begin, std::max(begin, seek(after).index())};
}

void Postings::visit_terms(Range range,
                           const std::function<void(std::string_view, Range)>& visit) const {
  // To find the end of a term's postings, first step through up to this many, and only then search
  // the tree. Most terms have so few postings that stepping is faster.
  constexpr std::uint64_t kStepsMax = 32;
  for (collection::Cursor at = tree_.at(range.begin); range.begin < range.end;) {
    const std::string_view term = decode(*at).term;
    Range own{range.begin, range.begin};
    for (; own.size() < kStepsMax && is_at(at, term); ++own.end) at.next();
    if (own.size() == kStepsMax) {
      at = seek(std::string(term) + '\1');
      own.end = at.index();
    }
    visit(term, own);
    range.begin = own.end;
  }
}

}  // namespace holdfast::search
