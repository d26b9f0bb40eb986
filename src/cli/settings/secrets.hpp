#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cli/settings/values.hpp"

namespace holdfast::cli {

// People type a password. A key is only copied from machine to machine, so it may have any bytes.
enum class SecretKind : std::uint8_t { kPassword, kKey };

// Returns the bytes of a file without the line breaks at its end. Throws BadValue if the file can't
// be read or is empty.
std::string read_secret_file(const std::string& path);

// Adds a remark if the secret has bytes that an editor does not show. They are not removed, because
// clients and other nodes may already use the secret with them.
void examine_secret(std::string_view secret, SecretKind kind, Remarks& remarks);

// Overwrites the passwords in the process's arguments, which ps shows to every user of the machine.
void hide_passwords(int argc, char** argv);

}  // namespace holdfast::cli
