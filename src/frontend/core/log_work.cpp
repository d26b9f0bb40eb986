#include "frontend/core/log_work.hpp"

#include "kv/index/indexer.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {

// The longest round fills the indexes' backlog if each of its scripts changes the largest document.
void LogWork::add_scripts(const kv::StateMachine& machine, const kv::Call& call) {
  constexpr std::uint64_t kScriptsMin = 16, kScriptsMax = 256;
  if (call.has(kv::flag::kTransaction)) {
    for (const kv::Args words :
         kv::parse_transaction(call.args).value_or(kv::Transaction()).commands)
      add_scripts(machine, kv::parse_logged_call(words));
  } else if (call.has(kv::flag::kRunsScript)) {
    ++scripts_;
    const std::uint64_t documents = machine.indexer().documents_in_backlog();
    scripts_max_ = std::clamp(documents, kScriptsMin, kScriptsMax) >> (kLongestRound - round_);
  }
}

}  // namespace holdfast::frontend
