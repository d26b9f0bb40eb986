#pragma once

#include <string>
#include <string_view>

namespace holdfast::health {

// Returns valid UTF-8 without control characters, so that bytes from users can't break a log line,
// a label, a JSON text or a terminal. Other bytes are written as \xNN.
std::string as_text(std::string_view bytes);

}  // namespace holdfast::health
