#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

// How the servers from a version on differ in the RDB files that they load.
struct ExportServer {
  enum class FieldExpiries : std::uint8_t { kNone, kOfRedis, kOfValkey };

  std::string_view name;
  FieldExpiries fields;
  bool has_short_lengths;  // see kv::Listpack
};
inline constexpr std::array<ExportServer, 5> kExportServers{
    {{"redis-7.0", ExportServer::FieldExpiries::kNone, false},
     {"redis-7.4", ExportServer::FieldExpiries::kOfRedis, false},
     {"redis-8.8", ExportServer::FieldExpiries::kOfRedis, true},
     {"valkey-9.0", ExportServer::FieldExpiries::kOfValkey, false},
     {"valkey-9.1", ExportServer::FieldExpiries::kOfValkey, true}}};

struct ExportOptions {
  std::string file;  // the backup to export; if empty, the running cluster is exported
  std::string output = "-";
  bool has_endpoints = false;         // on the command line
  std::vector<std::string> prefixes;  // if there are none, everything is exported
  bool is_rdb = false;
  const ExportServer* server = nullptr;  // null: an RDB file must suit all of them
  bool drops_field_expiries = false;
};

// Also takes pipes, devices and the standard streams of the process. Throws Failure.
int export_data(Environment& environment, const Endpoints& endpoints, ExportOptions options);

}  // namespace holdfast::tools
