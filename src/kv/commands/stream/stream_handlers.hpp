#pragma once

#include "kv/commands/handlers.hpp"

// The commands of streams, whose rows are in stream_commands.cpp.

namespace holdfast::kv {

// stream_deletion_commands.cpp
Reply do_xackdel(Execution& execution, Args args);
Reply do_xdel(Execution& execution, Args args);
Reply do_xdelex(Execution& execution, Args args);

// stream_read_commands.cpp
Reply do_xread(const Keyspace& keyspace, Args args);
Reply do_xreadgroup(Execution& execution, Args args);

// stream_group_commands.cpp
Reply do_xack(Execution& execution, Args args);
Reply do_xgroup_create(Execution& execution, Args args);
Reply do_xgroup_createconsumer(Execution& execution, Args args);
Reply do_xgroup_delconsumer(Execution& execution, Args args);
Reply do_xgroup_destroy(Execution& execution, Args args);
Reply do_xgroup_setid(Execution& execution, Args args);

// stream_pending_commands.cpp
Reply do_xautoclaim(Execution& execution, Args args);
Reply do_xclaim(Execution& execution, Args args);
Reply do_xpending(const Keyspace& keyspace, const ReadContext& context, Args args);

// stream_info_commands.cpp
Reply do_xinfo_consumers(const Keyspace& keyspace, const ReadContext& context, Args args);
Reply do_xinfo_groups(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_xinfo_stream(const Keyspace& keyspace, std::uint32_t rules, Args args);

}  // namespace holdfast::kv
