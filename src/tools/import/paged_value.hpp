#pragma once

#include <functional>
#include <optional>
#include <string>

#include "kv/store/content.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools::importing {

// Whether a Holdfast node has rejected a read for the size of its reply, its work or its memory.
bool is_too_large(const resp::Value& reply);

// The following functions read a value page by page. The read is not atomic, so concurrent writes
// may show in part. They throw Failure if the server rejects a command.

// Returns nullopt if the key does not exist.
std::optional<kv::Type> type_of_key(Link& server, const std::string& key);

// Returns the value as a DUMP payload, or nullopt if the key no longer exists.
std::optional<std::string> dump_in_pages(Link& server, const std::string& key, kv::Type type,
                                         std::uint64_t now_ms);

struct QueueParts {
  std::size_t bytes = 0;  // the size at which a part is passed on
  std::function<void(const kv::Content& part)> take;
  // Returns the Unix time. A server tells the times of deliveries relative to the present.
  std::function<std::uint64_t()> now_ms;
};
// Reads a collection. The elements of a list or a stream go to `parts`, except for the last part,
// which is returned and may be empty. Only that part has a stream's counters and consumer groups.
kv::Content read_in_pages(Link& server, const std::string& key, kv::Type type,
                          const QueueParts& parts);

}  // namespace holdfast::tools::importing
