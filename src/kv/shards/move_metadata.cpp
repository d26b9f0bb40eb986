#include "kv/shards/move_metadata.hpp"

#include <utility>

#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

std::string MoveMetadata::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.put_bytes(feeds);
  for (const Session& session : sessions) put_session(session, out);
  if (holds.empty()) return bytes;
  out.put(std::uint64_t{0});
  out.put_bytes(holds);
  return bytes;
}

std::optional<MoveMetadata> MoveMetadata::decode(std::string_view bytes) {
  Reader in(bytes);
  MoveMetadata metadata{.feeds = std::string(in.bytes())};
  while (Reader(in).u64() != 0) metadata.sessions.push_back(get_session(in));
  if (!in.at_end()) {
    in.u64();
    metadata.holds = in.bytes();
  }
  return in.finished() ? std::optional(std::move(metadata)) : std::nullopt;
}

}  // namespace holdfast::kv
