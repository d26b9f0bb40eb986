// FEED CREATE, DROP and LIST; see docs/messages.md. They are not allowed in a transaction or
// script, so the Journal never has to undo them.

#include <array>
#include <string>
#include <utility>

#include "kv/commands/rows.hpp"
#include "kv/request/command_table.hpp"
#include "kv/request/request.hpp"
#include "kv/store/feeds.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

std::expected<FeedSettings, Reply> parse_feed(const Execution& execution, Args args) {
  FeedSettings feed{.database = execution.database,
                    .stream = std::string(args[2]),
                    .prefix = std::string(args[3])};
  OptionReader in(args.subspan(4));
  const auto number = [&](const char* wrong, std::int64_t max) {
    return static_cast<std::uint32_t>(in.count(wrong, 1, max));
  };
  while (in.has_more()) {
    if (in.take("maxlen", 1)) {
      feed.maxlen = number("ERR MAXLEN must be from 1 to 1000000000", 1'000'000'000);
    } else if (has(execution.rules, feature::kFeedMemory) && in.take("maxbytes", 1)) {
      feed.maxbytes = static_cast<std::uint64_t>(
          in.count("ERR MAXBYTES must be at least 1024", 1024, INT64_MAX));
    } else if (in.take("values", 1)) {
      feed.value_bytes =
          number("ERR VALUES must be from 1 to 65536 bytes", FeedSettings::kValueBytesMax);
    } else if (in.take("ttl", 1)) {
      feed.ttl_s = number("ERR TTL must be from 1 to 1000000000 seconds", 1'000'000'000);
    } else {
      in.fail();
    }
  }
  if (std::max(args[2].size(), args[3].size()) > FeedSettings::kNameBytesMax) {
    in.fail("ERR the key and the prefix of a feed can have at most 4096 bytes");
  }
  return in.result(std::move(feed));
}

// Whether the user may run GET for all keys that begin with the prefix.
bool may_get_all(const User& user, std::string_view prefix) {
  std::array<std::string_view, 4> words{"get", "", "", prefix};
  Command get = *parse_call(std::span(words).first(2)).row;
  get.keys = {};
  get.flags |= flag::kReadsPrefix;
  return !user.check(get, words);
}

// The ColdRule knows the streams of feeds only by their names.
bool would_pin_long_stream(const Execution& execution, std::string_view name) {
  return std::ranges::any_of(std::as_const(execution.databases), [&](const Keyspace& keyspace) {
    const Entry* entry = keyspace.tables().find(name);
    return entry != nullptr && entry->type() == Type::kStream &&
           keyspace.tables().cold_rule().allows_parts(*entry) &&
           long_weight_of(*entry) > execution.memory.request_bytes_max;
  });
}

std::optional<Reply> refuse_new_feed(const Execution& execution, const FeedSettings& feed) {
  const bool is_checked = execution.user != nullptr && has(execution.rules, feature::kFeedRights);
  if (is_checked && feed.value_bytes > 0 && !may_get_all(*execution.user, feed.prefix)) {
    return Reply::error(
        resp::ErrorCode::kNoPermission,
        {"a feed with VALUES needs the right to run GET on all keys of its prefix"});
  }
  if (execution.keyspace().find(feed.stream) != nullptr) {
    return Reply::error("BUSYKEY this key exists, and is not the stream of a feed");
  }
  if (would_pin_long_stream(execution, feed.stream)) {
    return Reply::error(
        "BUSYKEY another database has a long stream of this name, which data-tiering would then "
        "keep in memory");
  }
  if (execution.feeds.size() >= Feeds::kCountMax) {
    return Reply::error("ERR there are " + std::to_string(Feeds::kCountMax) +
                        " feeds already; see FEED LIST");
  }
  const MemoryGrowth growth(execution.memory, fill_of(execution));
  return growth.was_full() ? std::optional(out_of_room(execution)) : std::nullopt;
}

// FEED CREATE key prefix [MAXLEN count] [MAXBYTES bytes] [VALUES bytes] [TTL seconds]
Reply do_feed_create(Execution& execution, Args args) {
  auto settings = parse_feed(execution, args);
  if (!settings) return std::move(settings.error());
  Feed* feed = execution.feeds.find(execution.database, args[2]);
  if (feed == nullptr) {
    if (auto refusal = refuse_new_feed(execution, *settings)) return std::move(*refusal);
    feed = &execution.feeds.add(std::move(*settings), execution.databases);
  } else if (static_cast<const FeedSettings&>(*feed) != *settings) {
    return Reply::error("BUSYKEY this feed exists with another prefix or other options");
  }
  feed->renewed_ms = execution.session_time_ms;
  return size_reply(feed->last);
}

Reply do_feed_drop(Execution& execution, Args args) {
  return flag_reply(execution.feeds.drop(execution.database, args[2], execution.databases));
}

constexpr Categories kReadsFeeds = categories({"stream", "read"});

// A user sees the feeds whose streams it may read.
bool may_see(const User* user, const Feed& feed) {
  constexpr Command kListOne{
      .name = "feed|list", .keys = second_key(Use::kRead), .categories = kReadsFeeds};
  const std::array<std::string_view, 3> words{"feed", "list", feed.stream};
  return user == nullptr || !user->check(kListOne, words);
}

// FEED LIST shows only the feeds that the user may read. It goes through the log although it
// changes nothing, because only the handlers of logged commands know the calling user.
Reply do_feed_list(Execution& execution, Args /*args*/) {
  Reply::Array feeds;
  for (const Feed& feed : execution.feeds) {
    if (!may_see(execution.user, feed)) continue;
    Reply::Array fields{Reply::bulk("key"),      Reply::bulk(feed.stream),      //
                        Reply::bulk("database"), size_reply(feed.database),     //
                        Reply::bulk("prefix"),   Reply::bulk(feed.prefix),      //
                        Reply::bulk("maxlen"),   size_reply(feed.maxlen),       //
                        Reply::bulk("values"),   size_reply(feed.value_bytes),  //
                        Reply::bulk("ttl"),      size_reply(feed.ttl_s),        //
                        Reply::bulk("last"),     size_reply(feed.last)};
    if (feed.maxbytes != 0)
      fields.insert(fields.end(), {Reply::bulk("maxbytes"), size_reply(feed.maxbytes)});
    feeds.push_back(Reply::map(std::move(fields)));
  }
  return Reply::array(std::move(feeds));
}

constexpr Flags kOfFeeds = flag::kAlone | kNoScript;

}  // namespace

// clang-format off
constexpr Command kFeedCommands[] = {
    {.name = "feed|create", .arity = -4, .flags = kOfFeeds | flag::kReadsPrefix,
     .audit = audit::kFetch.repeated(),
     .keys = second_key(Use::kCreate), .run = do_feed_create, .since = "0.3.0",
     .syntax = "key prefix [MAXLEN count] [MAXBYTES bytes] [VALUES bytes] [TTL seconds]",
     .summary = "Appends each change of the keys with a prefix to a stream from now on."},
    {.name = "feed|drop", .arity = 3, .flags = kOfFeeds | kFrees, .audit = audit::kFlush,
     .keys = second_key(Use::kDelete), .run = do_feed_drop, .since = "0.3.0", .syntax = "key",
     .summary = "Ends a feed, and deletes its stream."},
    {.name = "feed|list", .arity = 2,
     .flags = kOfFeeds | kFrees | flag::kOnlyCaches | flag::kAllDatabases,
     .reach = Reach::kAllKeys, .run = do_feed_list, .categories = kReadsFeeds, .since = "0.3.0",
     .summary = "Describes the feeds of all databases."},
};
// clang-format on
extern constexpr Rows kFeedRows{group::kStream, feature::kFeeds, kFeedCommands};

}  // namespace holdfast::kv
