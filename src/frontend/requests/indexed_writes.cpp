#include "frontend/requests/indexed_writes.hpp"

#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::frontend {

Verdict IndexedWrites::ask_pace(const ClientCall& call) {
  kv::IndexDemand demand;
  if (call.is_valid()) {
    kv::Call placed = call;
    placed.database = client_.database;
    demand.add(machine_, placed);
  } else if (call.local != nullptr) {
    for (const Transaction::Queued& queued : client_.transaction.commands()) {
      const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
      demand.add(machine_,
                 {.words = words, .row = queued.row, .args = words, .database = client_.database});
    }
  }
  if (!pace_.admits(machine_.indexer(), client_.id, demand)) return Verdict::hold(*this);
  if (demand.place || demand.outside_bytes > 0)
    demand_ = std::make_unique<kv::IndexDemand>(std::move(demand));
  return Verdict::pass();
}

}  // namespace holdfast::frontend
