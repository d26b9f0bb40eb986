// MEMORY and MONITOR.

#include "frontend/commands/handlers.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {

using kv::Reply;

Reply do_memory_stats(LocalCall& call) {
  const replica::Status status = call.services.status();
  return Reply::map({Reply::bulk("total.allocated"), number_reply(call.services.used_memory()),
                     Reply::bulk("keys.count"), number_reply(status.keys),
                     Reply::bulk("dataset.bytes"), number_reply(status.state_bytes),
                     Reply::bulk("log.bytes"), number_reply(status.log_memory_bytes),
                     Reply::bulk("pending.bytes"), number_reply(status.pending_bytes),
                     Reply::bulk("sessions.bytes"), number_reply(status.session_reply_bytes)});
}

Reply do_memory_doctor(LocalCall& call) {
  const std::uint64_t bound = call.services.statistics().tunables.maxmemory;
  const std::uint64_t used = call.services.used_memory();
  if (bound != 0 && used > bound) {
    return Reply::verbatim(
        "Used memory is above maxmemory: writes that may need more memory are refused with -OOM. "
        "Delete keys, or raise the limit with CONFIG SET maxmemory.\n");
  }
  if (bound == 0) {
    return Reply::verbatim(
        "No memory limit is set. With CONFIG SET maxmemory <bytes>, or --maxmemory, writes are "
        "refused before the machine runs out of memory.\n");
  }
  return Reply::verbatim("Used memory is within the limit: " + std::to_string(used) + " of " +
                         std::to_string(bound) + " bytes are used.\n");
}

// The allocator returns freed memory by itself, so there is nothing to do.
Reply do_memory_purge(LocalCall&) {
  return Reply::ok();
}

Reply do_monitor(LocalCall& call) {
  if (!call.client.is_monitor) ++call.services.statistics().monitors;
  call.client.is_monitor = true;
  return Reply::ok();
}

}  // namespace holdfast::frontend
