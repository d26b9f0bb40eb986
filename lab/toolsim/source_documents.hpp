#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "sim/plan.hpp"

namespace holdfast::sim {

// The JSON documents of a RedisSource. Commands on them follow the semantics of Valkey's JSON
// module, so an import that simply replayed the commands in Holdfast would produce different
// documents.
class SourceDocuments {
 public:
  using Words = std::vector<std::string>;

  // Whether the source of an import has a JSON module in this run.
  static bool are_part_of(const Plan& plan);

  // Executes a random command on the documents that share the slot of `key`. Returns the command.
  Words write(const std::string& key, std::uint64_t number, Rng& rng);

  // Returns the reply to DUMP, PEXPIRETIME or TYPE. `command` is in lower case.
  std::string answer(const std::string& command, const std::string& name) const;
  std::string in_snapshot() const;
  // Throws Monitor::Violation unless the store has the same documents for this key. `ask` must send
  // a command to the store, and return the reply as text.
  void check(const std::string& key, const std::function<std::string(const Words&)>& ask) const;

 private:
  struct Document {
    std::string text;
    std::int64_t expires_ms = -1;
  };

  std::map<std::string, Document> documents_;
};

}  // namespace holdfast::sim
