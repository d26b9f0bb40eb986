#include "tools/import/value_trial.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/integer.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/request/command_table.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::importing {

void ValueTrial::add(const Place& place, Args args) {
  const kv::Call call = kv::parse_call(args);
  if (!call.is_valid()) return;
  kv::for_each_key(call.row->keys, call.args,
                   [&](std::size_t at) { largest_.note_key(call.args[at]); });
  decode_values(place, call);
  const std::size_t longest = std::ranges::max(args, {}, &std::string_view::size).size();
  if (longest <= largest_.longest_value) return;
  largest_.longest_value = longest;
  largest_.place_of_longest_value = place.text();
}

void ValueTrial::decode_values(const Place& place, const kv::Call& call) const {
  const auto refuse = [&](std::string_view key, kv::DumpError error) {
    const std::string cause =
        error != kv::DumpError::kSize
            ? "is damaged"
            : fmt::format(
                  "exceeds the cluster's limit of {} bytes. The servers' option "
                  "--max-value-bytes sets the limit",
                  target_.value_bytes_max);
    return Failure(fmt::format("{}: the value of {} {}", place.text(), in_quotes(key), cause));
  };
  const Args args = call.args;
  // The IMPORT commands skip an empty collection, while RESTORE refuses it.
  const auto decode = [&](std::string_view key, std::string_view value) {
    const unsigned version = parse_unsigned<unsigned>(args[2]).value_or(0);
    const auto entry = kv::load_rdb_value({}, value, version, target_.value_bytes_max);
    if (!entry && entry.error() != kv::DumpError::kEmpty) throw refuse(key, entry.error());
  };
  if (call.row->name == "import|restore") {
    for (std::size_t at = 3; at + 2 < args.size(); at += 3) decode(args[at], args[at + 2]);
  } else if (call.row->name == "import|append") {
    decode(args[3], args[4]);
  } else if (call.row->name == "restore") {
    const auto entry = kv::load_dump({}, args[3], target_.value_bytes_max);
    if (!entry) throw refuse(args[1], entry.error());
  }
}

}  // namespace holdfast::tools::importing
