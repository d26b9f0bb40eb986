#include "frontend/shards/script_search.hpp"

#include "frontend/core/text.hpp"
#include "frontend/shards/dispatcher.hpp"
#include "kv/request/routed_request.hpp"

namespace holdfast::frontend {

std::vector<std::string_view> ScriptSearch::question() const {
  if (asked_ != 0 && asked_ + 1 == c_.out.replies.next_number()) return {};
  std::vector<std::string_view> words;
  for (const Transaction::Queued& queued : c_.client.transaction.commands()) {
    if (queued.row == nullptr || !queued.row->has(kv::flag::kRunsScript)) continue;
    const auto args = views(queued.words);
    if (kv::names_script_by_hash({.words = args, .row = queued.row, .args = args}) &&
        find_script(c_, args[1]) == nullptr)
      words.push_back(args[1]);
  }
  Router& router = *c_.services.router;
  if (words.empty()) return {};
  for (const kv::SlotRange& range : router.owners().ranges()) {
    const bool is_own = range.owner == c_.services.machine.shards().own;
    if (!is_own && !router.prepare(c_.client.id, range.owner, false)) return {};
  }
  std::ranges::sort(words);
  words.erase(std::ranges::unique(words).begin(), words.end());
  words.insert(words.begin(), kv::kFindScripts);
  return words;
}

void ScriptSearch::note_asked(std::uint64_t request) {
  asked_ = request;
  flushes_ = c_.services.machine.shards().script_flushes;
  is_answered_ = false;
}

bool ScriptSearch::take_answer(const replica::Completion& completion) {
  if (completion.key.request != asked_) return false;
  const auto* sources = std::get_if<kv::Reply::Array>(&completion.reply.value);
  is_answered_ = sources != nullptr;
  if (!is_answered_ || flushes_ != c_.services.machine.shards().script_flushes) return true;
  ScriptSources& known = c_.services.shared.script_sources;
  known.note_flushes(flushes_);
  for (const kv::Reply& source : *sources) {
    if (const auto* text = std::get_if<kv::Reply::Bulk>(&source.value))
      known.remember(text->bytes.view(), c_.settings.maxmemory);
  }
  return true;
}

}  // namespace holdfast::frontend
