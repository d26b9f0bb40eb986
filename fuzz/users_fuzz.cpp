// Applies rules of ACL SETUSER to a user. Whatever they are, the user must be equal after its rules
// were written to a snapshot and read again, and its rights can be checked.

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "kv/acl/users.hpp"
#include "kv/request/command_table.hpp"

namespace holdfast::kv {
namespace {

const std::vector<std::vector<std::string_view>> kCommands{
    {"GET", "k"},
    {"SET", "key:1", "v", "GET"},
    {"BITFIELD", "a", "GET", "u8", "0"},
    {"COPY", "a", "b"},
    {"OBJECT", "FREQ", ""},
    {"PUBLISH", "news", "text"},
    {"ONCE", "1", "1", "DEL", "a", "k"},
};

// The input has a rule in each line.
std::vector<std::string_view> lines_of(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(lines.back().size() + 1, text.size()));
  }
  return lines;
}

void run(std::string_view text) {
  Users users;
  for (const std::string_view rule : lines_of(text)) {
    static_cast<void>(users.set(Index(1), "ann", "nopass", std::vector{rule}));
  }
  Users copy;
  CHECK(copy.restore(users.encoded()));
  CHECK(copy.encoded() == users.encoded());
  const User* user = users.find("ann");
  if (user == nullptr) return;
  for (const auto& command : kCommands) {
    const auto denial = user->check(*parse_call(command).outer(), command);
    CHECK(denial == copy.find("ann")->check(*parse_call(command).outer(), command));
    CHECK(!denial || !user->has_all_rights());
  }
}

}  // namespace
}  // namespace holdfast::kv

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::kv::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
