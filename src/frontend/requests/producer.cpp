#include "frontend/requests/producer.hpp"

#include <algorithm>

#include "frontend/core/text.hpp"

namespace holdfast::frontend {
namespace {

// Whether `condition` holds for the call. For an EXEC, whether it holds for any queued command.
bool is_any_command(const ClientCall& call, const Transaction& transaction, const auto& condition) {
  if (call.row != nullptr) return call.is_valid() && condition(*call.row, call.args);
  return std::ranges::any_of(transaction.commands(), [&](const Transaction::Queued& queued) {
    return queued.row != nullptr && condition(*queued.row, views(queued.words));
  });
}

bool needs_waiters_served(const Waiters& waiters, const kv::Command& row, kv::Args args) {
  bool needs = row.reach == kv::Reach::kAllKeys || row.names_database_from != nullptr;
  kv::for_each_key(row.keys, args, [&](std::size_t at) {
    needs = needs || (waiters.has_takers(args[at]) && !is_addition(row, at));
  });
  return needs;
}

}  // namespace

// Lets blocked clients retry before `call`. Returns false if `call` must wait, because it could
// otherwise see elements that the blocked clients should get first. That can happen while an opaque
// write is pending: a write, such as a script, whose arguments don't show what it adds.
bool Producer::let_waiters_go_first(const ClientCall& call) {
  if (waiters_.expects_elements() && has_writes()) clients_.let_waiters_try(now_);
  return !has_opaque_write() ||
         !is_any_command(call, transaction_, [&](const kv::Command& row, kv::Args args) {
           return needs_waiters_served(waiters_, row, args);
         });
}

bool Producer::may_add_unseen(const ClientCall& call) const {
  const bool may_be_skipped = call.row == nullptr && !transaction_.watches().empty();
  return is_any_command(call, transaction_, [&](const kv::Command& row, kv::Args args) {
    if (!row.is_write()) return false;
    if (row.has(kv::flag::kRunsScript) || row.names_database_from != nullptr) return true;
    if (!row.has(kv::flag::kDenyOom | kv::flag::kMovesValue)) return false;
    bool is_opaque = false;
    kv::for_each_key(row.keys, args, [&](std::size_t at) {
      if (kv::traits_of(row.keys.use_at(at)).takes_out || !waiters_.has_takers(args[at])) return;
      is_opaque = is_opaque || may_be_skipped || !is_push(row) || waiters_.is_in_doubt(args[at]);
    });
    return is_opaque;
  });
}

void Producer::note_submitted(bool is_opaque) {
  if (is_opaque && has_writes()) {
    opaque_ = Opaque::kUnderWay;
  } else if (opaque_ == Opaque::kApplied) {
    opaque_ = Opaque::kNone;
  }
}

}  // namespace holdfast::frontend
