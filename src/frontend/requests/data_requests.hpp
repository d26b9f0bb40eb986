#pragma once

#include "frontend/requests/blocked_command.hpp"
#include "frontend/requests/producer.hpp"

namespace holdfast::frontend {

// Whether the request may change something. A script in ONCE always counts as a write.
// REQUIRES: call.is_on_data().
bool may_write(const kv::StateMachine& machine, const kv::Call& call);

// Submits a connection's commands on data. A pipeline must give the same results as one command at
// a time. So the pending requests either all go through the log, or all bypass it:
//  - A read after a pending write goes through the log. If the read is long, it waits instead.
//  - A read also goes through the log if a write has already arrived behind it.
//  - A write waits for any pending reads that bypass the log.
class DataRequests {
 public:
  DataRequests(ConnectionContext& context, BlockedCommand& blocked, const Producer& producer)
      : c_(context), blocked_(blocked), producer_(producer) {}

  // `watch` is set for the read that WATCH makes.
  Verdict run(ClientCall& call, ReplyQueue::WatchRead* watch = nullptr);
  Verdict run_watch(kv::Args args);
  // Whether a read-only transaction may bypass the log. False if only the log can keep the
  // transaction in order with the connection's other requests.
  bool may_bypass_log() const;
  // Whether a read must wait for the earlier writes, because it can't follow them into the log.
  bool must_await_writes() const;

 private:
  using Path = ReplyQueue::Path;

  // Returns nullopt if the request must wait until all earlier ones are answered.
  std::optional<Path> choose_path(const kv::Call& call, bool writes) const;
  bool precedes_write() const;
  bool try_answer_at_once(kv::Call& call);
  void submit(std::uint64_t request, kv::Call& call, Path path);

  ConnectionContext& c_;
  BlockedCommand& blocked_;
  const Producer& producer_;
};

}  // namespace holdfast::frontend
