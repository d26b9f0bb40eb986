#include "kv/state/subscribers.hpp"

#include <utility>

#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/option_reader.hpp"

namespace holdfast::kv {

std::uint64_t Subscribers::Topic::sum(NodeId except) const {
  std::uint64_t all = 0;
  for (const auto& [node, count] : counts) all += node == except ? 0 : count;
  return all;
}

std::uint64_t Subscribers::digest_of(Kind kind, std::string_view name, std::size_t count) {
  if (count == 0 || name.size() > kNameBytesMax) return 0;
  return checksum(name, count * kKinds.size() + static_cast<std::size_t>(kind));
}

bool Subscribers::set(NodeId node, Kind kind, std::string_view name, std::uint32_t count) {
  if (name.size() > (kind == Kind::kPattern ? Glob::kBytesMax : kNameBytesMax)) return false;
  Topics& all = topics_[static_cast<std::size_t>(kind)];
  const auto [at, is_new] = all.try_emplace(std::string(name));
  Topic& topic = at->second;
  if (is_new && kind == Kind::kPattern) patterns_.add(name);
  const std::uint32_t before = std::exchange(topic.counts[node], count);
  digests_[node] += digest_of(kind, name, count) - digest_of(kind, name, before);
  if (digests_[node] == 0) digests_.erase(node);
  if (count == 0) topic.counts.erase(node);
  if (!topic.counts.empty()) return true;
  if (kind == Kind::kPattern) patterns_.remove(name);
  all.erase(at);
  return true;
}

void Subscribers::remove(NodeId node) {
  for (const Kind kind : kKinds) {
    for (const std::string_view name : names_at(node, kind)) set(node, kind, name, 0);
  }
  digests_.erase(node);
}

std::uint64_t Subscribers::count(Kind kind, std::string_view name, NodeId except) const {
  const auto found = topics(kind).find(name);
  return found == topics(kind).end() ? 0 : found->second.sum(except);
}

std::uint64_t Subscribers::receivers(std::string_view channel, bool is_sharded,
                                     NodeId except) const {
  if (is_sharded) return count(Kind::kShardChannel, channel, except);
  std::uint64_t all = count(Kind::kChannel, channel, except);
  for (const std::string_view pattern : patterns_.matching(channel))
    all += count(Kind::kPattern, pattern, except);
  return all;
}

std::vector<std::string_view> Subscribers::names(Kind kind, NodeId except) const {
  std::vector<std::string_view> found;
  for (const auto& [name, topic] : topics(kind)) {
    if (topic.sum(except) > 0) found.emplace_back(name);
  }
  return found;
}

std::vector<std::string_view> Subscribers::names_at(NodeId node, Kind kind) const {
  std::vector<std::string_view> found;
  for (const auto& [name, topic] : topics(kind)) {
    if (topic.counts.contains(node)) found.emplace_back(name);
  }
  return found;
}

std::string Subscribers::encoded() const {
  std::string bytes;
  Writer out(bytes);
  for (const Kind kind : kKinds) {
    for (const auto& [name, topic] : topics(kind)) {
      for (const auto& [node, count] : topic.counts) {
        out.put(node);
        out.put(static_cast<std::uint8_t>(kind));
        out.put_bytes(name);
        out.put(count);
      }
    }
  }
  return bytes;
}

bool Subscribers::restore(std::string_view bytes) {
  for (Reader in(bytes); !in.at_end();) {
    const auto node = in.id<NodeId>();
    const std::uint8_t kind = in.u8();
    const std::string_view name = in.bytes();
    const std::uint32_t count = in.u32();
    if (!in.ok() || kind >= kKinds.size() || !set(node, kKinds[kind], name, count)) return false;
  }
  return true;
}

Reply answer_pubsub(Args args, const SubscriberView& view) {
  using Kind = Subscribers::Kind;
  if (same_word(args[1], "numpat")) return size_reply(view.names(Kind::kPattern).size());
  const bool is_sharded = same_word(args[1], "shardnumsub") || same_word(args[1], "shardchannels");
  const Kind kind = is_sharded ? Kind::kShardChannel : Kind::kChannel;
  Reply::Array items;
  if (same_word(args[1], "numsub") || same_word(args[1], "shardnumsub")) {
    for (const std::string_view name : args.subspan(2)) {
      items.push_back(Reply::bulk_of(name));
      items.push_back(size_reply(view.count(kind, name)));
    }
    return Reply::array(std::move(items));
  }
  if (args.size() > 3) return syntax_error();
  const auto pattern = Glob::parse(args.size() == 3 ? args[2] : "*", Case::kExact);
  for (const std::string_view name : view.names(kind)) {
    if (pattern && pattern->matches(name)) items.push_back(Reply::bulk_of(name));
  }
  return Reply::array(std::move(items));
}

}  // namespace holdfast::kv
