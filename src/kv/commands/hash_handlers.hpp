#pragma once

#include "kv/commands/handlers.hpp"

// The commands of hash_expiry_commands.cpp, whose rows are in hash_commands.cpp.

namespace holdfast::kv {

Reply do_hexpiretime(const Keyspace& keyspace, Args args);
Reply do_hpexpiretime(const Keyspace& keyspace, Args args);
Reply do_hpttl(const Keyspace& keyspace, const ReadContext& context, Args args);
Reply do_httl(const Keyspace& keyspace, const ReadContext& context, Args args);

Reply do_hexpire(Execution& execution, Args args);
Reply do_hexpireat(Execution& execution, Args args);
Reply do_hgetdel(Execution& execution, Args args);
Reply do_hgetex(Execution& execution, Args args);
Reply do_hpersist(Execution& execution, Args args);
Reply do_hpexpire(Execution& execution, Args args);
Reply do_hpexpireat(Execution& execution, Args args);
Reply do_hsetex(Execution& execution, Args args);

}  // namespace holdfast::kv
