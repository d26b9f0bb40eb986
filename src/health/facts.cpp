#include "health/facts.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/codec.hpp"

namespace holdfast::health {

namespace {

struct FieldWriter {
  void operator()(const char*, std::uint64_t number) const { out.put(number); }
  void operator()(const char*, std::int64_t number) const { out.put_i64(number); }
  void operator()(const char*, bool is_set) const { out.put(static_cast<std::uint8_t>(is_set)); }
  void operator()(const char*, const std::string& text) const { out.put_bytes(text); }
  void operator()(const char*, const std::vector<NodeId>& nodes) const {
    out.put(static_cast<std::uint32_t>(nodes.size()));
    for (const NodeId node : nodes) out.put(node);
  }
  void operator()(const char*, const Settings& settings) const {
    out.put(static_cast<std::uint32_t>(settings.size()));
    for (const auto& [name, value] : settings) {
      out.put_bytes(name);
      out.put_bytes(value);
    }
  }
  void operator()(const char*, const std::vector<Drift>& all) const {
    out.put(static_cast<std::uint32_t>(all.size()));
    for (const Drift& drift : all) {
      out.put_bytes(drift.text);
      out.put_bytes(drift.advice);
      out.put(static_cast<std::uint8_t>(drift.is_problem));
    }
  }
  void operator()(const char*, const std::vector<ShardFacts>& all) const {
    out.put(static_cast<std::uint32_t>(all.size()));
    for (const ShardFacts& shard : all) for_each_shard_field(shard, *this);
  }
  void operator()(const char*, const std::vector<ScriptFacts>& all) const {
    out.put(static_cast<std::uint32_t>(all.size()));
    for (const ScriptFacts& one : all) {
      out.put_bytes(one.script);
      out.put_bytes(one.user);
      out.put(one.throttled_ms);
    }
  }

  Writer& out;
};

struct FieldReader {
  void operator()(const char*, std::uint64_t& number) const { number = in.u64(); }
  void operator()(const char*, std::int64_t& number) const { number = in.i64(); }
  void operator()(const char*, bool& is_set) const { is_set = in.u8() != 0; }
  void operator()(const char*, std::string& text) const { text = in.bytes(); }
  void operator()(const char*, std::vector<NodeId>& nodes) const {
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
      nodes.push_back(in.id<NodeId>());
    }
  }
  void operator()(const char*, Settings& settings) const {
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
      const std::string name(in.bytes());
      settings[name] = in.bytes();
    }
  }
  void operator()(const char*, std::vector<Drift>& all) const {
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
      all.push_back({std::string(in.bytes()), std::string(in.bytes()), in.u8() != 0});
    }
  }
  void operator()(const char*, std::vector<ShardFacts>& all) const {
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
      for_each_shard_field(all.emplace_back(), *this);
  }
  void operator()(const char*, std::vector<ScriptFacts>& all) const {
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
      all.push_back({std::string(in.bytes()), std::string(in.bytes()), in.u64()});
  }

  Reader& in;
};

// Given two reports about the same member, returns whether `one` is more complete or more recent.
bool knows_more(const Member& one, const Member& other) {
  const auto rank = [](const Member& member) {
    return std::tuple(member.is_up, member.facts.has_value(), member.is_connected,
                      -static_cast<std::int64_t>(member.silent_ms));
  };
  return rank(one) > rank(other);
}

}  // namespace

void add_script(const ScriptFacts& script, std::vector<ScriptFacts>& all) {
  const auto known = std::ranges::find_if(all, [&](const ScriptFacts& other) {
    return other.script == script.script && other.user == script.user;
  });
  if (known == all.end()) return all.push_back(script);
  known->throttled_ms = std::max(known->throttled_ms, script.throttled_ms);
}

bool BackupFacts::lacks_base() const {
  return base_attempts > 0 || (archived_unix_ms == 0 && on_time_unix_ms != 0);
}

bool BackupFacts::is_archive_failing() const {
  const std::uint64_t excused_ms =
      archived_unix_ms == 0 ? 0 : std::max(on_time_unix_ms, archived_unix_ms) - archived_unix_ms;
  return lag_max_seconds != 0 && lag_seconds > lag_max_seconds + (excused_ms + 999) / 1000;
}

const char* BackupFacts::archive_status() const {
  if (is_archive_failing()) return "failing";
  if (lacks_base()) return "starting";
  return archived_unix_ms == 0 ? "none" : "ok";
}

const Member* View::find(NodeId id) const {
  const auto member = std::ranges::find(members, id, &Member::id);
  return member == members.end() ? nullptr : &*member;
}

std::string encode(const Facts& facts) {
  std::string bytes;
  Writer out(bytes);
  for_each_field(facts, FieldWriter{out});
  return bytes;
}

std::optional<Facts> decode_facts(std::string_view bytes) {
  Reader in(bytes);
  Facts facts;
  bool may_end = false;
  for_each_field(facts, [&](const char* name, auto& field) {
    // The encoding of release 0.3.0 ends before "drift", so all fields from there on are optional.
    may_end = may_end || std::string_view(name) == "drift";
    // Release 0.5.0 does not send "rebuilds_indexes". So first assume that any unfinished index
    // build is a rebuild. If the field is present, its value overwrites this guess below.
    if (std::string_view(name) == "rebuilds_indexes")
      facts.indexes.is_rebuilding = facts.indexes.percent < 100;
    if (!may_end || !in.at_end()) FieldReader{in}(name, field);
  });
  return in.ok() ? std::optional(std::move(facts)) : std::nullopt;
}

std::string encode(const View& view) {
  std::string bytes;
  Writer out(bytes);
  out.put(view.observer);
  out.put(view.cluster);
  out.put(static_cast<std::uint32_t>(view.members.size()));
  for (const Member& member : view.members) {
    out.put(member.id);
    out.put_bytes(member.address);
    for (const bool is_set : {member.votes, member.voted, member.is_connected, member.is_up}) {
      out.put(static_cast<std::uint8_t>(is_set));
    }
    out.put(member.silent_ms);
    out.put_bytes(member.facts ? encode(*member.facts) : "");
  }
  if (view.other_shards.empty()) return bytes;
  out.put(static_cast<std::uint32_t>(view.other_shards.size()));
  for (const ShardHealth& shard : view.other_shards) out.put_bytes(encode(shard));
  return bytes;
}

std::optional<View> decode_view(std::string_view bytes) {
  Reader in(bytes);
  View view{.observer = in.id<NodeId>(), .cluster = in.u64()};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    Member member{.id = in.id<NodeId>(), .address = std::string(in.bytes())};
    for (bool* is_set : {&member.votes, &member.voted, &member.is_connected, &member.is_up}) {
      *is_set = in.u8() != 0;
    }
    member.silent_ms = in.u64();
    member.facts = decode_facts(in.bytes());
    view.members.push_back(std::move(member));
  }
  for (std::uint32_t left = in.at_end() ? 0 : in.u32(); left > 0 && in.ok(); --left) {
    if (auto shard = decode_shard_health(in.bytes()))
      view.other_shards.push_back(std::move(*shard));
  }
  const Member* observer = view.find(view.observer);
  if (!in.ok() || !view.observer || observer == nullptr || !observer->facts) return std::nullopt;
  return view;
}

View merge(const std::vector<View>& views) {
  View merged = *std::ranges::max_element(views, {}, [](const View& view) {
    return std::pair(view.cluster != 0, view.own().raft.commit_index);
  });
  merged.observer = NodeId();
  for (Member& member : merged.members) {
    Member best = member;
    for (const View& view : views) {
      const Member* seen = view.find(member.id);
      if (seen == nullptr || (view.cluster != merged.cluster && view.cluster != 0)) continue;
      if (view.observer == member.id || knows_more(*seen, best)) best = *seen;
      if (view.observer == member.id) break;
    }
    best.votes = member.votes;
    best.voted = member.voted;
    member = std::move(best);
  }
  return merged;
}

}  // namespace holdfast::health
