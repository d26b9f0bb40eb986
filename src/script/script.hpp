#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "script/arena.hpp"
#include "script/code_cache.hpp"
#include "script/commands.hpp"
#include "script/function.hpp"
#include "script/limits.hpp"

namespace holdfast::script {

// Lua scripts and functions as Redis has them. Every replica runs them at their place in the log,
// and they have the same results everywhere: a run depends only on its source, its Call, its Limits
// and the replies of its Commands. Nothing that a script changes in the interpreter is there in the
// next run.
//
// All objects may be used by several threads. Runs take turns.

// The arguments of one run.
struct Call {
  std::span<const std::string_view> keys = {};
  std::span<const std::string_view> args = {};
  // Of math.random(). It should differ from run to run, and be the same on all replicas.
  std::uint32_t random_seed = 0;
};

// A script of EVAL or SCRIPT LOAD.
class Script {
 public:
  // The script runs by `rules`. On an error, returns the text of the reply. `bytes_max` is given
  // for a new script: it may lower the limit for the compiler's memory, and the compiler's work is
  // limited too. A script that was accepted earlier must compile again, whatever that takes.
  static std::expected<Script, std::string> compile(std::string_view source,
                                                    Rules rules = kNewestRules,
                                                    std::optional<std::size_t> bytes_max = {});

  // The SHA-1 hash of the source, by which EVALSHA names the script.
  const std::string& hash() const { return hash_; }
  // The flags in the first line; nullopt if there is no line "#!lua". Redis then decides by the
  // commands that the script calls, instead of by its flags.
  const std::optional<Flags>& flags() const { return flags_; }
  std::size_t memory_bytes() const;

  // Runs the script and writes exactly one reply to `result`. After an error, the writes that the
  // script has made remain, as in Redis.
  // `result` may throw LimitReached::kReply to refuse a long reply. If a limit ends the run,
  // `result` gets an error, which may follow the first elements of a reply.
  Outcome run(const Call& call, const Limits& limits, Commands& commands, ReplySink& result) const;

 private:
  Script() = default;

  std::string hash_;
  std::optional<Flags> flags_;
  Rules rules_ = kNewestRules;
  Arena::Image image_;
  // The compiler leaves about half of a large image unused. The runs then copy only the rest.
  std::optional<Arena::Excerpt> excerpt_;
};

// A library of FUNCTION LOAD. Its functions see the variables of the library as they were after
// loading: unlike in Redis, a function can't leave anything there for the next call.
class Library {
 public:
  // Runs the source, which registers functions. It can only call redis.log() of `commands`. On an
  // error, returns the text of the reply.
  static std::expected<Library, std::string> load(std::string_view source, Commands& commands,
                                                  Rules rules = kNewestRules,
                                                  std::size_t bytes_max = SIZE_MAX);
  // As load(), for a source that was accepted before, perhaps by older rules.
  static std::expected<Library, std::string> load_again(std::string_view source, Rules rules);

  const std::string& name() const { return name_; }
  const std::vector<Function>& functions() const { return functions_; }
  std::size_t memory_bytes() const { return image_.bytes.size(); }
  std::int64_t load_steps() const { return load_steps_; }
  // Limits the memory that the calls of functions leave behind to make the next ones faster.
  void limit_excerpts(std::size_t bytes) const;

  // As Script::run(). REQUIRES: `function` is one of functions().
  Outcome run(const Function& function, const Call& call, const Limits& limits, Commands& commands,
              ReplySink& result) const;

 private:
  Library() = default;
  static std::expected<Library, std::string> load(std::string_view source, Commands& commands,
                                                  Rules rules, Limits limits,
                                                  std::size_t bytes_max);
  std::shared_ptr<const Arena::Excerpt> excerpt_for(const Function& function) const;

  struct Excerpts {
    std::mutex mutex;
    CodeCache<Arena::Excerpt> by_function;
  };

  std::string name_;
  std::vector<Function> functions_;
  // For each function, the part of the image that it can reach. Null if each run copies all of it.
  std::shared_ptr<Excerpts> excerpts_;
  std::int64_t load_steps_ = 0;
  Rules rules_ = kNewestRules;
  Arena::Image image_;
};

}  // namespace holdfast::script
