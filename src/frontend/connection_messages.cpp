// Messages that no request has asked for: those of channels (SUBSCRIBE) and those for the client's
// own cache (CLIENT TRACKING).

#include <algorithm>
#include <array>
#include <utility>

#include "frontend/connection.hpp"
#include "frontend/reply_writer.hpp"
#include "frontend/text.hpp"
#include "kv/core/key_positions.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;
using TopicKind = Subscriptions::Kind;

// The channel from which a client with RESP2 gets the messages for its cache.
constexpr std::string_view kInvalidations = "__redis__:invalidate";

constexpr bool begins(std::string_view command) {
  return command.find("unsub") == std::string_view::npos;
}

constexpr TopicKind kind_of(std::string_view command) {
  if (command.starts_with('p')) return TopicKind::kPattern;
  const bool is_sharded = command == "ssubscribe" || command == "sunsubscribe";
  return is_sharded ? TopicKind::kShardChannel : TopicKind::kChannel;
}

}  // namespace

// A subscription begins with a linearizable read. When the read is answered, this node has applied
// every message that was published before the client subscribed, and so delivers exactly the later
// ones.
bool Connection::run_subscribe(const LocalCommand& command, kv::Args args) {
  const std::string_view name = command.spec.name;
  client_.last_command = name;
  if (!begins(name)) {
    next_form();
    send(now_, change_subscriptions(name, args.subspan(1)));
    services_.shared.statistics.answered(now_, name, Duration(), Reply::ok());
    return true;
  }
  if (auto refusal = refuse_long_pattern(name, args))
    return reject(name, std::move(*refusal)), true;
  subscribing_.assign(args.begin() + 1, args.end());
  ReplyQueue::Form form = next_form();
  form.silent = true;  // finish_subscribe() answers by messages
  const auto request = replies_.expect(ReplyQueue::Path::kRead, form, request_bytes(args), name);
  constexpr std::array<std::string_view, 1> kAnyRead{"dbsize"};
  services_.replica.submit({client_.id, request}, Read{kAnyRead});
  return true;
}

void Connection::finish_subscribe(std::string_view command, const Reply& reply) {
  const auto names = std::exchange(subscribing_, {});
  if (reply.is_error()) {
    std::string error;
    write_reply(reply, client_.protocol, error);
    return send(now_, error);
  }
  send(now_, change_subscriptions(command, views(names)));
}

std::optional<Reply> Connection::refuse_long_pattern(std::string_view command, kv::Args args) {
  const auto is_long = [](std::string_view word) { return word.size() > kv::Glob::kBytesMax; };
  if (command != "psubscribe" || std::ranges::none_of(args, is_long)) return std::nullopt;
  return Reply::error("ERR pattern is longer than the limit of " +
                      std::to_string(kv::Glob::kBytesMax) + " bytes");
}

// Replies and messages reach a connection in the order of the log. So the subscriptions change
// exactly at the transaction's place. As in Redis, the confirmations stand in the array in place of
// their command's reply, even if there are several of them.
void Connection::finish_subscribing_exec(const PendingExec& exec, Reply reply) {
  services_.shared.subscriptions.set_pending(client_.id, false);
  replies_.complete(exec.request, Reply::null());  // is not sent
  std::string out;
  const auto write = [&](Reply& item) {
    count_receivers(item);
    if (!exec.form.silent) write_reply(item, client_.protocol, out);
  };
  if (auto* items = std::get_if<Reply::Array>(&reply.value)) {
    subscription_changes_ = std::make_unique<SubscriptionChanges>();
    if (!exec.form.silent) resp::ReplyWriter(out, client_.protocol).array(items->size());
    for (std::size_t position = 0; position < items->size(); ++position) {
      Reply& item = (*items)[position];
      if (const auto deferred = exec.deferred.find(position); deferred != exec.deferred.end()) {
        const auto args = views(deferred->second);
        const LocalCommand& command = *find_local(args[0]);
        if (command.kind == LocalKind::kSubscribe) {
          out += change_subscriptions(command.spec.name, kv::Args(args).subspan(1), position);
          services_.shared.statistics.answered(now_, command.spec.name, Duration(), Reply::ok());
          continue;
        }
        item = execute_local(command, args);
      }
      write(item);
    }
  } else {
    write(reply);
  }
  replies_.put_message(out, output_);
  // The user may have lost the right to a channel while the transaction was on its way.
  if (exec.request < rights_changed_at_) users_changed(now_);
}

std::string Connection::change_subscriptions(std::string_view command, kv::Args names,
                                             std::size_t position) {
  Subscriptions& subscriptions = services_.shared.subscriptions;
  const TopicKind kind = kind_of(command);
  const auto all =
      names.empty() ? subscriptions.names_of(client_.id, kind) : Subscriptions::Names();
  const std::vector<std::string_view> every(all.begin(), all.end());
  if (names.empty()) names = every;
  std::string confirmations;
  for (const std::string_view name : names) {
    if (subscription_changes_ && subscriptions.has(client_.id, kind, name) != begins(command)) {
      subscription_changes_->add(position, kind, name, begins(command));
    }
    begins(command) ? subscriptions.add(client_.id, kind, name)
                    : subscriptions.remove(client_.id, kind, name);
    confirm(command, name, confirmations);
  }
  if (names.empty()) confirm(command, std::nullopt, confirmations);
  return confirmations;
}

// [command, name, number of the client's subscriptions]. As in Redis, channels and patterns are
// counted together.
void Connection::confirm(std::string_view command, std::optional<std::string_view> name,
                         std::string& out) const {
  const auto [channels, patterns, shard_channels] =
      services_.shared.subscriptions.counts_of(client_.id);
  const bool is_sharded = kind_of(command) == TopicKind::kShardChannel;
  resp::ReplyWriter writer(out, client_.protocol);
  writer.push(3);
  writer.bulk(command);
  name ? writer.bulk(*name) : writer.null();
  writer.integer(static_cast<std::int64_t>(is_sharded ? shard_channels : channels + patterns));
}

// RESP2 has no pushes. So after SUBSCRIBE, a client could not tell replies from messages.
std::optional<Reply> Connection::refuse_subscriber(const kv::CommandSpec& spec) const {
  const bool may_be_mixed =
      client_.protocol == resp::Protocol::kResp3 || (spec.flags & kv::flag::kForSubscribers) != 0;
  if (may_be_mixed || !services_.shared.subscriptions.has_client(client_.id)) return std::nullopt;
  return Reply::error("ERR Can't execute '" + std::string(spec.name) +
                      "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                      "in this context");
}

void Connection::push(Instant now, kv::Args parts) {
  std::string message;
  resp::ReplyWriter writer(message, client_.protocol);
  writer.push(parts.size());
  for (const std::string_view part : parts) writer.bulk(part);
  send(now, message);
}

void Connection::invalidate(Instant now, kv::Args keys, bool is_redirected) {
  const bool has_pushes = client_.protocol == resp::Protocol::kResp3;
  const bool gets_message = is_redirected && services_.shared.subscriptions.has_client(client_.id);
  if (!has_pushes && !gets_message) return;
  std::string message;
  resp::ReplyWriter writer(message, client_.protocol);
  if (has_pushes) {
    writer.push(2);
    writer.bulk("invalidate");
  } else {
    writer.push(3);
    writer.bulk("message");
    writer.bulk(kInvalidations);
  }
  keys.empty() ? writer.null() : writer.array(keys.size());
  for (const std::string_view key : keys) writer.bulk(key);
  send(now, message);
}

void Connection::redirect_broke(Instant now) {
  if (std::exchange(client_.tracking.has_broken_redirect, true)) return;
  if (client_.protocol != resp::Protocol::kResp3) return;
  std::string message;
  resp::ReplyWriter writer(message, client_.protocol);
  writer.push(2);
  writer.bulk("tracking-redir-broken");
  writer.integer(static_cast<std::int64_t>(client_.tracking.redirect));
  send(now, message);
}

void Connection::send(Instant now, const std::string& message) {
  if (client_.closing || overflowed_) return;
  now_ = now;
  replies_.put_message(message, output_);
  close_if_slow();
}

void Connection::close_if_slow() {
  const Tunables& tunables = services_.shared.statistics.tunables;
  const bool subscribes = services_.shared.subscriptions.has_client(client_.id);
  const OutputLimit& limit = subscribes ? tunables.subscriber_output : tunables.normal_output;
  const std::size_t unread = sending_bytes_ + output_.size() + replies_.reply_bytes();
  if (limit.bytes_max != 0 && unread > limit.bytes_max) return close_as_slow(unread);
  if (limit.bytes_slow == 0 || unread <= limit.bytes_slow) return slow_since_.reset();
  if (!slow_since_) slow_since_ = now_;
  const auto slow_time = std::chrono::duration_cast<std::chrono::seconds>(now_ - *slow_since_);
  if (static_cast<std::uint64_t>(slow_time.count()) >= limit.slow_seconds) close_as_slow(unread);
}

void Connection::note_read_keys(std::uint64_t request, kv::Args args) {
  const kv::CommandSpec* spec = kv::find_command(args);
  if (spec == nullptr) return;
  const kv::KeyedCommand keyed = kv::keyed_command(*spec, args);
  if (keyed.spec == nullptr) return;
  // The keys that a script reads are only known after it has run.
  const bool is_script = (keyed.spec->flags & kv::flag::kRunsScript) != 0;
  if (!is_script && keyed.spec->is_write()) return;
  kv::KeyNames& keys = caching_[request];
  if (is_script) return;
  kv::for_each_key(*keyed.spec, keyed.args, [&](std::size_t at) { keys.emplace(keyed.args[at]); });
}

// Called when the reply has its place among the messages. So the client is told about each change
// that the reply does not contain, and is told after the reply.
void Connection::remember_keys(const kv::KeyNames& keys) {
  if (!client_.tracking.is_on || client_.tracking.broadcasts) return;
  for (const std::string& key : keys) services_.shared.tracking.remember(client_.id, key);
}

void Connection::count_receivers(Reply& reply) const {
  if (auto* items = std::get_if<Reply::Array>(&reply.value)) {
    for (Reply& item : *items) count_receivers(item);
  }
  const auto* wanted = std::get_if<Reply::Receivers>(&reply.value);
  if (wanted == nullptr) return;
  std::int64_t count = 0;
  services_.shared.subscriptions.for_each_receiver(wanted->channel, wanted->is_sharded,
                                                   [&](auto, auto) { ++count; });
  reply = Reply::integer(count);
}

}  // namespace holdfast::frontend
