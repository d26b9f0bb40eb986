#pragma once

#include <cstddef>
#include <cstdint>

#include "kv/request/request.hpp"

namespace holdfast::kv {

// The database as a running script sees it: executes the commands of redis.call(). If the script is
// part of a log entry, all replicas execute the same commands with the same results.
class ScriptCalls : public script::Commands {
 public:
  struct Rights {
    bool may_write = true;
    // Commands that may need more memory get an error, until the script has written something.
    // From feature::kMemoryBudget on, this is rare, and MemoryGrowth decides; see
    // kRealMaxmemoryMin.
    bool may_grow = true;
    bool may_exceed_maxmemory = false;
    bool may_cross_slots = false;  // see SlotGuard::admits_in_script()
    const User* user = nullptr;    // whose rights each command needs; null: there is no limit
  };
  // REQUIRES: `execution` is not null if the script may write.
  ScriptCalls(const Reading& reading, Execution* execution, Rights rights);
  virtual ~ScriptCalls();
  ScriptCalls(const ScriptCalls&) = delete;
  ScriptCalls& operator=(const ScriptCalls&) = delete;

  void call(Args args, script::Protocol protocol, script::ReplySink& reply) override;
  std::optional<bool> may_call(Args args) override;
  void log(script::LogLevel level, std::string_view text) override;

 protected:
  // These four count the work in the request's budget, and end the script at a limit. kv/compat
  // replaces them. With an error, the command is not executed.
  virtual std::optional<Reply> take_work(std::uint64_t work);
  virtual std::optional<Reply> admit(const Command&, Args) { return std::nullopt; }
  virtual Reply execute_call(const Command& command, Args args);
  virtual bool needs_memory(const Command& command) const { return !command.takes_out(); }

  const Reading& reading() const { return reading_; }
  Execution* execution() const { return execution_; }

 private:
  Reply run(Args args);
  Reply run_known(const Command& spec, Args args);
  Reply run(const Command& command, Args args);
  Reply run_audited(const Command& spec, Args args);
  std::optional<Reply> refuse(const Command& spec, Args args);
  Reply answer(std::string_view own_command, Args args);
  Reply select(std::string_view number);
  Reply pubsub(Args args);
  Reply count(const Reply::Receivers& receivers);

  Reading reading_;
  Execution* execution_;
  Rights rights_;
  std::size_t log_lines_ = 0;
  // Of the execution, to which the command after the script returns.
  std::uint32_t database_outside_;
  std::size_t replied_bytes_outside_;
};

}  // namespace holdfast::kv
