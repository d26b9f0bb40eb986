// The bytes in which nodes and tools exchange Facts, a ShardHealth and a View.

#include <algorithm>
#include <utility>

#include "base/codec.hpp"
#include "health/checks.hpp"

namespace holdfast::health {

namespace {

void for_each_field(Is<Problem> auto& problem, const auto& visit) {
  visit("check", problem.check);
  visit("severity", problem.severity);
  visit("node", problem.node);
  visit("text", problem.text);
  visit("advice", problem.advice);
}

void for_each_field(Is<ShardHealth::Node> auto& node, const auto& visit) {
  visit("id", node.id);
  visit("address", node.address);
  visit("shard_address", node.shard_address);
  visit("up", node.is_up);
  visit("machine_id", node.machine_id);
  visit("machine_bytes", node.machine_bytes);
  visit("limit_bytes", node.limit_bytes);
}

void for_each_field(Is<ShardHealth> auto& shard, const auto& visit) {
  visit("shard", shard.shard);
  visit("cluster", shard.cluster);
  visit("serves", shard.serves);
  visit("spare_voters", shard.spare_voters);
  visit("summary", shard.summary);
  visit("build", shard.build);
  visit("problems", shard.problems);
  visit("settings", shard.settings);
  visit("nodes", shard.nodes);
  visit("keys", shard.keys);
  visit("data_bytes", shard.data_bytes);
}

void for_each_field(Is<Member> auto& member, const auto& visit) {
  visit("id", member.id);
  visit("address", member.address);
  visit("votes", member.votes);
  visit("voted", member.voted);
  visit("connected", member.is_connected);
  visit("up", member.is_up);
  visit("silent_ms", member.silent_ms);
  visit("facts", member.facts);
}

// Writes a field. A list or a map begins with its size, and a struct is its fields.
struct FieldWriter {
  void operator()(const char*, const auto& field) const { write(field); }

  void write(std::uint64_t number) const { out.put(number); }
  void write(std::int64_t number) const { out.put_i64(number); }
  void write(bool is_set) const { out.put(static_cast<std::uint8_t>(is_set)); }
  void write(NodeId node) const { out.put(node); }
  void write(int voters) const { out.put(static_cast<std::uint8_t>(voters)); }
  void write(Problem::Severity severity) const { write(severity == Problem::Severity::kCritical); }
  void write(const std::string& text) const { out.put_bytes(text); }
  void write(std::string_view check) const { out.put_bytes(check); }
  void write(const std::optional<Facts>& facts) const { write(facts ? encode(*facts) : ""); }
  void write(const auto& row) const { for_each_field(row, *this); }
  template <class T>
  void write(const std::vector<T>& all) const {
    out.put(static_cast<std::uint32_t>(all.size()));
    for (const T& one : all) write(one);
  }
  template <class T>
  void write(const std::map<std::string, T>& all) const {
    out.put(static_cast<std::uint32_t>(all.size()));
    for (const auto& [name, value] : all) {
      write(name);
      write(value);
    }
  }

  Writer& out;
};

struct FieldReader {
  void operator()(const char*, auto& field) const { read(field); }

  void read(std::uint64_t& number) const { number = in.u64(); }
  void read(std::int64_t& number) const { number = in.i64(); }
  void read(bool& is_set) const { is_set = in.u8() != 0; }
  void read(NodeId& node) const { node = in.id<NodeId>(); }
  void read(int& voters) const { voters = in.u8(); }
  void read(Problem::Severity& severity) const {
    severity = in.u8() != 0 ? Problem::Severity::kCritical : Problem::Severity::kWarning;
  }
  void read(std::string& text) const { text = in.bytes(); }
  // The name of a check needs static lifetime. That of a later release becomes "other".
  void read(std::string_view& check) const {
    const auto* const known = std::ranges::find(kCheckNames, in.bytes());
    check = known == kCheckNames.end() ? "other" : *known;
  }
  void read(std::optional<Facts>& facts) const { facts = decode_facts(in.bytes()); }
  void read(auto& row) const { for_each_field(row, *this); }
  template <class T>
  void read(std::vector<T>& all) const {
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) read(all.emplace_back());
  }
  template <class T>
  void read(std::map<std::string, T>& all) const {
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
      read(all[std::string(in.bytes())]);
  }

  Reader& in;
};

std::string bytes_of(const auto&... fields) {
  std::string bytes;
  Writer out(bytes);
  (FieldWriter{out}.write(fields), ...);
  return bytes;
}

}  // namespace

std::string encode(const Facts& facts) {
  return bytes_of(facts);
}

std::optional<Facts> decode_facts(std::string_view bytes) {
  Reader in(bytes);
  Facts facts;
  bool may_end = false;
  for_each_field(facts, [&](const char* name, auto& field) {
    if (!may_end || !in.at_end()) FieldReader{in}.read(field);
    // Earlier releases send fewer fields. This one tells a tool whether it must refuse the node.
    may_end = may_end || std::string_view(name) == "rules_known";
  });
  return in.ok() ? std::optional(std::move(facts)) : std::nullopt;
}

std::string encode(const ShardHealth& shard) {
  return bytes_of(shard, shard.tiering_obstacle, shard.refusal, shard.page_url,
                  shard.watches_archive);
}

std::optional<ShardHealth> decode_shard_health(std::string_view bytes) {
  Reader in(bytes);
  ShardHealth shard;
  FieldReader{in}.read(shard);
  if (!in.at_end()) {
    for (std::string* text : {&shard.tiering_obstacle, &shard.refusal, &shard.page_url})
      FieldReader{in}.read(*text);
    FieldReader{in}.read(shard.watches_archive);
  }
  return in.ok() ? std::optional(std::move(shard)) : std::nullopt;
}

// Each other shard is a byte string, so that it can get new fields. An empty list is left out.
std::string encode(const View& view) {
  std::vector<std::string> shards;
  shards.reserve(view.other_shards.size());
  for (const ShardHealth& shard : view.other_shards) shards.push_back(encode(shard));
  return bytes_of(view.observer, view.cluster, view.members) +
         (shards.empty() ? "" : bytes_of(shards));
}

std::optional<View> decode_view(std::string_view bytes) {
  Reader in(bytes);
  View view{.observer = in.id<NodeId>(), .cluster = in.u64()};
  FieldReader{in}.read(view.members);
  for (std::uint32_t left = in.at_end() ? 0 : in.u32(); left > 0 && in.ok(); --left) {
    if (auto shard = decode_shard_health(in.bytes()))
      view.other_shards.push_back(std::move(*shard));
  }
  const Member* observer = view.find(view.observer);
  if (!in.ok() || !view.observer || observer == nullptr || !observer->facts) return std::nullopt;
  return view;
}

}  // namespace holdfast::health
