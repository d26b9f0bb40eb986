#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "collection/stream.hpp"
#include "kv/core/range.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/text.hpp"
#include "resp/errors.hpp"

// Parts of replies that several stream commands have.

namespace holdfast::kv {

inline std::string stream_id_text(collection::StreamId id) {
  return std::to_string(id.ms) + "-" + std::to_string(id.seq);
}
inline Reply stream_id_reply(collection::StreamId id) {
  return Reply::bulk(stream_id_text(id));
}

// [id, [name, value, name, value …]]
inline Reply entry_reply(const collection::Stream::Entry& entry) {
  Reply::Array fields;
  fields.reserve(4);
  entry.fields.visit([&](std::string_view name, std::string_view value) {
    fields.push_back(Reply::bulk_of(name));
    fields.push_back(Reply::bulk_of(value));
  });
  return Reply::array_of(stream_id_reply(entry.id), Reply::array(std::move(fields)));
}

// An error if the reply is too long.
inline Reply entries_reply(const collection::Stream& stream, Range range,
                           collection::Direction direction, ReplyItems items = {}) {
  const bool is_forward = direction == collection::Direction::kForward;
  stream.visit(
      is_forward ? range.first : range.first + range.count - 1, range.count, direction,
      [&](const collection::Stream::Entry& entry) { return items.add(entry_reply(entry)); });
  return items.take(Reply::array);
}

// For arguments that XGROUP or XINFO does not have. `container` is its name.
inline Reply wrong_subcommand(const char* container, std::string_view subcommand) {
  return Reply::error(resp::ErrorCode::kUnknownSubcommand,
                      {"or wrong number of arguments for '" + printable(subcommand, 128) +
                       "'. Try " + container + " HELP."});
}

// `end` is the end of the text, which depends on the command.
inline Reply no_such_group(std::string_view key, std::string_view group,
                           std::string_view end = "") {
  return Reply::error("NOGROUP No such key '" + printable(key, key.size()) +
                      "' or consumer group '" + printable(group, group.size()) + "'" +
                      std::string(end));
}
// For commands that have another error if the key is missing.
inline Reply no_such_group_of_key(std::string_view key, std::string_view group) {
  return Reply::error("NOGROUP No such consumer group '" + printable(group, group.size()) +
                      "' for key name '" + printable(key, key.size()) + "'");
}

}  // namespace holdfast::kv
