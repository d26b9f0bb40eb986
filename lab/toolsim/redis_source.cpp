#include "toolsim/redis_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <ranges>
#include <set>
#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kSourceTick = std::uint64_t{43} << 56;  // event tag for Events::at()
constexpr const char* kOkReply = "+OK\r\n";

std::string bulk_reply(std::string_view bytes) {
  return fmt::format("${}\r\n{}\r\n", bytes.size(), bytes);
}

// Returns the first words in lower case, with a blank between them.
std::string name_of(const std::vector<std::string>& words, std::size_t count) {
  std::string name;
  for (const std::string& word : words | std::views::take(count)) {
    if (!name.empty()) name += ' ';
    for (const unsigned char c : word) name += static_cast<char>(std::tolower(c));
  }
  return name;
}

std::string rdb_string(std::string_view bytes) {
  std::string encoded = "\x80";  // a length of 32 bits follows
  for (const int shift : {24, 16, 8, 0}) encoded += static_cast<char>(bytes.size() >> shift);
  return encoded + std::string(bytes);
}

}  // namespace

RedisSource::RedisSource(Events& events, Rng rng, std::vector<std::string> keys,
                         std::vector<Range> ranges)
    : events_(events),
      rng_(rng),
      streams_(events, rng_.fork(), *this),
      keys_(std::move(keys)),
      ranges_(std::move(ranges)) {
  saved_settings_ = {{"min-replicas-to-write", "0"},
                     {"min-replicas-max-lag", rng_.chance(0.2) ? "0" : "10"},
                     {"repl-backlog-size", rng_.chance(0.5) ? "300" : "1048576"},
                     {"maxmemory-policy", "noeviction"},
                     {"databases", "16"}};
  restart();
  tick();
}

std::string RedisSource::value(const std::string& key) const {
  std::string all;
  for (const Write& write : data_) all += write.key == key ? write.part : "";
  return all;
}

// Returns the data as an RDB file. Its checksum is zero, which in RDB means "not computed".
std::string RedisSource::snapshot() const {
  std::string file = "REDIS0010" + (data_.empty() ? "" : std::string("\xfe\0", 2));
  for (const std::string& key : keys_) {
    if (const std::string all = value(key); !all.empty())
      file += '\0' + rdb_string(key) + rdb_string(all);
  }
  return file + documents().in_snapshot() + "\xff" + std::string(8, '\0');
}

void RedisSource::fail_over(std::uint64_t kept_offset) {
  close_connections();
  // Lose the newest writes, but only if `repl-backlog-size` was raised. The import tool accepts
  // such a loss only from a promoted replica, which it recognizes by a backlog that begins before
  // the failover. The initial 300 bytes are too few for that, so the tool would reject the source.
  const bool has_large_backlog = settings_.at("repl-backlog-size") != "300";
  while (has_large_backlog && data_.size() > 1 && data_.back().offset >= kept_offset) {
    backlog_.resize(backlog_.size() - (offset_ - data_.back().offset));
    offset_ = data_.back().offset;
    data_.pop_back();
  }
  fork_offset_ = offset_;
  earlier_history_ = std::exchange(history_, fmt::format("{:040x}", rng_.seed()));
}

void RedisSource::hang(Duration time) {
  hangs_until_ = std::max(hangs_until_, events_.now() + time);
}

void RedisSource::close_connections() {
  streams_.node_died(NodeId(1), true);
  peers_.clear();
}

void RedisSource::restart() {
  close_connections();
  settings_ = saved_settings_;
  data_.clear();
  earlier_history_ = std::string(40, '0');
  fork_offset_.reset();
  backlog_.clear();
  offset_ = 0;
  paused_until_ = hangs_until_ = {};
  history_ = fmt::format("{:040x}", rng_.seed());
}

bool RedisSource::stream_accepted(NodeId /*node*/, StreamId id) {
  return peers_.try_emplace(id).second;
}

void RedisSource::stream_received(NodeId /*node*/, StreamId id, std::string_view bytes) {
  const auto peer = peers_.find(id);
  if (peer == peers_.end()) return;
  peer->second.parser.feed(bytes);
  serve();
}

void RedisSource::stream_closed(NodeId /*node*/, StreamId id) {
  if (const auto peer = peers_.find(id); peer != peers_.end()) peer->second.is_closed = true;
  serve();
}

void RedisSource::tick() {
  events_.after(rng_.mostly_low(1ms, 500ms), kSourceTick, [this] { tick(); });
  if (events_.now() < hangs_until_) return;
  serve();
  try_write();
  if (rng_.chance(0.05) && !is_paused() && count_replicas() > 0) propagate({"PING"});
}

std::uint64_t RedisSource::count_replicas() const {
  return static_cast<std::uint64_t>(
      std::ranges::count(peers_ | std::views::values, true, &Peer::is_replica));
}

bool RedisSource::refuses_writes() const {
  return settings_.at("min-replicas-max-lag") != "0" &&
         count_replicas() < std::stoull(settings_.at("min-replicas-to-write"));
}

// Makes one write of the built-in client, if Redis would accept it now.
//
// During CLIENT PAUSE, the write is skipped, although Redis would queue it. A new write after the
// pause tests the same thing, because Redis checks both against `min-replicas-to-write` only then.
void RedisSource::try_write() {
  if (refuses_writes() || is_paused()) return;
  ++writes_;
  data_.push_back(
      {keys_.at(writes_ % keys_.size()), fmt::format("s{},", writes_), offset_, documents()});
  Write& write = data_.back();
  if (has_json_module_) propagate({"MULTI"});
  propagate({"APPEND", write.key, write.part});
  if (!has_json_module_) return;
  propagate(write.documents.write(write.key, writes_, rng_));
  propagate({"EXEC"});
}

void RedisSource::propagate(const Words& words) {
  std::string bytes;
  resp::write_request(words, bytes);
  offset_ += bytes.size();
  backlog_ += bytes;
  const std::size_t kept = std::stoull(settings_.at("repl-backlog-size"));
  backlog_.erase(0, backlog_.size() - std::min(backlog_.size(), kept));
  for (const auto& [id, peer] : peers_) {
    if (peer.is_replica) streams_.send_to_client(id, bytes);
  }
}

void RedisSource::serve() {
  if (events_.now() < hangs_until_) return;
  for (auto& [id, peer] : peers_) {
    while (peer.parser.next() == resp::RequestParser::Event::kCommand) {
      const auto args = peer.parser.args();
      // Simulate a busy server, where another client may write between any two commands of the
      // tool.
      if (!peer.is_replica && rng_.chance(0.5)) try_write();
      const std::string reply = execute(id, Words(args.begin(), args.end()));
      if (!reply.empty()) streams_.send_to_client(id, reply);
    }
  }
  std::erase_if(peers_, [](const auto& peer) { return peer.second.is_closed; });
}

std::string RedisSource::execute(StreamId id, const Words& words) {
  const std::string command = name_of(words, 1);
  const std::string subcommand = name_of(words, 2);
  if (command == "ping") return "+PONG\r\n";
  if (command == "info") return bulk_reply(info());
  if (command == "psync") return synchronize(peers_.at(id), words);
  if (command == "config") return configure(words);
  if (command == "client") return execute_client(id, words);
  if (subcommand == "replconf ack") {
    peers_.at(id).acknowledged = std::stoull(words.at(2));
    return {};
  }
  if (command == "replconf" || command == "select") return kOkReply;
  if (subcommand == "acl list") return "*1\r\n" + bulk_reply("user default on nopass ~* &* +@all");
  if (command == "dump" || command == "pexpiretime" || command == "type")
    return documents().answer(command, words.at(1));
  if (command == "cluster") return describe_cluster(subcommand);
  return "-ERR unknown command '" + words[0] + "'\r\n";
}

std::string RedisSource::describe_cluster(const std::string& subcommand) const {
  if (ranges_.empty()) return "-ERR This instance has cluster support disabled\r\n";
  if (subcommand == "cluster info") {
    std::set<std::string> masters;
    for (const Range& range : ranges_) masters.insert(range.master.host);
    return bulk_reply(fmt::format("cluster_state:ok\r\ncluster_size:{}\r\n", masters.size()));
  }
  if (subcommand == "cluster nodes")
    return bulk_reply(history_ + " :0@0 myself,master -" + (is_moving_ ? " [7->-new]\n" : "\n"));
  std::string reply = fmt::format("*{}\r\n", ranges_.size());
  for (const auto& [first, last, master] : ranges_) {
    reply += fmt::format("*3\r\n:{}\r\n:{}\r\n*2\r\n{}:{}\r\n", first, last,
                         bulk_reply(master.host), master.port);
  }
  return reply;
}

std::string RedisSource::execute_client(StreamId id, const Words& words) {
  const std::string subcommand = name_of(words, 2);
  if (subcommand == "client id") return fmt::format(":{}\r\n", id);
  if (subcommand == "client list") {
    std::string lines;
    for (const auto& [other, peer] : peers_) {
      lines +=
          fmt::format("id={} name={} flags={}\n", other, peer.name, peer.is_replica ? 'S' : 'N');
    }
    return bulk_reply(lines);
  }
  if (subcommand == "client kill") {  // supports only CLIENT KILL ID
    const auto victim = peers_.find(std::stoull(words.at(3)));
    if (victim == peers_.end()) return ":0\r\n";
    victim->second.parser = resp::RequestParser();
    victim->second.is_closed = true;
    streams_.close_by_node(victim->first);
    return ":1\r\n";
  }
  if (subcommand == "client setname") peers_.at(id).name = words.at(2);
  if (subcommand == "client unpause") paused_until_ = {};
  if (subcommand == "client pause") {
    const std::chrono::milliseconds time(std::stoll(words.at(2)));
    paused_until_ = std::max(paused_until_, events_.now() + time);
  }
  return kOkReply;
}

std::string RedisSource::synchronize(Peer& peer, const Words& words) {
  const std::uint64_t has = std::stoull(words.at(2)) - 1;
  const bool is_known =
      words[1] == history_ || (words[1] == earlier_history_ && has <= fork_offset_);
  if (is_known && has <= offset_ && offset_ - has <= backlog_.size()) {
    peer.is_replica = true;
    return "+CONTINUE " + history_ + "\r\n" + backlog_.substr(backlog_.size() - (offset_ - has));
  }
  const std::string file = snapshot();
  peer.is_replica = true;
  return fmt::format("+FULLRESYNC {} {}\r\n\n${}\r\n{}", history_, offset_, file.size(), file);
}

std::string RedisSource::configure(const Words& words) {
  const std::string subcommand = name_of(words, 2);
  if (subcommand == "config rewrite") saved_settings_ = settings_;
  if (subcommand == "config set") {
    for (std::size_t i = 2; i < words.size(); i += 2) settings_[words[i]] = words.at(i + 1);
  }
  if (subcommand != "config get") return kOkReply;
  Words pairs;
  for (const auto& [name, value] : settings_) {
    if (words.at(2) == name || words.at(2) == "*") pairs.insert(pairs.end(), {name, value});
  }
  std::string reply = fmt::format("*{}\r\n", pairs.size());
  for (const std::string& word : pairs) reply += bulk_reply(word);
  return reply;
}

// Returns the reply to INFO. It always has all sections, whichever one was asked for.
std::string RedisSource::info() const {
  std::string text = fmt::format(
      "# Server\r\nredis_version:7.0.15\r\nredis_mode:standalone\r\nrun_id:{0}\r\n"
      "# Persistence\r\nloading:0\r\nrdb_last_bgsave_status:ok\r\n"
      "# Replication\r\nrole:master\r\nconnected_slaves:{1}\r\nmaster_replid:{0}\r\n"
      "master_replid2:{2}\r\nmaster_repl_offset:{3}\r\nsecond_repl_offset:{4}\r\n"
      "repl_backlog_first_byte_offset:{5}\r\n",
      history_, count_replicas(), earlier_history_, offset_,
      fork_offset_ ? std::to_string(*fork_offset_ + 1) : "-1", offset_ - backlog_.size() + 1);
  for (std::size_t number = 0; const Peer& peer : peers_ | std::views::values) {
    if (!peer.is_replica) continue;
    text += fmt::format("slave{}:ip=10.0.0.9,port=0,state=online,offset={},lag=0\r\n", number++,
                        peer.acknowledged);
  }
  if (has_json_module_) text += "# Modules\r\nmodule:name=json,ver=10002,api=1\r\n";
  text += fmt::format("# Cluster\r\ncluster_enabled:{:d}\r\n# Keyspace\r\n", !ranges_.empty());
  return text + (data_.empty() ? "" : "db0:keys=1,expires=0,avg_ttl=0\r\n");
}

}  // namespace holdfast::sim
