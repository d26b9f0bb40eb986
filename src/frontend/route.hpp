#pragma once

#include "frontend/connection_context.hpp"

namespace holdfast::frontend {

// A route names the slot whose owner executes a request. It also says which other requests of the
// connection may be in flight at the same time.
struct Route {
  enum class Company : std::uint8_t {
    kAny,
    kLocal,  // it has no keys, and must not overtake the requests for other shards
    kNone,
  };

  std::optional<std::uint16_t> slot = {};  // may be kHomeSlot; none: this node begins with it
  Company company = Company::kLocal;
  bool is_for_all = false;  // see WholeStoreRequest
};

Route route_of(const ConnectionContext& c, const kv::Call& call);
// The same before a transaction has its words for the log.
Route::Company company_of(const ConnectionContext& c, const Transaction& transaction);
ShardId shard_for(const ConnectionContext& c, std::optional<std::uint16_t> slot);

// Notes the source in an EVAL. Turns an EVALSHA into an EVAL if its shard may lack the script; the
// call then has views of `words`. See ScriptSources.
void supply_script(const ConnectionContext& c, kv::Call& call,
                   std::vector<std::string_view>& words);

}  // namespace holdfast::frontend
