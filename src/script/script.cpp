#include "script/script.hpp"

#include <lua5.1/lua.hpp>

#include "base/check.hpp"
#include "script/costs.hpp"
#include "script/first_line.hpp"
#include "script/interpreter.hpp"
#include "script/libraries.hpp"
#include "script/replies.hpp"
#include "script/sha1.hpp"

namespace holdfast::script {

namespace {

// The limits of compiling a script, and of running the source of a library. Each run copies the
// memory that is in use then.
Limits load_limits(Rules rules) {
  if (!has_real_cost(rules)) return {.steps_max = 20'000'000, .memory_bytes_max = 16 << 20};
  return {.steps_max = 1'000'000'000, .memory_bytes_max = 256 << 20};
}

// Whether the code in this image runs in excerpts of it. To make one is not counted as work, so it
// must not take long.
bool has_excerpts(Rules rules, const Arena::Image& image) {
  const std::size_t all = image.bytes.size();
  const std::size_t of_code = all - std::min(all, empty_interpreter(rules).bytes.size());
  return is_like_redis_74(rules) && of_code > (32 << 10) && of_code <= (8 << 20);
}

std::size_t memory_of(const Arena::Excerpt& excerpt) {
  return excerpt.ranges.capacity() * sizeof(excerpt.ranges[0]) +
         excerpt.words.capacity() * sizeof(excerpt.words[0]);
}

std::string describe(LimitReached limit, const Limits& limits) {
  switch (limit) {
    case LimitReached::kSteps:
      return "ERR The script was stopped after " + std::to_string(limits.steps_max) + " steps";
    case LimitReached::kMemory:
      return "ERR The script was stopped because it needs more than " +
             std::to_string(limits.memory_bytes_max) + " bytes of memory";
    case LimitReached::kReply:
      return "ERR The reply of the script is too long";
  }
  CHECK(false);
}

// Writes the error for a limit that has ended a run, and returns the limit.
LimitReached report(LimitReached limit, const Limits& limits, const std::string& name,
                    ReplySink& result) {
  try {
    result.error(describe(limit, limits) + " script: " + name);
  } catch (const LimitReached) {
    return limit;  // `result` has no room for the error either
  }
  return limit;
}

// For compiling and loading, which call no commands.
class NoCommands final : public Commands {
 public:
  void call(std::span<const std::string_view>, Protocol, ReplySink& reply) override {
    reply.error("ERR no command can be called here");
  }
  std::optional<bool> may_call(std::span<const std::string_view>) override { return false; }
  void log(LogLevel, std::string_view) override {}
};

void push_strings(lua_State* lua, std::span<const std::string_view> strings) {
  lua_createtable(lua, static_cast<int>(strings.size()), 0);
  int index = 0;
  for (const std::string_view string : strings) {
    lua_pushlstring(lua, string.data(), string.size());
    lua_rawseti(lua, -2, ++index);
  }
}

// Calls the function below `args` arguments on the stack. `name` stands in error messages.
void finish_run(Interpreter& interpreter, Run& run, int args, std::string_view name,
                ReplySink& result) {
  if (interpreter.call(args, 1)) {
    interpreter.lift_limits();
    write_reply(interpreter.lua(), run.protocol, result);
  } else {
    result.error(one_line(run.text) + " script: " + std::string(name) + ", on " + run.place + '.');
  }
}

}  // namespace

std::expected<Script, std::string> Script::compile(std::string_view source, Rules rules,
                                                   std::optional<std::size_t> bytes_max) {
  Script script;
  script.rules_ = rules;
  script.hash_ = Sha1Hex(source).view();
  if (source.starts_with("#!")) {
    const auto first_line = read_script_line(source);
    if (!first_line) return std::unexpected(first_line.error());
    script.flags_ = *first_line;
    source.remove_prefix(source.find('\n'));  // the newline stays, so that lines keep their numbers
  }
  NoCommands commands;
  Run run(commands);
  Limits limits = load_limits(rules);
  limits.memory_bytes_max = std::min(limits.memory_bytes_max, bytes_max.value_or(SIZE_MAX));
  if (has_real_cost(rules)) limits.steps_max = INT64_MAX;
  if (bytes_max && counts_hidden_searches(rules))
    limits.steps_max = cost::kCompilingMax(source.size());
  try {
    const Rules compiling = rules == Rules::kInnerWork ? Rules::kInstructions : rules;
    Interpreter interpreter(empty_interpreter(rules), compiling, run, limits);
    if (!load_source(interpreter.lua(), source, "@user_script")) {
      return std::unexpected("ERR Error compiling script (new function): " +
                             one_line(lua_tostring(interpreter.lua(), -1)));
    }
    script.image_ = interpreter.save();
    if (has_excerpts(rules, script.image_))
      script.excerpt_ = interpreter.save_excerpt(script.image_);
    return script;
  } catch (const LimitReached limit) {
    return std::unexpected(describe(limit, limits));
  }
}

std::size_t Script::memory_bytes() const {
  return sizeof(Script) + image_.bytes.size() + (excerpt_ ? memory_of(*excerpt_) : 0);
}

Outcome Script::run(const Call& call, const Limits& limits, Commands& commands,
                    ReplySink& result) const {
  Run run(commands, call.random_seed);
  try {
    Interpreter interpreter(image_, rules_, run, limits, excerpt_ ? &*excerpt_ : nullptr);
    lua_State* const lua = interpreter.lua();
    push_strings(lua, call.keys);
    lua_setfield(lua, kGlobals, "KEYS");
    push_strings(lua, call.args);
    lua_setfield(lua, kGlobals, "ARGV");
    finish_run(interpreter, run, 0, hash_, result);
  } catch (const LimitReached limit) {
    return {run.steps, report(limit, limits, hash_, result)};
  }
  return {run.steps, std::nullopt};
}

std::expected<Library, std::string> Library::load(std::string_view source, Commands& commands,
                                                  Rules rules, std::size_t bytes_max) {
  return load(source, commands, rules, load_limits(rules), bytes_max);
}

std::expected<Library, std::string> Library::load_again(std::string_view source, Rules rules) {
  NoCommands commands;  // the messages of the library are in the log already
  Limits limits = load_limits(rules);
  limits.steps_max = INT64_MAX;  // the rules that accepted the source may have counted less
  return load(source, commands, rules, limits, SIZE_MAX);
}

std::expected<Library, std::string> Library::load(std::string_view source, Commands& commands,
                                                  Rules rules, Limits limits,
                                                  std::size_t bytes_max) {
  auto first_line = read_library_line(source);
  if (!first_line) return std::unexpected(first_line.error());
  source.remove_prefix(source.find('\n'));
  Library library;
  library.rules_ = rules;
  library.name_ = std::move(*first_line);
  Run run(commands);
  run.registered = &library.functions_;
  run.registered_bytes_left = bytes_max;
  limits.memory_bytes_max = std::min(limits.memory_bytes_max, bytes_max);
  try {
    Interpreter interpreter(empty_interpreter(rules), rules, run, limits);
    lua_State* const lua = interpreter.lua();
    lua_newtable(lua);  // kLoaded: the functions by their names
    begin_loading(lua);
    if (!load_source(lua, source, "@user_function")) {
      return std::unexpected("ERR Error compiling function: " + one_line(lua_tostring(lua, -1)));
    }
    if (!interpreter.call(0, 0)) {
      return std::unexpected("ERR Error registering functions: " + one_line(run.text));
    }
    end_loading(lua);
    if (library.functions_.empty()) return std::unexpected("ERR No functions registered");
    library.image_ = interpreter.save();
    library.load_steps_ = run.steps;
    if (has_excerpts(rules, library.image_)) {
      library.excerpts_ = std::make_shared<Excerpts>();
    }
    return library;
  } catch (const LimitReached limit) {
    return std::unexpected("ERR Error registering functions: " + describe(limit, limits));
  }
}

void Library::limit_excerpts(std::size_t bytes) const {
  if (excerpts_ == nullptr) return;
  const std::scoped_lock lock(excerpts_->mutex);
  excerpts_->by_function.set_bytes_max(bytes);
}

std::shared_ptr<const Arena::Excerpt> Library::excerpt_for(const Function& function) const {
  if (excerpts_ == nullptr) return nullptr;
  const std::scoped_lock lock(excerpts_->mutex);
  if (auto known = excerpts_->by_function.find(function.name)) return known;
  NoCommands commands;
  Run run(commands);
  Interpreter interpreter(image_, rules_, run, {.steps_max = INT64_MAX});
  lua_getfield(interpreter.lua(), kLoaded, function.name.c_str());
  lua_replace(interpreter.lua(), kLoaded);
  auto excerpt = std::make_shared<const Arena::Excerpt>(interpreter.save_excerpt(image_));
  excerpts_->by_function.add(function.name, excerpt, memory_of(*excerpt));
  return excerpt;
}

Outcome Library::run(const Function& function, const Call& call, const Limits& limits,
                     Commands& commands, ReplySink& result) const {
  Run run(commands, call.random_seed);
  try {
    const auto excerpt = excerpt_for(function);
    Interpreter interpreter(image_, rules_, run, limits, excerpt.get());
    lua_State* const lua = interpreter.lua();
    excerpt == nullptr ? lua_getfield(lua, kLoaded, function.name.c_str())
                       : lua_pushvalue(lua, kLoaded);
    CHECK(lua_isfunction(lua, -1));
    push_strings(lua, call.keys);
    push_strings(lua, call.args);
    finish_run(interpreter, run, 2, function.name, result);
  } catch (const LimitReached limit) {
    return {run.steps, report(limit, limits, function.name, result)};
  }
  return {run.steps, std::nullopt};
}

}  // namespace holdfast::script
