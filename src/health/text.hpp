#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::health {

// Returns valid UTF-8 without control characters, so that bytes from users can't break a log line,
// a label, a JSON text or a terminal. Other bytes are written as \xNN.
std::string as_text(std::string_view bytes);
std::string size_text(std::uint64_t bytes);  // for example "1.5 GiB"

}  // namespace holdfast::health
