#include "base/journal.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <string>

namespace holdfast {

// systemd sets JOURNAL_STREAM to the device and inode of the journal's stream. They must be
// compared with those of `fd`, because the variable stays set when an output is redirected.
bool is_journal(int fd) {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat status {};
  return stream != nullptr && ::fstat(fd, &status) == 0 &&
         stream == std::to_string(status.st_dev) + ":" + std::to_string(status.st_ino);
}

bool is_stderr_journal() {
  return is_journal(STDERR_FILENO);
}

}  // namespace holdfast
