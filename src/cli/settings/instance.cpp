#include "cli/settings/instance.hpp"

#include <CLI/Error.hpp>
#include <filesystem>

namespace holdfast::cli {

void become_instance(std::uint64_t shard, config::Options& options) {
  constexpr std::uint64_t kPortDistance = 10;
  options.shard = shard;
  if (shard == 1) return;
  const auto shift = [&](Address& address) {
    if (address.port == 0) return;
    const std::uint64_t port = address.port + kPortDistance * (shard - 1);
    if (port > UINT16_MAX)
      throw CLI::ValidationError("--instance raises the port of " + address.to_string() +
                                 " above 65535");
    address.port = static_cast<std::uint16_t>(port);
  };
  shift(options.listen);
  shift(options.peer_listen);
  for (auto* address :
       {&options.advertise, &options.advertise_peer, &options.sentinel_listen,
        &options.advertise_sentinel, &options.replica_listen, &options.advertise_replica,
        &options.shard_listen, &options.advertise_shard, &options.http_listen}) {
    if (*address) shift(**address);
  }
  for (auto& [id, address] : options.cluster) shift(address);
  for (Address& address : options.join) shift(address);
  for (std::string* path : {&options.data, &options.unix_socket}) {
    while (path->ends_with('/')) path->pop_back();
    if (!path->empty()) *path += "-" + std::to_string(shard);
  }
  // The audit log keeps its extension, by which logrotate tells it from rotated files.
  if (std::string& log = options.audit_log; !log.empty() && !log.starts_with("/dev/")) {
    const std::string extension = std::filesystem::path(log).extension();
    log.insert(log.size() - extension.size(), "-" + std::to_string(shard));
  }
}

}  // namespace holdfast::cli
