#include "server/monitoring/key_report.hpp"

#include "kv/store/entry.hpp"

namespace holdfast::server {

std::string KeyReport::shown_name(std::string_view name) {
  constexpr std::size_t kShownNameBytesMax = 200;
  return std::string(name.substr(0, kShownNameBytesMax)) +
         (name.size() > kShownNameBytesMax ? "…" : "");
}

std::uint64_t KeyReport::bytes_of(const kv::Entry& entry) {
  return entry.key().size() + entry.value_bytes();
}

KeyReport::Key KeyReport::Key::of(std::uint32_t database, const kv::Entry& entry) {
  return {database, shown_name(entry.key()), kv::name_of(entry.type()), bytes_of(entry)};
}

}  // namespace holdfast::server
