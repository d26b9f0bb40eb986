#include "frontend/shared/expected_elements.hpp"

#include "kv/request/transaction.hpp"
#include "kv/store/content.hpp"

namespace holdfast::frontend {
namespace {

using VisitAddition = std::function<void(const Addition&)>;

// Returns the data type that the command works on, or nullopt if clients can't block on that type.
std::optional<kv::Type> awaited_type_of(const kv::Command& row) {
  const kv::Categories all = kv::categories_of(row);
  if ((all & kv::categories({"list"})) != 0) return kv::Type::kList;
  if ((all & kv::categories({"sortedset"})) != 0) return kv::Type::kSortedSet;
  if ((all & kv::categories({"stream"})) != 0) return kv::Type::kStream;
  return std::nullopt;
}

// Returns how many elements a command adds, given the number of arguments after its key (`words`).
std::uint64_t elements_in(kv::Type type, std::size_t words) {
  if (type == kv::Type::kStream) return 1;
  return type == kv::Type::kList ? words : words / 2;
}

void visit_additions(const kv::Call& call, bool may_be_skipped, const VisitAddition& visit) {
  if (!call.has(kv::flag::kDenyOom | kv::flag::kRunsScript)) return;
  const auto type = awaited_type_of(*call.row);
  const ExpectedElements elements =
      type && is_push(*call.row) && !may_be_skipped
          ? ExpectedElements{.likely = elements_in(*type, call.args.size() - 2)}
          : ExpectedElements{.possible = 1};
  kv::for_each_key(call.row->keys, call.args, [&](std::size_t at) {
    if (is_addition(*call.row, at)) visit({call.args[at], call.database, type, elements});
  });
}

}  // namespace

bool is_push(const kv::Command& row) {
  return row.keys.first == 1 && row.keys.last == 1 && row.keys.count_at == 0 &&
         awaited_type_of(row);
}

bool is_addition(const kv::Command& row, std::size_t at) {
  const kv::UseTraits& use = kv::traits_of(row.keys.use_at(at));
  return row.is_write() && use.writes && !use.takes_out &&
         (row.has(kv::flag::kRunsScript) || (row.has(kv::flag::kDenyOom) && awaited_type_of(row)));
}

void for_each_addition(const kv::Call& call, const VisitAddition& visit) {
  if (!call.has(kv::flag::kTransaction)) return visit_additions(call, false, visit);
  const auto transaction = kv::parse_transaction(call.args);
  if (!transaction) return;
  for (const kv::Args words : transaction->commands) {
    visit_additions(kv::parse_logged_call(words), !transaction->watches.empty(), visit);
  }
}

}  // namespace holdfast::frontend
