#include "kv/commands/rows.hpp"

namespace holdfast::kv {
namespace {

Reply publish(const Execution& execution, Args args, bool is_sharded) {
  execution.notifier.published(args[1], args[2], is_sharded);
  return {Reply::Receivers{std::string(args[1]), is_sharded}};
}

Reply do_publish(Execution& execution, Args args) {
  return publish(execution, args, false);
}

Reply do_spublish(Execution& execution, Args args) {
  return publish(execution, args, true);
}

}  // namespace

// clang-format off
constexpr Command kMessageCommands[] = {
    {.name = "publish", .arity = 3, .flags = kFast, .channels = Channels::kFirst, .run = do_publish,
     .categories = categories({"pubsub"}), .since = "2.0.0", .syntax = "channel message",
     .summary = "Sends a message through the log to subscribers at all nodes."},
    {.name = "spublish", .arity = 3, .flags = kFast,
     .reach = Reach::kChannels, .channels = Channels::kFirst,
     .run = do_spublish, .categories = categories({"pubsub"}), .since = "7.0.0",
     .syntax = "shardchannel message",
     .summary = "Like PUBLISH, for the subscribers of SSUBSCRIBE."},
};
// clang-format on
extern constexpr Rows kMessageRows{group::kPubsub, feature::kMessages, kMessageCommands};

}  // namespace holdfast::kv
