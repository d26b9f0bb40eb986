#pragma once

#include "kv/commands/handlers.hpp"

namespace holdfast::kv {

Reply do_sdiff(const Keyspace& keyspace, Args args);
Reply do_sinter(const Keyspace& keyspace, Args args);
Reply do_sintercard(const Keyspace& keyspace, Args args);
Reply do_sunion(const Keyspace& keyspace, Args args);

Reply do_sdiffstore(Execution& execution, Args args);
Reply do_sinterstore(Execution& execution, Args args);
Reply do_sunionstore(Execution& execution, Args args);

}  // namespace holdfast::kv
