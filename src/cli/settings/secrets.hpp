#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cli/settings/values.hpp"

namespace holdfast::cli {

// A password is typed by people, so it should be UTF-8 text. A key is only copied from machine to
// machine, so it may contain any bytes.
enum class SecretKind : std::uint8_t { kPassword, kKey };

// A file that contains a secret. The file is read again whenever the settings are reloaded.
class SecretFile {
 public:
  // Returns the file's contents without trailing line breaks. If the file is unreadable or empty:
  // - The first read of the path throws BadValue.
  // - A later read returns the previous secret, because the file may be a pipe, or was removed.
  const std::string& read(const std::string& path, Remarks& remarks);

 private:
  std::string path_;
  std::string secret_;
};

// Adds a remark if the secret has bytes that an editor does not show. They are not removed, because
// clients and other nodes may already use the secret with them.
void examine_secret(std::string_view secret, SecretKind kind, Remarks& remarks);

// Whether the value of this flag, such as "--password", is a secret.
bool is_secret_flag(std::string_view flag);

// Overwrites the passwords in the process's arguments, which ps shows to every user of the machine.
void hide_passwords(int argc, char** argv);

}  // namespace holdfast::cli
