#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/address.hpp"
#include "server/net/asio.hpp"

namespace holdfast::server {

// Finds the network addresses of host names. Each lookup has a thread of its own, because a
// lookup takes half a minute if a name server is down, and the others must not wait for that.
//
// There is one such object for each event loop; see of().
class NameLookups final : public asio::execution_context::service {
 public:
  using key_type = NameLookups;
  using Callback = std::function<void(const ErrorCode& error, const std::vector<tcp::endpoint>&)>;

  static asio::execution_context::id id;

  explicit NameLookups(asio::execution_context& context);
  static NameLookups& of(const asio::any_io_executor& loop);

  // Calls `callback` in the event loop, never before this function has returned.
  void find(const Address& address, Callback callback);

 private:
  struct Loop;
  void shutdown() override;

  std::shared_ptr<Loop> loop_;
  std::map<std::uint64_t, Callback> waiting_;  // by the number of the lookup
  std::uint64_t last_number_ = 0;
};

}  // namespace holdfast::server
