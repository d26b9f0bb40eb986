#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "kv/core/rules.hpp"
#include "script/script.hpp"

namespace holdfast::kv {

constexpr script::Rules script_rules(std::uint32_t rules) {
  if (has(rules, feature::kHiddenScriptWork)) return script::Rules::kHiddenSearches;
  if (has(rules, feature::kVisitedWork)) return script::Rules::kSearches;
  if (has(rules, feature::kRedis74Identity)) return script::Rules::kRedis74;
  if (has(rules, feature::kRealScriptCost)) return script::Rules::kRealCost;
  return has(rules, feature::kScripts) ? script::Rules::kInnerWork : script::Rules::kInstructions;
}

// The scripts that clients have sent. They are a part of the replicated state, so EVALSHA works at
// every node.
//
// SCRIPT LOAD keeps a script until SCRIPT FLUSH. EVAL keeps it as well, but only the scripts that
// were executed last.
class Scripts {
 public:
  // Limits for the scripts that EVAL keeps.
  static constexpr std::size_t kEvaluatedMax = 500;
  static constexpr std::size_t kEvaluatedBytesMax = 16 << 20;       // of their sources
  static std::size_t evaluated_bytes_max(std::uint64_t maxmemory);  // is lower in a small store

  // Must be called when the rules in force change; see kRules. Scripts are compiled by them.
  void set_rules(std::uint32_t version);
  // Compiled copies are no part of the state, so each node has its own limit for them.
  void limit_compiled(std::size_t bytes) { compiled_.set_bytes_max(bytes); }
  std::size_t compiled_bytes() const { return compiled_.bytes(); }

  using Script = std::shared_ptr<const script::Script>;
  // Returns null if no script with this hash is kept. Ignores case.
  Script find(std::string_view hash) const;
  const std::string* find_source(std::string_view hash) const;
  // Returns the script with this source. If it is not kept, compiles it; see
  // script::Script::compile() for `bytes_max`. On an error, returns the text of the reply.
  std::expected<Script, std::string> compile(std::string_view source,
                                             std::optional<std::size_t> bytes_max = {}) const;

  // Keeps the script for SCRIPT LOAD. Returns false, and does nothing, if memory_of_loaded() would
  // exceed `bytes_max`.
  bool load(const Script& script, std::string_view source, std::size_t bytes_max = SIZE_MAX);
  // Keeps the script for EVAL, which the log entry `index` executes. Forgets older such scripts
  // while their sources exceed `bytes_max`.
  void keep(const Script& script, std::string_view source, Index index, std::size_t bytes_max);
  // Must be called when the log entry `index` executes a script that is kept already.
  void note_use(const script::Script& script, Index index);
  void flush();

  std::size_t size() const { return scripts_.size(); }
  // How many scripts keep() has evicted. Snapshots do not store this count.
  std::uint64_t evicted() const { return evicted_; }
  std::size_t bytes() const { return bytes_; }  // about the size of all in a snapshot
  // These estimates leave out the compiled copies, and are equal on all replicas.
  std::size_t memory() const { return bytes_ + kOverheadBytes * size(); }
  std::size_t memory_of_loaded() const { return loaded_memory_; }
  std::uint64_t digest() const;
  std::uint64_t digest_of_loaded() const { return loaded_digest_; }  // by SCRIPT LOAD

  struct Kept {
    std::string source;
    Index used;  // last log entry that has executed it; zero: SCRIPT LOAD keeps it
  };
  using ByHash = std::map<std::string, Kept, std::less<>>;
  const ByHash& all() const { return scripts_; }
  // Adds a script from a snapshot. Returns false if it is there already or is not a valid script.
  bool restore(std::string_view source, Index used);

 private:
  static constexpr std::size_t kOverheadBytes = 192;  // of a script, with its hash
  static constexpr std::size_t kCompiledMax = 1000;   // even the smallest takes tens of kilobytes

  Script compiled(const ByHash::value_type& kept) const;
  void cache(const Script& script) const;
  void insert(const std::string& hash, Kept kept);
  void erase(ByHash::iterator at);

  script::Rules rules_ = script::Rules::kInstructions;
  ByHash scripts_;
  std::size_t bytes_ = 0;
  std::uint64_t loaded_digest_ = 0;
  std::size_t loaded_memory_ = 0;
  std::size_t evaluated_ = 0;  // scripts that EVAL keeps, and the length of their sources
  std::size_t evaluated_bytes_ = 0;
  std::uint64_t evicted_ = 0;
  mutable script::CodeCache<script::Script> compiled_{kCompiledMax};  // has only kept scripts
  // By the length of the source. To compare a source takes a fortieth of the time to hash it.
  mutable std::array<std::string, 61> recent_hashes_;
};

}  // namespace holdfast::kv
