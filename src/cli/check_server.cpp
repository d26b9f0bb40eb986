#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <iostream>

#include "cli/server_command.hpp"
#include "health/text.hpp"
#include "server/examination.hpp"

namespace holdfast::cli {

namespace {

// If run as root, switches to the owner of the data folder, and returns whether it did. The service
// runs as that user. A check as root would pass even if the service can't read its secrets or keys.
bool become_owner_of(const std::string& folder) {
  struct stat status {};
  if (::geteuid() != 0 || ::stat(folder.c_str(), &status) != 0 || status.st_uid == 0) return false;
  const passwd* owner = ::getpwuid(status.st_uid);
  if (owner == nullptr) return false;
  const std::string name = owner->pw_name;
  const gid_t group = owner->pw_gid;
  if (::initgroups(name.c_str(), group) != 0 || ::setgid(group) != 0 ||
      ::setuid(status.st_uid) != 0) {
    return false;
  }
  std::cerr << health::as_text("holdfast: checking as the user " + name + ", who owns " + folder)
            << "\n";
  return true;
}

}  // namespace

int check_server(ServerSettings& settings) {
  const node::Options options = settings.read();
  std::vector<server::Remark> remarks;
  for (const auto& [is_warning, text] : settings.notes()) {
    if (is_warning) remarks.push_back({text});
  }
  const std::vector<std::string> files = settings.sources().files();
  for (const std::string& file : files) {
    struct stat status {};
    if (file != options.config_file && ::stat(file.c_str(), &status) == 0 &&
        (status.st_mode & S_IROTH) != 0) {
      remarks.push_back({"the permissions of " + file + " let every user read this secret"});
    }
  }
  if (become_owner_of(options.data)) {
    for (const std::string& file : files) {
      if (::access(file.c_str(), R_OK) == 0) continue;
      remarks.push_back({"that user can't read " + file, node::Exit::kUsage});
    }
  }
  std::ranges::move(server::examine(options), std::back_inserter(remarks));

  std::optional<node::Exit> failure;
  for (const auto& [text, exit] : remarks) {
    std::cerr << (exit ? "holdfast: error: " : "holdfast: warning: ") << health::as_text(text)
              << "\n";
    if (!failure) failure = exit;
  }
  if (failure) return static_cast<int>(*failure);
  std::cout << "Node " << options.id.value() << " can start with these settings.\n";
  return 0;
}

}  // namespace holdfast::cli
