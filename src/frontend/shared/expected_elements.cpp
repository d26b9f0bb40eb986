#include "frontend/shared/expected_elements.hpp"

#include "kv/request/transaction.hpp"
#include "kv/store/content.hpp"

namespace holdfast::frontend {
namespace {

using VisitAddition = std::function<void(const Addition&)>;

// Returns nullopt unless the command is one of a type for which clients can wait.
std::optional<kv::Type> awaited_type_of(const kv::Command& row) {
  const kv::Categories all = kv::categories_of(row);
  if ((all & kv::categories({"list"})) != 0) return kv::Type::kList;
  if ((all & kv::categories({"sortedset"})) != 0) return kv::Type::kSortedSet;
  if ((all & kv::categories({"stream"})) != 0) return kv::Type::kStream;
  return std::nullopt;
}

// `words` is the number of arguments behind the key.
std::uint64_t elements_in(kv::Type type, std::size_t words) {
  if (type == kv::Type::kStream) return 1;
  return type == kv::Type::kList ? words : words / 2;
}

// Commands that wait are left out. Otherwise two clients that move elements in a circle would make
// each other try for ever.
void visit_additions(const kv::Call& call, bool may_be_skipped, const VisitAddition& visit) {
  const bool is_script = call.has(kv::flag::kRunsScript);
  if (!call.has(kv::flag::kDenyOom) && !is_script) return;
  if (!call.row->is_write() || call.has(kv::flag::kBlocking)) return;
  const auto type = awaited_type_of(*call.row);
  if (!type && !is_script) return;
  const kv::Keys& keys = call.row->keys;
  const bool is_push = type && keys.first == 1 && keys.last == 1 && keys.count_at == 0;
  const ExpectedElements elements =
      is_push && !may_be_skipped
          ? ExpectedElements{.likely = elements_in(*type, call.args.size() - 2)}
          : ExpectedElements{.possible = 1};
  kv::for_each_key(keys, call.args, [&](std::size_t at) {
    const kv::UseTraits& use = kv::traits_of(keys.use_at(at));
    if (use.writes && !use.takes_out) visit({call.args[at], call.database, type, elements});
  });
}

}  // namespace

void for_each_addition(const kv::Call& call, const VisitAddition& visit) {
  if (!call.has(kv::flag::kTransaction)) return visit_additions(call, false, visit);
  const auto transaction = kv::parse_transaction(call.args);
  if (!transaction) return;
  for (const kv::Args words : transaction->commands) {
    visit_additions(kv::parse_logged_call(words), !transaction->watches.empty(), visit);
  }
}

}  // namespace holdfast::frontend
