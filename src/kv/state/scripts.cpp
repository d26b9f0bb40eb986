#include "kv/state/scripts.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "kv/core/text.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "script/sha1.hpp"

namespace holdfast::kv {
namespace {

// The compiled form of a script takes tens of kilobytes, so not all are kept.
constexpr std::size_t kCompiledMax = 1000;
constexpr std::size_t kHashDigits = 40;

}  // namespace

void Scripts::set_rules(std::uint32_t version) {
  const script::Rules rules = script_rules(version);
  if (std::exchange(rules_, rules) != rules) forget_compiled();
}

void Scripts::forget_compiled() const {
  for (const auto& [hash, kept] : scripts_) kept.compiled = nullptr;
  compiled_ = 0;
}

const Scripts::Script& Scripts::compiled(const Kept& kept) const {
  if (kept.compiled != nullptr) return kept.compiled;
  if (compiled_ == kCompiledMax) forget_compiled();
  auto script = script::Script::compile(kept.source, rules_);
  CHECK_MSG(script.has_value(), "a script that is kept can't be compiled");
  ++compiled_;
  return kept.compiled = std::make_shared<const script::Script>(std::move(*script));
}

Scripts::Script Scripts::find(std::string_view hash) const {
  if (hash.size() != kHashDigits) return nullptr;
  auto found = scripts_.find(hash);
  if (found == scripts_.end()) found = scripts_.find(lower_case(hash));
  return found == scripts_.end() ? nullptr : compiled(found->second);
}

const std::string* Scripts::find_source(std::string_view hash) const {
  if (hash.size() != kHashDigits) return nullptr;
  const auto found = scripts_.find(lower_case(hash));
  return found == scripts_.end() ? nullptr : &found->second.source;
}

std::expected<Scripts::Script, std::string> Scripts::compile(std::string_view source) const {
  std::string& hash = recent_hashes_[source.size() % recent_hashes_.size()];
  auto found = scripts_.find(hash);
  if (found == scripts_.end() || found->second.source != source) {
    hash = script::Sha1Hex(source).view();
    found = scripts_.find(hash);
  }
  if (found != scripts_.end()) return compiled(found->second);
  auto script = script::Script::compile(source, rules_);
  if (!script) return std::unexpected(std::move(script.error()));
  return std::make_shared<const script::Script>(std::move(*script));
}

void Scripts::load(const Script& script, std::string_view source) {
  if (const auto found = scripts_.find(script->hash()); found != scripts_.end()) erase(found);
  insert({.source = std::string(source), .used = {}, .compiled = script});
}

void Scripts::keep(const Script& script, std::string_view source, Index index) {
  if (scripts_.contains(script->hash())) return note_use(*script, index);
  insert({.source = std::string(source), .used = index, .compiled = script});
  while (evaluated_ > kEvaluatedMax || (evaluated_bytes_ > kEvaluatedBytesMax && evaluated_ > 1)) {
    auto oldest = scripts_.end();
    for (auto at = scripts_.begin(); at != scripts_.end(); ++at) {
      if (!at->second.used || at->first == script->hash()) continue;
      if (oldest == scripts_.end() || at->second.used < oldest->second.used) oldest = at;
    }
    erase(oldest);
  }
}

void Scripts::note_use(const script::Script& script, Index index) {
  const auto found = scripts_.find(script.hash());
  if (found != scripts_.end() && found->second.used) found->second.used = index;
}

void Scripts::insert(Kept kept) {
  const std::size_t size = kept.source.size();
  bytes_ += kScriptBytes + size;
  if (kept.used) {
    ++evaluated_;
    evaluated_bytes_ += size;
  }
  if (compiled_ == kCompiledMax) kept.compiled = nullptr;
  if (kept.compiled != nullptr) ++compiled_;
  const script::Sha1Hex hash(kept.source);
  if (!kept.used) loaded_digest_ += checksum(hash.view());
  scripts_.emplace(hash.view(), std::move(kept));
}

void Scripts::erase(ByHash::iterator at) {
  const Kept& kept = at->second;
  bytes_ -= kScriptBytes + kept.source.size();
  if (kept.used) {
    --evaluated_;
    evaluated_bytes_ -= kept.source.size();
  }
  if (kept.compiled != nullptr) --compiled_;
  if (!kept.used) loaded_digest_ -= checksum(at->first);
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
  insert({.source = std::string(source), .used = used, .compiled = *script});
  return true;
}

}  // namespace holdfast::kv
