#pragma once

#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/common/environment.hpp"

namespace holdfast::tools::watching {

// A key as a change has left it, or as a scan has found it.
struct Change {
  std::string event;
  std::string key;
  std::uint64_t revision = 0;
  std::string type;  // as TYPE replies it
  // A string, or the elements of a collection; nullopt if they are not known.
  std::optional<std::vector<std::string>> value = {};
  std::uint64_t more = 0;  // further changes by the same request
};

// Writes the lines of `holdfast watch` to stdout. They are valid UTF-8 without control characters,
// whatever the keys and values are.
class Printer {
 public:
  Printer(Environment& environment, bool json) : environment_(environment), json_(json) {}

  void print(const Change& change);
  void print_mark(std::string_view event);
  // Throws OutputClosed if the reader has gone, even if there is nothing to write.
  void flush() { environment_.print(std::exchange(lines_, {})); }

 private:
  Environment& environment_;
  bool json_;
  std::string lines_;
};

}  // namespace holdfast::tools::watching
