#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "collection/tree.hpp"
#include "search/column.hpp"

namespace holdfast::search {

struct Posting {
  std::string_view term;
  DocumentId id;
  // If the term is a word of a text, the word's encoded Positions in that text. Otherwise empty.
  std::string_view payload;
};

// Encodes a number in 8 bytes whose lexicographic order is the numeric order.
std::string number_term(double number);
double number_of_term(std::string_view term);

// A set of (term, document) pairs, sorted by term and then by id. A copy takes constant time, and
// counting a range takes O(log n).
// REQUIRES: a set never has two terms like "a" and "a\0b", because a zero byte ends a stored term.
class Postings {
 public:
  // A half-open range of indexes into the sorted postings.
  struct Range {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;

    std::uint64_t size() const { return end - begin; }
  };

  Postings() = default;
  Postings(const Postings& other) : tree_(other.tree_.clone()) {}
  Postings& operator=(const Postings&) = delete;

  // Adds the posting (term, id), or replaces its payload. Returns true if the term is new.
  // REQUIRES: if there is a payload, `term` contains no zero byte.
  bool put(std::string_view term, DocumentId id, std::string_view payload = {});
  // Erases the posting (term, id), if any. Returns true if it was the term's last posting.
  bool erase(std::string_view term, DocumentId id);
  void discard(collection::Garbage& garbage) { tree_.discard(garbage); }

  std::uint64_t size() const { return tree_.count(); }
  std::uint64_t bytes() const { return tree_.bytes(); }
  // Returns the payload of the posting for this term and document, or nullopt if there is no such
  // posting. The view is valid until the next change.
  std::optional<std::string_view> payload(std::string_view term, DocumentId id) const;

  Range of(std::string_view term) const;
  // Returns the postings with terms from `first` to `last`, including terms that start with `last`.
  Range between(std::string_view first, std::string_view last) const;
  Range starting_with(std::string_view prefix) const { return between(prefix, prefix); }

  // Calls visit(posting) for each posting in the range. `visit` may return false to stop early.
  template <class Visit>
  void visit(Range range, const Visit& visit) const {
    tree_.visit(range.begin, range.size(), collection::Direction::kForward,
                [&](const collection::Cell& cell) { return visit(decode(cell)); });
  }
  void visit_terms(Range range, const std::function<void(std::string_view, Range)>& visit) const;
  // Returns the first document with this term for which accepts(id) is true.
  template <class Accepts>
  std::optional<DocumentId> find(std::string_view term, const Accepts& accepts) const {
    for (collection::Cursor at = seek(term); is_at(at, term); at.next()) {
      if (accepts(decode(*at).id)) return decode(*at).id;
    }
    return std::nullopt;
  }

 private:
  using Tree = collection::Tree<collection::Order::kSorted>;

  // A posting is stored as the term, a zero byte, the big-endian id, the payload, and one byte with
  // the size of the payload.
  static constexpr std::uint8_t kLongPayload = UINT8_MAX;  // the size byte is capped at this value
  static std::string encode(const Posting& posting);
  static Posting decode(const collection::Cell& cell) {
    const std::string_view bytes = cell.text();
    const auto size = static_cast<std::uint8_t>(bytes.back());
    const std::size_t term_size = size < kLongPayload ? bytes.size() - size - 6 : bytes.find('\0');
    const char* const term_end = bytes.data() + term_size;
    DocumentId id = 0;
    std::memcpy(&id, term_end + 1, sizeof(id));
    return {bytes.substr(0, term_size), std::byteswap(id), {term_end + 5, &bytes.back()}};
  }
  static bool is_at(const collection::Cursor& at, std::string_view term) {
    return !at.at_end() && decode(*at).term == term;
  }
  static bool is_at(const collection::Cursor& at, std::string_view term, DocumentId id) {
    return is_at(at, term) && decode(*at).id == id;
  }
  static bool follows(collection::Cursor at, std::string_view term);
  collection::Cursor seek(std::string_view bytes) const;

  Tree tree_;
};

}  // namespace holdfast::search
