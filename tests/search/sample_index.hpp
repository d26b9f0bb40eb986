#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "base/double_text.hpp"
#include "base/overload.hpp"
#include "base/slot.hpp"
#include "collection/hash.hpp"
#include "json/document.hpp"
#include "resp/inline_args.hpp"
#include "resp/reply_parser.hpp"
#include "search/paging.hpp"
#include "search/search.hpp"
#include "search/source.hpp"

namespace holdfast::search {

// Splits an inline command into arguments. An argument such as `<1,0.5>` becomes a FLOAT32 vector.
class Line {
 public:
  explicit Line(std::string_view text) {
    std::string storage;
    std::vector<resp::Range> ranges;
    CHECK(resp::split_inline(text, storage, ranges));
    for (const resp::Range& range : ranges) {
      const std::string word = storage.substr(range.offset, range.size);
      texts_.push_back(word.starts_with('<') ? floats_in(word) : word);
    }
    views_.assign(texts_.begin(), texts_.end());
  }
  Line(const Line&) = delete;

  Words words() const { return views_; }

 private:
  static std::string floats_in(const std::string& list) {
    std::string bytes;
    for (std::size_t at = 0; at != std::string::npos; at = list.find(',', at + 1)) {
      const float number = std::stof(list.substr(at + 1));
      bytes.append(reinterpret_cast<const char*>(&number), sizeof(number));
    }
    return bytes;
  }

  std::vector<std::string> texts_;
  std::vector<std::string_view> views_;
};

// Formats a reply as text, with maps in braces and other aggregates in brackets.
inline std::string shown(const resp::Value& reply) {
  const auto join = [](const std::vector<resp::Value>& items, std::string text, char end) {
    for (const resp::Value& item : items)
      text.append(&item == items.data() ? "" : " ").append(shown(item));
    return text + end;
  };
  return std::visit(
      Overload{[&](const resp::Value::Array& array) { return join(array.items, "[", ']'); },
               [&](const resp::Value::Map& map) { return join(map.items, "{", '}'); },
               [](const resp::Value::Bulk& bulk) { return bulk.bytes; },
               [](const resp::Value::Status& status) { return status.text; },
               [](std::int64_t number) { return std::to_string(number); },
               [](double number) { return std::string(DoubleText(number).view()); },
               [](const auto&) { return std::string("nil"); }},
      reply.value);
}

// Holds the same documents twice: in a single index, and spread over the indexes of three shards.
struct SampleIndex {
  // Takes the arguments of FT.CREATE after the name.
  explicit SampleIndex(const std::string& options)
      : whole(parse_definition(Line("i " + options).words()).value()) {
    for (int i = 0; i < 3; ++i) shards.push_back(whole.clone());
  }

  Index& shard_of(std::string_view key) { return shards[key_slot(key) % shards.size()]; }
  template <class Content>
  void put(std::string_view key, const Content& content, std::uint64_t expires_ms = 0) {
    whole.put(key, Source(content), expires_ms);
    shard_of(key).put(key, Source(content), expires_ms);
  }
  // `text` is a JSON object, or the fields and values of a hash.
  void set(std::string_view key, std::string_view text, std::uint64_t expires_ms = 0) {
    if (text.starts_with('{')) return put(key, json::Document::parse(text).value(), expires_ms);
    const Line line(text);
    collection::Hash hash;
    for (std::size_t i = 0; i < line.words().size(); i += 2)
      hash.set(line.words()[i], line.words()[i + 1]);
    put(key, hash, expires_ms);
  }
  void erase(std::string_view key) {
    whole.put(key, {}, 0);
    shard_of(key).put(key, {}, 0);
  }

  // ask_whole() and ask_shards() return the reply as text, or the error message.
  std::string ask_whole(Verb verb, Words words) const {
    return reply_of([&](resp::ReplyWriter& out) { return answer(whole, verb, words, scope, out); });
  }
  std::string ask_shards(Verb verb, Words words) const {
    std::vector<std::string> parts;
    for (const Index& shard : shards) {
      const auto part = answer_part(shard, verb, words, scope);
      if (!part) return part.error().text;
      parts.push_back(*part);
    }
    const std::vector<std::string_view> views(parts.begin(), parts.end());
    return reply_of([&](resp::ReplyWriter& out) { return merge(views, verb, words, scope, out); });
  }
  // Queries both the single and the sharded index. Returns their common reply, or both replies if
  // they differ. `arguments` are those after the index name.
  std::string ask(const std::string& arguments, Verb verb = Verb::kSearch) const {
    const Line line("i " + arguments);
    const std::string alone = ask_whole(verb, line.words());
    const std::string merged = ask_shards(verb, line.words());
    return alone == merged ? alone : alone + ", but with shards " + merged;
  }

  // Returns the reply that `write` produces, as text. If the query needs another round, returns its
  // encoded intermediate result instead.
  template <class Write>
  std::string reply_of(const Write& write) const {
    std::string bytes;
    resp::ReplyWriter out(bytes, protocol);
    const auto done = write(out);
    if (done && *done) return **done;
    if (!done) {
      CHECK(bytes.empty() && done.error().text.find_first_of("\r\n") == std::string::npos);
      return done.error().text;
    }
    resp::ReplyParser parser;
    parser.feed(bytes);
    CHECK(parser.next() == resp::ReplyParser::Event::kReply);
    const resp::Value reply = parser.take();
    CHECK(parser.next() == resp::ReplyParser::Event::kNeedMore);
    return shown(reply);
  }

  Index whole;
  std::vector<Index> shards;
  Scope scope;
  resp::Protocol protocol = resp::Protocol::kResp2;
};

// Returns an index of four documents about trails, with a field of each type.
inline SampleIndex trails() {
  SampleIndex index(
      "SCHEMA name TEXT WEIGHT 3 SORTABLE note TEXT INDEXEMPTY kind TAG INDEXEMPTY INDEXMISSING "
      "code TAG CASESENSITIVE km NUMERIC start GEO v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 "
      "DISTANCE_METRIC L2");
  index.set("a",
            "name 'Walking the ridge' note 'steep rocks' kind 'hike, Day trip' code X km 1.50 "
            "start 8,47 v <0,0>");
  index.set("b",
            "name 'river walk' note 'rocks, not steep' kind hike code x km 4 start 8.1,47 v <1,0>");
  index.set(
      "c",
      R"(name 'ÖTZTAL tour' note 'river route\-66' kind e-bike, km 30 start 179.99,0 v <0,3>)");
  index.set("d", "name ridge note ''");
  return index;
}

}  // namespace holdfast::search
