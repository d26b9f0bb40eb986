// Reads the input as a configuration file, and as the value of a flag or an environment variable.
// The input is parsed as every type of value except a path, whose parser would access the file
// system. Printing an accepted value and parsing it again must give the same value.

#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "cli/settings/addresses.hpp"
#include "cli/settings/config_file.hpp"
#include "cli/settings/secrets.hpp"
#include "cli/settings/values.hpp"

namespace holdfast::cli {
namespace {

// Returns the path of a file in memory that has these bytes until the next call.
std::string memory_file(std::string_view bytes) {
  static const int kFile = ::memfd_create("input", 0);
  CHECK(::ftruncate(kFile, 0) == 0);
  CHECK(::pwrite(kFile, bytes.data(), bytes.size(), 0) == std::ssize(bytes));
  return "/proc/self/fd/" + std::to_string(kFile);
}

// If `read` accepts its input, passes the value to `check`. Only `read` may throw BadValue.
template <class Read, class Check>
void if_accepted(Read read, Check check) {
  std::optional<decltype(read())> value;
  try {
    value = read();
  } catch (const BadValue& error) {
    CHECK(*error.what() != '\0');
    return;
  }
  check(*value);
}

void check_address(const Address& address) {
  CHECK(read_address(address.to_string()) == address);
}

void read_values(std::string_view text) {
  Remarks remarks;
  if_accepted([&] { return read_number(text, 2, 1000); },
              [](std::uint64_t number) { CHECK(number >= 2 && number <= 1000); });
  if_accepted(
      [&] { return read_size(text, remarks); },
      [&](std::uint64_t bytes) { CHECK(read_size(size_as_text(bytes), remarks) == bytes); });
  if_accepted([&] { return read_time(text, BareTime::kSeconds, remarks); },
              [&](Duration time) {
                CHECK(read_time(time_as_text(time), BareTime::kRefused, remarks) == time);
              });
  if_accepted([&] { return read_switch(text); }, [](bool) {});
  if_accepted(
      [&] {
        return read_choice(text, {"warn", "info"});
      },
      [](const std::string& choice) { CHECK(choice == "warn" || choice == "info"); });
  if_accepted([&] { return read_address(text); }, check_address);
  if_accepted([&] { return read_cluster(text); },
              [](const auto& nodes) {
                for (const auto& [id, address] : nodes) check_address(address);
              });
  if_accepted([&] { return read_servers(text); },
              [](const ServerList& servers) {
                for (const Address& address : servers.addresses) check_address(address);
              });
  if (!text.empty()) examine_secret(text, SecretKind::kPassword, remarks);
}

void read_file(std::string_view text) {
  static const std::vector<std::string> kNames = {"id",   "cluster",   "listen",  "maxmemory",
                                                  "join", "heartbeat", "password"};
  if_accepted([&] { return read_config_file(memory_file(text), kNames); },
              [](const std::vector<FileEntry>& entries) {
                for (const FileEntry& entry : entries) read_values(entry.text);
              });
}

}  // namespace
}  // namespace holdfast::cli

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  holdfast::cli::read_values(text);
  holdfast::cli::read_file(text);
  return 0;
}
