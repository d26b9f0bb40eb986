#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "kv/core/rules.hpp"
#include "script/script.hpp"

namespace holdfast::kv {

constexpr script::Rules script_rules(std::uint32_t rules) {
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
  static constexpr std::size_t kEvaluatedBytesMax = 16 << 20;  // of their sources

  // Must be called when the rules in force change; see kRules. Scripts are compiled by them.
  void set_rules(std::uint32_t version);

  using Script = std::shared_ptr<const script::Script>;
  // Returns null if no script with this hash is kept. Ignores case.
  Script find(std::string_view hash) const;
  const std::string* find_source(std::string_view hash) const;
  // Returns the script with this source. Compiles it if it is not kept. On an error, returns the
  // text of the reply.
  std::expected<Script, std::string> compile(std::string_view source) const;

  // Keeps the script for SCRIPT LOAD.
  void load(const Script& script, std::string_view source);
  // Keeps the script for EVAL, which the log entry `index` executes.
  void keep(const Script& script, std::string_view source, Index index);
  // Must be called when the log entry `index` executes a script that is kept already.
  void note_use(const script::Script& script, Index index);
  void flush();

  std::size_t size() const { return scripts_.size(); }
  std::size_t bytes() const { return bytes_; }  // about the size of all in a snapshot
  std::uint64_t digest() const;
  std::uint64_t digest_of_loaded() const { return loaded_digest_; }  // by SCRIPT LOAD

  struct Kept {
    std::string source;
    Index used;  // last log entry that has executed it; zero: SCRIPT LOAD keeps it
    // Not a part of the state. Null: the script must be compiled again when it is needed.
    mutable Script compiled = {};
  };
  using ByHash = std::map<std::string, Kept, std::less<>>;
  const ByHash& all() const { return scripts_; }
  // Adds a script from a snapshot. Returns false if it is there already or is not a valid script.
  bool restore(std::string_view source, Index used);

 private:
  const Script& compiled(const Kept& kept) const;
  void forget_compiled() const;
  void insert(Kept kept);
  void erase(ByHash::iterator at);

  script::Rules rules_ = script::Rules::kInstructions;
  ByHash scripts_;
  std::size_t bytes_ = 0;
  std::uint64_t loaded_digest_ = 0;
  std::size_t evaluated_ = 0;  // scripts that EVAL keeps, and the length of their sources
  std::size_t evaluated_bytes_ = 0;
  mutable std::size_t compiled_ = 0;  // scripts whose compiled form is kept as well
  // By the length of the source. To compare a source takes a fortieth of the time to hash it.
  mutable std::array<std::string, 61> recent_hashes_;
};

}  // namespace holdfast::kv
