#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "script/script.hpp"

namespace holdfast::kv {

// The libraries of functions that clients have loaded with FUNCTION LOAD. They are a part of the
// replicated state, so FCALL works at every node.
class Libraries {
 public:
  struct Library {
    std::string source;
    script::Library code;
  };
  using Loaded = std::shared_ptr<const Library>;
  // Must be called when the rules in force change; see kRules. Loads all libraries again by them,
  // so that they are the same as on a replica that gets them from a snapshot.
  void set_rules(std::uint32_t version);

  // Shares out this node's limit for script::Library::limit_excerpts().
  void limit_excerpts(std::size_t bytes);

  // Runs the source of a library in at most `bytes_max` of memory. On an error, returns the text of
  // the reply.
  std::expected<Loaded, std::string> load(std::string_view source, script::Commands& commands,
                                          std::size_t bytes_max = SIZE_MAX) const;

  // How add() treats the libraries that exist already.
  enum class Policy : std::uint8_t {
    kAppend,   // it is an error if one has the name of a new library
    kReplace,  // such libraries are replaced
    kFlush     // all are removed
  };
  // Adds all libraries. On an error, changes nothing and returns the text of the reply.
  std::expected<void, std::string> add(const std::vector<Loaded>& added, Policy policy);
  bool remove(std::string_view name);
  void flush();

  using ByName = std::map<std::string, Loaded, std::less<>>;
  const ByName& all() const { return libraries_; }

  struct Function {
    const script::Library* library;
    const script::Function* function;
  };
  // Returns null if there is no such function. Ignores case, as Redis does.
  const Function* find_function(std::string_view name) const;
  std::size_t function_count() const { return functions_.size(); }

  std::size_t bytes() const { return bytes_; }  // about the size of all in a snapshot
  // These estimates are equal on all replicas. The second one is the result of an add().
  std::size_t memory() const { return memory_; }
  std::size_t memory_with(const std::vector<Loaded>& added, Policy policy) const;
  std::uint64_t digest() const;
  // Adds a library from a snapshot. Returns false if it is there already or is not a valid one.
  bool restore(std::string_view source);
  // Makes these the only libraries. Returns false, and changes nothing, if one is not valid.
  bool replace_all(std::span<const std::string_view> sources);
  // Returns null if no library has this source.
  Loaded find_source(std::string_view source) const;

 private:
  void count_bytes();

  script::Rules rules_ = script::Rules::kInstructions;
  ByName libraries_;
  std::size_t bytes_ = 0;
  std::size_t memory_ = 0;
  std::size_t excerpt_bytes_max_ = SIZE_MAX;
  std::map<std::string, Function, std::less<>> functions_;  // by name in lower case
};

}  // namespace holdfast::kv
