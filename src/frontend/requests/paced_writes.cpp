#include "frontend/requests/paced_writes.hpp"

#include <string_view>
#include <utility>
#include <vector>

#include "frontend/requests/data_requests.hpp"
#include "frontend/requests/multi_exec.hpp"

namespace holdfast::frontend {
namespace {

// Visits the command, or for EXEC the queued commands, with their database.
template <class Visit>
void for_each_command(const ClientCall& call, const ClientState& client, const Visit& visit) {
  if (call.is_valid()) {
    kv::Call placed = call;
    placed.database = client.database;
    visit(placed);
  } else if (call.local != nullptr) {
    for (const Transaction::Queued& queued : client.transaction.commands()) {
      const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
      visit({.words = words, .row = queued.row, .args = words, .database = client.database});
    }
  }
}

}  // namespace

Verdict IndexedWrites::ask_pace(const ClientCall& call) {
  kv::IndexDemand demand;
  for_each_command(call, client_, [&](const kv::Call& command) { demand.add(machine_, command); });
  if (!pace_.admits(machine_.indexer(), client_.id, demand)) return Verdict::hold(*this);
  if (demand.place || demand.outside_bytes > 0)
    demand_ = std::make_unique<kv::IndexDemand>(std::move(demand));
  return Verdict::pass();
}

// A read goes through the log if it follows a write that is not answered yet.
Verdict ColdWrites::ask_pace(const ClientCall& call) {
  const bool is_read = call.executes_transaction() ? only_reads(client_, call)
                                                   : call.is_valid() && !may_write(machine_, call);
  if (is_read && replies_.waiting(ReplyQueue::Path::kLog) == 0) return Verdict::pass();
  kv::ColdDemand demand;
  for_each_command(call, client_, [&](const kv::Call& command) {
    demand.add(machine_, command, pace_.counts_hot_values());
  });
  if (!pace_.admits(client_.id, demand)) return Verdict::hold(*this);
  if (demand.work > 0 || demand.scripts > 0) demand_ = demand;
  return Verdict::pass();
}

}  // namespace holdfast::frontend
