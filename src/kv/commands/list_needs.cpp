#include "kv/commands/list_needs.hpp"

#include "base/integer.hpp"
#include "kv/commands/pop_options.hpp"
#include "kv/core/range.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

void add_popped(CellNeeds& needs, End end, std::uint64_t count) {
  if (end == End::kFirst) {
    needs.add_forward(0, count, CellNeeds::Reader::kConsumer);
  } else {
    needs.add_backward(needs.count, count, CellNeeds::Reader::kConsumer);
  }
}

std::uint64_t count_of_pop(Args args) {
  return args.size() == 2 ? 1 : parse_unsigned<std::uint64_t>(args[2]).value_or(0);
}

// Returns the elements between two arguments. A malformed one makes the command fail.
Range range_between(const CellNeeds& needs, std::size_t first, std::size_t last) {
  return resolve_indexes(parse_integer(needs.args[first]).value_or(0),
                         parse_integer(needs.args[last]).value_or(0), needs.count)
      .value_or(Range());
}

}  // namespace

void needs_indexed_element(CellNeeds& needs) {
  const Range range = range_between(needs, 2, 2);
  needs.add_forward(range.first, range.count);
}

void needs_element_range(CellNeeds& needs) {
  const Range range = range_between(needs, 2, 3);
  needs.add_forward(range.first, range.count);
}

void needs_trimmed_edges(CellNeeds& needs) {
  const auto [first, count] = range_between(needs, 2, 3);
  if (first > 0) needs.add_forward(first, 1);
  if (first + count < needs.count) needs.add_backward(first + count, 1);
}

void needs_first_elements(CellNeeds& needs) {
  add_popped(needs, End::kFirst, count_of_pop(needs.args));
}

void needs_last_elements(CellNeeds& needs) {
  add_popped(needs, End::kLast, count_of_pop(needs.args));
}

void needs_first_element(CellNeeds& needs) {
  add_popped(needs, End::kFirst, 1);
}

void needs_last_element(CellNeeds& needs) {
  add_popped(needs, End::kLast, 1);
}

void needs_tail_of_source(CellNeeds& needs) {
  if (needs.at == 1) needs_last_element(needs);
}

void needs_end_of_source(CellNeeds& needs) {
  const auto end = parse_end(needs.args[3], kListEnds);
  if (needs.at == 1 && end) add_popped(needs, *end, 1);
}

void needs_popped_elements(CellNeeds& needs) {
  const Args words = needs.args.subspan(same_word(needs.args[0], "blmpop") ? 2 : 1);
  if (const auto options = parse_pop_options(words, kListEnds))
    add_popped(needs, options->end, options->count);
}

}  // namespace holdfast::kv
