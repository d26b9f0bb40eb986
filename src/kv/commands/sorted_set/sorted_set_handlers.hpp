#pragma once

#include "kv/commands/handlers.hpp"

// Commands of sorted sets that several files use. Their rows are in sorted_set_commands.cpp.

namespace holdfast::kv {

// sorted_set_commands.cpp
Reply do_zadd(Execution& execution, Args args);

// sorted_set_range_commands.cpp
Reply do_zcount(const Keyspace& keyspace, Args args);
Reply do_zlexcount(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_zrange(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_zrangebylex(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_zrangebyscore(const Keyspace& keyspace, Args args);
Reply do_zrevrange(const Keyspace& keyspace, Args args);
Reply do_zrevrangebylex(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_zrevrangebyscore(const Keyspace& keyspace, Args args);
Reply do_zrangestore(Execution& execution, Args args);
Reply do_zremrangebylex(Execution& execution, Args args);
Reply do_zremrangebyrank(Execution& execution, Args args);
Reply do_zremrangebyscore(Execution& execution, Args args);

// sorted_set_combine_commands.cpp
Reply do_zdiff(const Keyspace& keyspace, Args args);
Reply do_zinter(const Keyspace& keyspace, Args args);
Reply do_zintercard(const Keyspace& keyspace, Args args);
Reply do_zunion(const Keyspace& keyspace, Args args);
Reply do_zdiffstore(Execution& execution, Args args);
Reply do_zinterstore(Execution& execution, Args args);
Reply do_zunionstore(Execution& execution, Args args);

}  // namespace holdfast::kv
