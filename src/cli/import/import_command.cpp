#include "cli/commands.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstring>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "cli/cli.hpp"
#include "cli/endpoints.hpp"
#include "cli/import/importer.hpp"
#include "cli/import/rdb_file.hpp"
#include "client/node_status.hpp"

namespace holdfast::cli {

namespace {

constexpr int kUnknown = 4;
constexpr auto kConnectTime = std::chrono::seconds(10);

struct ImportSettings {
  std::string file = "-";
  std::shared_ptr<Endpoints> endpoints;
};

// Prefers the leader, which need not forward the commands. Otherwise takes any node that answers.
std::optional<Address> choose_node(const Endpoints& endpoints) {
  std::optional<Address> chosen;
  for (const Address& address : endpoints.addresses) {
    const auto status = client::ask_status(address, endpoints.access);
    if (!status) {
      std::cerr << "holdfast: " << address.to_string() << ": " << status.error() << "\n";
      continue;
    }
    if (status->leads()) return address;
    if (!chosen) chosen = address;
  }
  return chosen;
}

// A file in memory.
class MappedFile {
 public:
  explicit MappedFile(int file) {
    struct ::stat status {};
    if (::fstat(file, &status) != 0 || !S_ISREG(status.st_mode) || status.st_size == 0) return;
    const auto size = static_cast<std::size_t>(status.st_size);
    void* memory = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file, 0);
    if (memory != MAP_FAILED) bytes_ = {static_cast<const char*>(memory), size};
  }
  ~MappedFile() {
    if (!bytes_.empty()) ::munmap(const_cast<char*>(bytes_.data()), bytes_.size());
  }
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  std::string_view bytes() const { return bytes_; }  // empty if the file can't be mapped

 private:
  std::string_view bytes_;
};

// Sends the commands of an RDB file. One thread converts the file, while the importer reads the
// commands as if they came from a file.
Importer::Outcome import_rdb(Importer& importer, std::string_view file) {
  int sockets[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) != 0) {
    return {.stopped = std::string("can't make a socket: ") + std::strerror(errno)};
  }
  const auto write = [&](std::string_view commands) {
    while (!commands.empty()) {
      const ssize_t size = ::send(sockets[1], commands.data(), commands.size(), MSG_NOSIGNAL);
      if (size < 0 && errno == EINTR) continue;
      if (size < 0) return false;  // the importer has stopped
      commands.remove_prefix(static_cast<std::size_t>(size));
    }
    return true;
  };
  std::expected<void, std::string> converted;
  std::jthread converter([&] {
    converted = convert_rdb_file(file, write);
    ::close(sockets[1]);
  });
  Importer::Outcome outcome = importer.run(sockets[0]);
  ::close(sockets[0]);
  converter.join();
  if (!converted) outcome.stopped = converted.error();
  return outcome;
}

int report(const Importer::Outcome& outcome, double seconds) {
  std::cout << fmt::format("{} commands answered in {:.1f} s, {} errors\n", outcome.answered,
                           seconds, outcome.errors);
  if (outcome.stopped) std::cerr << "holdfast: import stopped: " << *outcome.stopped << "\n";
  if (outcome.unanswered > 0) return kUnknown;
  return outcome.stopped || outcome.errors > 0 ? kFailed : 0;
}

int run_import(const ImportSettings& settings) {
  const bool is_stdin = settings.file == "-";
  const int input = is_stdin ? STDIN_FILENO : ::open(settings.file.c_str(), O_RDONLY | O_CLOEXEC);
  if (input < 0) {
    std::cerr << "holdfast: " << settings.file << ": " << std::strerror(errno) << "\n";
    return kFailed;
  }
  const auto address = choose_node(*settings.endpoints);
  if (!address) {
    std::cerr << "holdfast: no node answered; nothing was sent\n";
    return kFailed;
  }
  auto connection = client::connect(*address, settings.endpoints->access, kConnectTime);
  if (!connection) {
    std::cerr << "holdfast: " << address->to_string() << ": " << connection.error()
              << "; nothing was sent\n";
    return kFailed;
  }
  const auto begin = client::Clock::now();
  Importer importer(std::move(*connection));
  const MappedFile file(input);
  const auto outcome =
      is_rdb_file(file.bytes()) ? import_rdb(importer, file.bytes()) : importer.run(input);
  if (!is_stdin) ::close(input);
  return report(outcome, std::chrono::duration<double>(client::Clock::now() - begin).count());
}

}  // namespace

void add_import_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("import",
                                         "Send the commands in a file to a cluster. The file\n"
                                         "comes from `holdfast export`, or is a snapshot (RDB)\n"
                                         "or an append-only file of Redis or Valkey.\n"
                                         "Exit code 1: a command or the whole import failed\n"
                                         "Exit code 4: some commands may or may not have\n"
                                         "been executed");
  const auto settings = std::make_shared<ImportSettings>();
  command
      ->add_option("FILE", settings->file,
                   "Commands in the Redis protocol, or one per line.\n- reads them from stdin")
      ->capture_default_str();
  settings->endpoints = add_endpoints(*command);
  command->callback([settings, &exit_code] { exit_code = run_import(*settings); });
}

}  // namespace holdfast::cli
