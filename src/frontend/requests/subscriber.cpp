#include "frontend/requests/subscriber.hpp"

#include <algorithm>
#include <utility>

#include "frontend/core/text.hpp"
#include "frontend/replies/push.hpp"
#include "frontend/replies/reply_writer.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using TopicKind = Subscriptions::Kind;

bool begins(const LocalCommand& command) {
  return command.spec.channels != kv::Channels::kNone;
}

}  // namespace

// A subscription begins with a linearizable read. When the read is answered, this node has applied
// every message that was published before the client subscribed, and so delivers exactly the later
// ones.
Verdict Subscriber::run(const LocalCommand& command, kv::Args args) {
  c_.note_command(command.spec);
  if (auto refusal = refuse_long_pattern(command, args)) {
    return c_.reject(command.spec.name, std::move(*refusal));
  }
  // The messages of a sentinel don't come from the log.
  if (!begins(command) || c_.services.is_sentinel()) {
    c_.next_form();
    c_.send(change_subscriptions(command, args));
    c_.count_executed(command.spec, Duration(), Reply::ok());
    return Verdict::done();
  }
  ReplyQueue::Form form = c_.next_form();
  form.silent = true;  // finish() answers by messages
  const auto request = c_.expect(ReplyQueue::Path::kRead, form, command.spec, args);
  c_.out.replies.purpose_of(request).kind =
      ReplyQueue::Subscribe{&command, {args.begin(), args.end()}};
  c_.earlier.changes_context = true;
  c_.read_anything(request);
  return Verdict::done();
}

void Subscriber::finish(const ReplyQueue::Subscribe& subscribe, const Reply& reply) {
  const auto words = views(subscribe.words);
  // The slot of a channel may have moved during the read.
  const auto refusal = reply.is_error()   ? std::optional(reply)
                       : is_of_shards(c_) ? refuse_local_on_shards(c_, resolve(words))
                                          : std::nullopt;
  if (!refusal) return c_.send(change_subscriptions(*subscribe.command, words));
  std::string error;
  write_reply(*refusal, c_.client.protocol, error);
  c_.send(error);
}

std::optional<Reply> Subscriber::refuse_long_pattern(const LocalCommand& command, kv::Args args) {
  const auto is_long = [](std::string_view word) { return word.size() > kv::Glob::kBytesMax; };
  if (command.spec.channels != kv::Channels::kAllArePatterns || std::ranges::none_of(args, is_long))
    return std::nullopt;
  return longer_than("pattern", kv::Glob::kBytesMax);
}

// Replies and messages reach a connection in the order of the log. So the subscriptions change
// exactly at the transaction's place. As in Redis, the confirmations stand in the array in place of
// their command's reply, even if there are several of them.
void Subscriber::finish(const ReplyQueue::Exec& exec, Reply reply) {
  c_.services.shared.subscriptions.set_pending(c_.client.id, false);
  std::string out;
  const auto write = [&](Reply& item) {
    count_receivers(item);
    if (!exec.form.silent) write_reply(item, c_.client.protocol, out);
  };
  if (auto* items = std::get_if<Reply::Array>(&reply.value)) {
    changes_ = std::make_unique<SubscriptionChanges>();
    if (!exec.form.silent) resp::ReplyWriter(out, c_.client.protocol).array(items->size());
    for (std::size_t position = 0; position < items->size(); ++position) {
      Reply& item = (*items)[position];
      if (const auto deferred = exec.deferred.find(position); deferred != exec.deferred.end()) {
        const auto args = views(deferred->second.words);
        const LocalCommand& command = *deferred->second.local;
        if (command.kind == LocalCommand::Kind::kSubscribe) {
          out += change_subscriptions(command, args, position);
          c_.count_executed(command.spec, Duration(), Reply::ok());
          continue;
        }
        item = c_.execute_local(command, args);
      }
      write(item);
    }
  } else {
    write(reply);
  }
  c_.out.replies.put_message(out, c_.out.bytes.text());
}

std::string Subscriber::change_subscriptions(const LocalCommand& command, kv::Args args,
                                             std::size_t position) {
  Subscriptions& subscriptions = c_.services.shared.subscriptions;
  const TopicKind kind = command.topic;
  kv::Args names = args.subspan(1);
  if (begins(command) && !subscriptions.has_room_for(kind, names, subscription_bytes_max(c_))) {
    return "-" +
           resp::error_text(resp::ErrorCode::kOutOfMemory,
                            {"the subscriptions need more memory than --maxmemory-clients"}) +
           "\r\n";
  }
  const auto all =
      names.empty() ? subscriptions.names_of(c_.client.id, kind) : Subscriptions::Names();
  const std::vector<std::string_view> every(all.begin(), all.end());
  if (names.empty()) names = every;
  std::string confirmations;
  for (const std::string_view name : names) {
    if (changes_ && subscriptions.has(c_.client.id, kind, name) != begins(command)) {
      changes_->add(position, kind, name, begins(command));
    }
    begins(command) ? subscriptions.add(c_.client.id, kind, name)
                    : subscriptions.remove(c_.client.id, kind, name);
    confirm(command, name, confirmations);
  }
  if (names.empty()) confirm(command, std::nullopt, confirmations);
  c_.executor->listening_changed(command, names);
  return confirmations;
}

// [command, name, number of the client's subscriptions]. As in Redis, channels and patterns are
// counted together.
void Subscriber::confirm(const LocalCommand& command, std::optional<std::string_view> name,
                         std::string& out) const {
  const auto [channels, patterns, shard_channels] =
      c_.services.shared.subscriptions.counts_of(c_.client.id);
  const bool is_sharded = command.topic == TopicKind::kShardChannel;
  resp::ReplyWriter writer(out, c_.client.protocol);
  writer.push(3);
  writer.bulk(command.spec.name);
  name ? writer.bulk(*name) : writer.null();
  writer.integer(static_cast<std::int64_t>(is_sharded ? shard_channels : channels + patterns));
}

void Subscriber::leave_shard_channel(std::string_view channel) {
  const std::array<std::string_view, 2> words{"sunsubscribe", channel};
  c_.send(change_subscriptions(*resolve(words).local, words));
}

// Called when the reply has its place among the messages. So the client is told about each change
// that the reply does not contain, and is told after the reply.
void Subscriber::remember_keys(const kv::KeyNames& keys) {
  if (!c_.client.tracking.is_on || c_.client.tracking.broadcasts) return;
  for (const std::string& key : keys) c_.services.shared.tracking.remember(c_.client.id, key);
}

void Subscriber::count_receivers(Reply& reply) const {
  if (auto* items = std::get_if<Reply::Array>(&reply.value)) {
    for (Reply& item : *items) count_receivers(item);
  }
  const auto* wanted = std::get_if<Reply::Receivers>(&reply.value);
  if (wanted == nullptr) return;
  std::int64_t count = 0;
  c_.services.shared.subscriptions.for_each_receiver(
      wanted->channel, wanted->is_sharded, [&](std::uint64_t client, auto) {
        if (!c_.client.cluster_aware || !is_far_client(client)) ++count;
      });
  if (!c_.client.cluster_aware) {
    count += static_cast<std::int64_t>(c_.services.machine.subscribers().receivers(
        wanted->channel, wanted->is_sharded, c_.settings.node));
  }
  reply = Reply::integer(count);
}

}  // namespace holdfast::frontend
