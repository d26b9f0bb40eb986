#include "kv/commands/handlers.hpp"

namespace holdfast::kv {
namespace {

Reply publish(const Execution& execution, Args args, bool is_sharded) {
  execution.notifier.published(args[1], args[2], is_sharded);
  return {Reply::Receivers{std::string(args[1]), is_sharded}};
}

}  // namespace

Reply do_publish(Execution& execution, Args args) {
  return publish(execution, args, false);
}

Reply do_spublish(Execution& execution, Args args) {
  return publish(execution, args, true);
}

// The node that got CONFIG SET has checked the letters. A node with a newer version may know more.
Reply do_set_key_events(Execution& execution, Args args) {
  const auto setting = EventSetting::parse(args[1]);
  if (!setting) return Reply::error("ERR unknown class of keyspace events");
  execution.notifier.setting = *setting;
  return Reply::ok();
}

}  // namespace holdfast::kv
