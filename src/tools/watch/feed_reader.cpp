#include "tools/watch/feed_reader.hpp"

#include <fmt/format.h>

#include <utility>

#include "base/patience.hpp"
#include "replica/writes/restored_cluster.hpp"
#include "resp/reply_writer.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::watching {

namespace {

constexpr std::string_view kOwnFeeds = "holdfast:watch:";
constexpr auto kRenewalPause = std::chrono::seconds(5);
constexpr auto kWaitForEntries = std::chrono::milliseconds(250);

struct SlotMoved : Failure {
  using Failure::Failure;
};

Change change_of(const Fields& entry) {
  Change change{.event = entry.text("event"),
                .key = entry.text("key"),
                .revision = entry.number("revision"),
                .type = entry.text("type")};
  if (entry.fields.contains("value")) change.value = Words{entry.text("value")};
  return change;
}

}  // namespace

Nodes::Nodes(Environment& environment, Cluster& cluster, const WatchOptions& options,
             Duration timeout)
    : environment_(environment),
      cluster_(cluster),
      prefix_(options.prefix),
      select_{"SELECT", std::to_string(options.database)},
      patience_(timeout) {
  // While waiting between requests, stop if the output is closed. Never abandon a request in
  // flight: a FEED CREATE might then execute after the final FEED DROP, and leave the feed behind.
  cluster_.while_waiting([this](const Address* awaited) {
    if (awaited == nullptr) stop_if_output_is_closed();
  });
}

Nodes::~Nodes() {
  cluster_.while_waiting({});
}

// Ends the endless retries of a request without a timeout if the output is closed: print() then
// throws OutputClosed. Requests with a timeout, such as the final FEED DROP, are not affected.
void Nodes::stop_if_output_is_closed() {
  if (patience_ == Attempts::kForever) environment_.print({});
}

std::vector<resp::Value> Nodes::exchange(const MakeCommands& make_commands) {
  // The reply timeout. It exceeds the default time for which a node holds a request while it waits
  // for a leader.
  constexpr auto kReplyTime = std::chrono::seconds(10);
  const bool selects = select_.back() != "0";
  return cluster_.run({Choice::kAny, patience_}, [&](Cluster::Node& node) {
    std::vector<Words> commands = make_commands();
    if (selects) commands.insert(commands.begin(), select_);
    std::string requests;
    for (const Words& words : commands) resp::write_request(words, requests);
    node.link.send(requests);
    std::vector<resp::Value> replies;
    for (const Words& words : commands) {
      const resp::Value& reply = replies.emplace_back(node.link.receive(kReplyTime));
      // Retry, because a new cluster enables its newest features only after its first election.
      if (is_error(reply, resp::ErrorCode::kNotInForce)) throw LinkLost(*error_in(reply));
      if (is_error(reply, resp::ErrorCode::kMoved) && cluster_.shard())
        throw SlotMoved(*error_in(reply));
      if (!is_error(reply, resp::ErrorCode::kWrongType) &&
          !is_error(reply, resp::ErrorCode::kReplyTooLong))
        node.link.throw_if_error(reply, words[0]);
    }
    if (selects) replies.erase(replies.begin());
    return replies;
  });
}

std::vector<resp::Value> Nodes::exchange_with_owner(const MakeCommands& make_commands) {
  constexpr auto kTimeForMapsToAgree = std::chrono::seconds(2);
  const Instant begin = environment_.now();
  for (Duration pause{};; pause = std::chrono::milliseconds(20)) {
    try {
      return exchange(make_commands);
    } catch (const SlotMoved&) {
      if (environment_.now() - begin >
          std::max<Duration>(patience_, stretched(kTimeForMapsToAgree)))
        throw;
    }
    stop_if_output_is_closed();
    environment_.pause(pause);
    follow_slot();
  }
}

void Nodes::follow_slot() {
  Store store(environment_, cluster_, {Choice::kAny, patience_});
  cluster_.take_node();
  cluster_.group() = store.at(store.owner_of(prefix_, 0)).group();
  ++moves_;
}

resp::Value Nodes::call(const Words& words) {
  return call([&] { return words; });
}

resp::Value Nodes::call(const std::function<Words()>& make_command) {
  resp::Value reply =
      std::move(exchange_until_served([&] { return std::vector<Words>{make_command()}; }).front());
  if (!is_error(reply, resp::ErrorCode::kReplyTooLong)) return reply;
  throw Failure("the cluster refuses " + make_command()[0] + ": " + *error_in(reply),
                *error_in(reply));
}

resp::Value Nodes::call_at_owner(const Words& words) {
  if (!cluster_.shard()) return call(words);
  const Words probe{"TYPE", prefix_};
  for (call(probe);;) {
    const std::uint64_t moves_before = moves_;
    resp::Value reply = call(words);
    call(probe);
    if (moves_ == moves_before) return reply;
  }
}

std::vector<resp::Value> Nodes::call_all(const std::vector<Words>& commands) {
  return exchange_until_served([&] { return commands; });
}

std::vector<resp::Value> Nodes::exchange_until_served(const MakeCommands& make_commands) {
  try {
    auto replies = exchange_with_owner(make_commands);
    patience_ = Attempts::kForever;
    return replies;
  } catch (const Failure&) {
    if (!cluster_.group().is_gone()) throw;
    const std::uint64_t successor = cluster_.group().foreign_cluster();
    if (!replica::is_restored_cluster(successor)) throw;
    cluster_.group().pin(successor);
    throw FeedGap("a restored cluster has taken the place of the old one");
  }
}

bool Nodes::try_last_call(const Words& words) {
  patience_ = {};
  try {
    exchange_with_owner([&] { return std::vector<Words>{words}; });
    return true;
  } catch (const Failure&) {
    return false;
  }
}

FeedReader::FeedReader(Environment& environment, Nodes& node, const WatchOptions& options)
    : environment_(environment), node_(node), options_(options), key_(options.feed) {
  if (key_.empty())
    key_ = fmt::format("{}{:016x}{}", kOwnFeeds, environment.random(), options.feed_suffix);
}

FeedReader::~FeedReader() {
  environment_.forget_interruption();
  if (!is_created_ || node_.try_last_call({"FEED", "DROP", key_})) return;
  environment_.notice("can't drop the feed " + key_ + "; the cluster does that after a minute");
}

std::vector<Fields> FeedReader::list_feeds() {
  std::vector<Fields> feeds = Fields::of_rows(node_.call_at_owner({"FEED", "LIST"}));
  std::erase_if(feeds,
                [&](const Fields& one) { return one.number("database") != options_.database; });
  return feeds;
}

// create_feed() and find_feed() return the number of the feed's last entry.
std::uint64_t FeedReader::create_feed() {
  try {
    const resp::Value last =
        node_.call({"FEED", "CREATE", key_, options_.prefix, "MAXLEN", "100000", "VALUES", "1024",
                    "TTL", "60", "MAXBYTES", "8388608"});
    is_created_ = true;
    return number_in(last).value_or(0);
  } catch (const Failure& failure) {
    const resp::ErrorCode code = failure.error().code;
    if (code != resp::ErrorCode::kNoPermission && code != resp::ErrorCode::kNoKeyPermission) throw;
    throw Failure(fmt::format(
        "{}. A watch must be allowed to read {} and to use the keys '{}*', or needs --feed",
        failure.what(), in_quotes(options_.prefix + "*"), kOwnFeeds));
  }
}

std::uint64_t FeedReader::find_feed() {
  for (const Fields& feed : list_feeds()) {
    if (feed.text("key") != key_) continue;
    if (options_.prefix.starts_with(feed.text("prefix"))) return feed.number("last");
    throw Failure(fmt::format("the feed {} has only the keys that begin with {}", in_quotes(key_),
                              in_quotes(feed.text("prefix"))));
  }
  throw Failure(fmt::format("database {} has no feed {} that this user may read; see FEED LIST",
                            options_.database, in_quotes(key_)));
}

void FeedReader::note_end() {
  end_ = options_.feed.empty() ? create_feed() : find_feed();
  renewed_ = environment_.now();
}

void FeedReader::begin_now() {
  note_end();
  position_ = end_;
  unfinished_.clear();
  streams_.clear();
  for (const Fields& feed : list_feeds()) streams_.insert(feed.text("key"));
}

void FeedReader::keep_alive() {
  if (environment_.now() >= renewed_ + kRenewalPause) note_end();
}

bool FeedReader::is_stream(const std::string& key) const {
  return key.starts_with(kOwnFeeds) || streams_.contains(key);
}

Words FeedReader::read_command(std::size_t count, Instant wait_end) const {
  Words words{"XREAD", "COUNT", std::to_string(count)};
  const auto wait_ms = (wait_end - environment_.now()) / std::chrono::milliseconds(1);
  if (wait_ms > 0) words.insert(words.end(), {"BLOCK", std::to_string(wait_ms)});
  words.insert(words.end(), {"STREAMS", key_, std::to_string(position_) + "-0"});
  return words;
}

// Reads the feed's next entries, blocking briefly if there are none. Retries don't restart the
// BLOCK timeout. Otherwise repeated slot moves or connection failures could keep this call from
// returning, and the caller could not renew the feed's TTL.
resp::Value FeedReader::read_entries() {
  const Instant wait_end = environment_.now() + kWaitForEntries;
  // Ask for fewer entries if large values make the reply too long.
  for (std::size_t count = 1000;; count /= 10) {
    try {
      return node_.call([&] { return read_command(count, wait_end); });
    } catch (const Failure& failure) {
      if (count == 1 || failure.error().code != resp::ErrorCode::kReplyTooLong) throw;
    }
  }
}

std::vector<Change> FeedReader::read() {
  keep_alive();
  if (end_ < position_) throw FeedGap("the cluster has gone back to earlier data");
  const resp::Value reply = read_entries();
  const auto& streams = items_in(reply);
  // If more entries are known to exist but the reply is empty, the feed's stream was deleted or
  // trimmed.
  if (streams.empty() && (is_behind() || is_inside_request())) {
    throw FeedGap("changes are missing in the feed");
  }
  std::vector<Change> changes;
  if (streams.empty()) return changes;
  for (const resp::Value& item : items_in(items_in(streams[0]).at(1))) {
    const std::uint64_t number = number_in(items_in(item).at(0)).value_or(0);
    if (std::exchange(position_, number) + 1 != number) {
      throw FeedGap("changes are missing in the feed");
    }
    end_ = std::max(end_, position_);
    const Fields entry = Fields::of_pairs(items_in(item).at(1));
    if (entry.text("event") == "reset")
      throw FeedGap("the database was flushed, swapped or restored");
    if (entry.text("key").starts_with(options_.prefix)) unfinished_.push_back(change_of(entry));
    if (entry.number("more") > 0) continue;
    for (std::size_t more = unfinished_.size(); Change & change : unfinished_) {
      change.more = --more;
      changes.push_back(std::move(change));
    }
    unfinished_.clear();
  }
  return changes;
}

}  // namespace holdfast::tools::watching
