#include "health/facts.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/codec.hpp"

namespace holdfast::health {

namespace {

// Writes a field of the facts. A list or a map begins with its size.
struct FieldWriter {
  void operator()(const char*, const auto& field) const { write(field); }

  void write(std::uint64_t number) const { out.put(number); }
  void write(std::int64_t number) const { out.put_i64(number); }
  void write(bool is_set) const { out.put(static_cast<std::uint8_t>(is_set)); }
  void write(NodeId node) const { out.put(node); }
  void write(const std::string& text) const { out.put_bytes(text); }
  void write(const Row auto& row) const { for_each_field(row, *this); }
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
  void read(std::string& text) const { text = in.bytes(); }
  void read(Row auto& row) const { for_each_field(row, *this); }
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

void Facts::set_figures(NamedNumbers numbers) {
  for_each_field(*this, [&]<class Field>(const char* name, Field& field) {
    if constexpr (std::integral<Field>) {
      if (const auto number = numbers.extract(name)) field = static_cast<Field>(number.mapped());
    }
  });
  figures = std::move(numbers);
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
    // The encoding of release 0.7.0 ends before "wrong_data".
    may_end = may_end || std::string_view(name) == "wrong_data";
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
