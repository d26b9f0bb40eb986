#pragma once

#include <expected>
#include <functional>
#include <string>
#include <string_view>

namespace holdfast::cli {

// Whether these are the first bytes of an RDB file, a snapshot of Redis or Valkey.
bool is_rdb_file(std::string_view bytes);

// Converts an RDB file to commands that rebuild its keys and functions. Verifies the whole file
// first. Then it calls write(commands) again and again, until that returns false.
// The error says why the file can't be converted. No commands were written in that case.
std::expected<void, std::string> convert_rdb_file(
    std::string_view file, const std::function<bool(std::string_view)>& write);

}  // namespace holdfast::cli
