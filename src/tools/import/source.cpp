#include "tools/import/source.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace holdfast::tools::importing {
namespace {

constexpr Duration kSentinelTime = std::chrono::seconds(3);

// A user may lack the right to a command that only informs, and a hosted server may hide it.
resp::Value ask_if_allowed(Link& server, const Words& words) {
  resp::Value reply = server.call(words);
  if (const std::string* error = error_in(reply)) {
    const resp::ErrorRow& row = resp::classify_error(*error);
    if (row.is_passing() || row.refuses_login()) server.throw_if_error(reply, words[0]);
  }
  return reply;
}

Address address_from(const std::string& host, std::uint64_t port) {
  return {host, static_cast<std::uint16_t>(port)};
}

}  // namespace

Position SourceInfo::position() const {
  return {info.text("master_replid"), info.number("master_repl_offset")};
}

bool SourceInfo::has_history(const std::string& id) const {
  return !id.empty() && (id == info.text("master_replid") || id == info.text("master_replid2"));
}

// It sends no PING, to which a server that can't save its data answers MISCONF.
SourceInfo ask_about(Link& server) {
  const resp::Value info = ask_if_allowed(server, {"INFO"});
  SourceInfo about{
      .info = Fields::of_info(info),
      .is_empty = text_in(info).contains("# Keyspace") && !text_in(info).contains(":keys=")};
  if (about.info.number("loading") != 0) throw LinkLost(server.name() + " is loading its data");
  if (about.is_replica() && about.is_empty && about.info.text("master_link_status") != "up") {
    throw LinkLost(server.name() + " is an empty replica without a link to its master");
  }
  if (about.info.text("cluster_enabled") != "0") {
    const Fields cluster = Fields::of_info(ask_if_allowed(server, {"CLUSTER", "INFO"}));
    about.is_shard = cluster.number("cluster_size") > 1;
    if (about.is_replica()) server.call({"READONLY"});  // otherwise it redirects all reads
  }
  if (const auto value = setting_of(server, kFenceSetting)) about.is_fenced = *value == kFenceValue;
  return about;
}

Source::Source(Environment& environment, Server named, const std::string& master)
    : environment_(&environment),
      named_(std::move(named)),
      server_(named_),
      master_(master),
      url_(server_.url() + (master.empty() ? "" : "#" + master)) {}

Link Source::connect() {
  if (!has_sentinel()) {
    // The login may be meant only for the master, because many sentinels have no password.
    const Server without_login{server_.address, {.tls = server_.access.tls}};
    Link link(*environment_, without_login);
    const Words login = server_.access.auth_command();
    const resp::Value welcome = login.empty() ? resp::Value() : link.call(login);
    const Fields about = Fields::of_info(link.call({"INFO", "server"}));
    if (about.text("redis_mode") != "sentinel" && about.text("server_mode") != "sentinel") {
      link.throw_if_error(welcome, "AUTH");
      if (master_.empty()) return link;
      throw Failure(link.name() +
                    " is no sentinel, or refuses INFO, so the URL can't name a master");
    }
    sentinels_.push_back(welcome.is_error() ? without_login : server_);
  }
  const Address master = ask_sentinels(*environment_).address;
  if (std::exchange(server_.address, master) != master) {
    environment_->notice(fmt::format("the sentinels name {} as the master {}", master.to_string(),
                                     in_quotes(master_)));
  }
  return {*environment_, server_};
}

// A server that fails to write the file only closes the connection.
File Source::receive_snapshot(ReplicaLink& replica) {
  try {
    return replica.receive_snapshot();
  } catch (const LinkLost&) {
    Link link(*environment_, server_);
    if (ask_about(link).info.text("rdb_last_bgsave_status") != "err") throw;
    throw NoSnapshot(
        "the source can't save a snapshot (after CONFIG SET repl-diskless-sync yes, it needs no "
        "disk for that)");
  }
}

Source::Master Source::ask_sentinels(Environment& environment) {
  for (std::size_t left = sentinels_.size();;) {
    try {
      Link sentinel(environment, sentinels_.front(), kSentinelTime);
      return ask_sentinel(sentinel);
    } catch (const LinkLost&) {
      std::ranges::rotate(sentinels_, sentinels_.begin() + 1);
      if (--left == 0) throw;
    }
  }
}

Source::Master Source::ask_sentinel(Link& sentinel) {
  const auto masters = Fields::of_rows(sentinel.demand({"SENTINEL", "MASTERS"}, kSentinelTime));
  Words names;
  for (const Fields& master : masters) names.push_back(master.text("name"));
  if (master_.empty() && names.size() == 1) master_ = names.front();
  const auto at = static_cast<std::size_t>(std::ranges::find(names, master_) - names.begin());
  if (at == names.size()) {
    throw Failure(fmt::format("{} is a sentinel, and watches {}. Name a master as in {}#NAME",
                              sentinel.name(),
                              names.empty() ? "nothing" : fmt::to_string(fmt::join(names, ", ")),
                              sentinels_.front().url()));
  }
  const resp::Value peers = sentinel.call({"SENTINEL", "SENTINELS", master_}, kSentinelTime);
  for (const Fields& peer : Fields::of_rows(peers)) {
    const Server other{address_from(peer.text("ip"), peer.number("port")), sentinels_[0].access};
    if (std::ranges::count(sentinels_, other.address, &Server::address) == 0) {
      sentinels_.push_back(other);
    }
  }
  // Unlike the list of masters, this reply names a promoted replica before the failover has ended.
  const resp::Value reply =
      sentinel.demand({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master_}, kSentinelTime);
  const auto& parts = items_in(reply);
  if (parts.size() != 2) throw LinkLost(sentinel.name() + " knows no address of the master");
  const std::string flags = masters[at].text("flags");
  return {address_from(text_in(parts[0]), number_in(parts[1]).value_or(0)),
          flags.contains("_down") || flags.contains("failover")};
}

bool Source::is_failing_over() {
  if (!has_sentinel()) return false;
  const Master master = ask_sentinels(*environment_);
  return master.is_in_doubt || master.address != server_.address;
}

// A master that hangs or is cut off keeps its connections, so only the sentinels tell of its end.
std::unique_ptr<Task> Source::watch_for_failover() const {
  if (!has_sentinel()) return nullptr;
  return environment_->spawn([source = *this](Environment& own) mutable {
    for (;;) {
      own.pause(std::chrono::seconds(1));
      try {
        if (source.ask_sentinels(own).address != source.server_.address) return;
      } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the master may still be well
      }
    }
  });
}

}  // namespace holdfast::tools::importing
