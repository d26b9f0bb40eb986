#include "kv/state/scripts.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/work_meter.hpp"
#include "kv/core/text.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "script/sha1.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kHashDigits = 40;

}  // namespace

void Scripts::set_rules(std::uint32_t version) {
  const script::Rules rules = script_rules(version);
  if (std::exchange(rules_, rules) != rules) compiled_.clear();
}

std::size_t Scripts::evaluated_bytes_max(std::uint64_t maxmemory) {
  constexpr std::size_t kLeastBytes = 2 << 20;
  if (maxmemory == 0) return kEvaluatedBytesMax;
  return std::clamp<std::size_t>(maxmemory / 16, kLeastBytes, kEvaluatedBytesMax);
}

void Scripts::cache(const Script& script) const {
  compiled_.add(script->hash(), script, script->memory_bytes());
}

Scripts::Script Scripts::compiled(const ByHash::value_type& kept) const {
  if (Script known = compiled_.find(kept.first)) return known;
  auto code = script::Script::compile(kept.second.source, rules_);
  CHECK_MSG(code.has_value(), "a script that is kept can't be compiled");
  Script script = std::make_shared<const script::Script>(std::move(*code));
  cache(script);
  return script;
}

Scripts::Script Scripts::find(std::string_view hash) const {
  if (hash.size() != kHashDigits) return nullptr;
  if (Script known = compiled_.find(hash)) return known;
  const auto found = scripts_.find(lower_case(hash));
  return found == scripts_.end() ? nullptr : compiled(*found);
}

const std::string* Scripts::find_source(std::string_view hash) const {
  if (hash.size() != kHashDigits) return nullptr;
  const auto found = scripts_.find(lower_case(hash));
  return found == scripts_.end() ? nullptr : &found->second.source;
}

std::expected<Scripts::Script, std::string> Scripts::compile(
    std::string_view source, std::optional<std::size_t> bytes_max) const {
  std::string& hash = recent_hashes_[source.size() % recent_hashes_.size()];
  auto found = scripts_.find(hash);
  if (found == scripts_.end() || found->second.source != source) {
    hash = script::Sha1Hex(source).view();
    found = scripts_.find(hash);
  }
  if (found != scripts_.end()) return compiled(*found);
  count_work(Effort::kCompilation, source.size());
  auto script = script::Script::compile(source, rules_, bytes_max);
  if (!script) return std::unexpected(std::move(script.error()));
  return std::make_shared<const script::Script>(std::move(*script));
}

bool Scripts::load(const Script& script, std::string_view source, std::size_t bytes_max) {
  const auto found = scripts_.find(script->hash());
  if (found != scripts_.end() && !found->second.used) return true;
  if (loaded_memory_ + kOverheadBytes + source.size() > bytes_max) return false;
  if (found != scripts_.end()) erase(found);
  insert(script->hash(), {.source = std::string(source), .used = {}});
  cache(script);
  return true;
}

void Scripts::keep(const Script& script, std::string_view source, Index index,
                   std::size_t bytes_max) {
  if (scripts_.contains(script->hash())) return note_use(*script, index);
  insert(script->hash(), {.source = std::string(source), .used = index});
  cache(script);
  while (evaluated_ > kEvaluatedMax || (evaluated_bytes_ > bytes_max && evaluated_ > 1)) {
    count_work(Effort::kVisit, scripts_.size());
    auto oldest = scripts_.end();
    for (auto at = scripts_.begin(); at != scripts_.end(); ++at) {
      if (!at->second.used || at->first == script->hash()) continue;
      if (oldest == scripts_.end() || at->second.used < oldest->second.used) oldest = at;
    }
    erase(oldest);
    ++evicted_;
  }
}

void Scripts::note_use(const script::Script& script, Index index) {
  const auto found = scripts_.find(script.hash());
  if (found != scripts_.end() && found->second.used) found->second.used = index;
}

void Scripts::insert(const std::string& hash, Kept kept) {
  const std::size_t size = kept.source.size();
  bytes_ += kScriptBytes + size;
  if (kept.used) {
    ++evaluated_;
    evaluated_bytes_ += size;
  } else {
    loaded_digest_ += checksum(hash);
    loaded_memory_ += kOverheadBytes + size;
  }
  scripts_.emplace(hash, std::move(kept));
}

void Scripts::erase(ByHash::iterator at) {
  const Kept& kept = at->second;
  bytes_ -= kScriptBytes + kept.source.size();
  if (kept.used) {
    --evaluated_;
    evaluated_bytes_ -= kept.source.size();
  } else {
    loaded_digest_ -= checksum(at->first);
    loaded_memory_ -= kOverheadBytes + kept.source.size();
  }
  compiled_.erase(at->first);
  scripts_.erase(at);
}

void Scripts::flush() {
  while (!scripts_.empty()) erase(scripts_.begin());
}

// The hash stands for the source.
std::uint64_t Scripts::digest() const {
  std::uint64_t sum = scripts_.size();
  for (const auto& [hash, kept] : scripts_) sum = checksum(hash, sum + kept.used.value());
  return sum;
}

bool Scripts::restore(std::string_view source, Index used) {
  const auto script = compile(source);
  if (!script || scripts_.contains((*script)->hash())) return false;
  insert((*script)->hash(), {.source = std::string(source), .used = used});
  return true;
}

}  // namespace holdfast::kv
