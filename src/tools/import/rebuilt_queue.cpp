#include "tools/import/rebuilt_queue.hpp"

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "kv/request/command_table.hpp"
#include "tools/import/rebuild_commands.hpp"

namespace holdfast::tools::importing {
namespace {

// Returns the type of the list or stream to which this command adds elements.
std::optional<kv::Type> queue_built_by(std::string_view name, Args args) {
  if (name == "rpush") return kv::Type::kList;
  if (name == "xadd" && kv::parse_stream_id(args[2])) return kv::Type::kStream;
  if (name != "import|append" || args[4].empty()) return std::nullopt;
  const auto type = kv::holdfast_type_of(static_cast<unsigned char>(args[4][0]));
  return type && is_queue(*type) ? type : std::nullopt;
}

}  // namespace

bool RebuiltQueue::take(Args args) {
  if (is_declined_) return false;
  const kv::Call call = kv::parse_call(args);
  const std::string_view name = call.is_valid() && !call.once ? call.row->name : "";
  if (!digest_) {
    if (name == "del" || name == "unlink") return true;
    const std::optional<kv::Type> type = queue_built_by(name, args);
    is_declined_ = !type;
    if (is_declined_) return false;
    digest_.emplace(*type);
  }
  has_failed_ = has_failed_ || !add(name, args);
  return true;
}

bool RebuiltQueue::add(std::string_view name, Args args) {
  if (name == "persist") {
    expires_ms_ = 0;
    return true;
  }
  if (name == "pexpireat") {
    const auto ms = parse_unsigned<std::uint64_t>(args[2]);
    expires_ms_ = std::max<std::uint64_t>(ms.value_or(0), 1);
    return ms && args.size() == 3;
  }
  if (name == "import|append") return add_part(args);
  if (digest_->type() == kv::Type::kStream) return add_to_stream(name, args);
  if (name != "rpush") return false;
  for (const std::string_view element : args.subspan(2)) digest_->add_element(element);
  return true;
}

bool RebuiltQueue::add_part(Args args) {
  const unsigned version = parse_unsigned<unsigned>(args[2]).value_or(0);
  const auto part = kv::load_rdb_value({}, args[4], version, INT32_MAX);
  if (!part) return part.error() == kv::DumpError::kEmpty;
  if ((*part)->type() != digest_->type()) return false;
  digest_->add_elements((*part)->content());
  const auto* stream = kv::find_in<collection::Stream>((*part)->content());
  if (stream == nullptr) return true;
  groups_.last_id = stream->last_id;
  for (const auto& [name, added] : stream->groups) {
    collection::ConsumerGroup& group = groups_.groups[name];
    group.last_delivered = added.last_delivered;
    added.visit_pending(0, added.pending(), [&](const collection::ConsumerGroup::Pending& pending) {
      group.set_consumer({pending.consumer});
      group.set_pending(pending);
    });
  }
  return true;
}

// An export removes only placeholders; see StreamCommands. If XDEL or XTRIM removes another entry,
// the digest matches no stream, so the key counts as a conflict.
bool RebuiltQueue::add_to_stream(std::string_view name, Args args) {
  const auto id_at = [&](std::size_t at) { return kv::parse_stream_id(args[at]); };
  if (name == "xadd" && id_at(2) > groups_.last_id && args.size() % 2 == 1) {
    groups_.last_id = *id_at(2);
    digest_->add_entry(groups_.last_id, args.subspan(3));
  } else if (name == "xsetid" && id_at(2)) {
    groups_.last_id = *id_at(2);
  } else if ((name == "xgroup|create" || name == "xgroup|setid") && id_at(4)) {
    groups_.groups[std::string(args[3])].last_delivered = *id_at(4);
  } else if (name == "xclaim" && id_at(5)) {
    collection::ConsumerGroup& group = groups_.groups[std::string(args[2])];
    group.set_consumer({args[3]});
    group.set_pending({*id_at(5), args[3]});
  } else if (name == "xdel") {
    const auto ids = kv::parse_stream_ids(args.subspan(2));
    if (!ids) return false;
    for (const collection::StreamId id : *ids) digest_->remove_entry(id, kPlaceholderFields);
  } else if (name == "xtrim" && args.size() == 4 && kv::same_word(args[2], "maxlen")) {
    const auto length = parse_unsigned<std::uint64_t>(args[3]);
    return length && trim_placeholders(*length);
  } else {
    return name == "xgroup|createconsumer";
  }
  return true;
}

// The placeholders before the first entry have the lowest pending ids.
bool RebuiltQueue::trim_placeholders(std::uint64_t length) {
  for (const collection::StreamId id : pending_ids_of(groups_)) {
    if (digest_->count() > length) digest_->remove_entry(id, kPlaceholderFields);
  }
  return digest_->count() <= length;
}

std::optional<DumpedKey> RebuiltQueue::finish(std::uint64_t now_ms) {
  RebuiltQueue queue = std::exchange(*this, {});
  if (!queue.digest_) return std::nullopt;
  if (queue.has_failed_) return DumpedKey{.error = "a command builds no value"};
  if (queue.expires_ms_ != 0 && queue.expires_ms_ <= now_ms) return DumpedKey{};
  if (queue.digest_->type() == kv::Type::kStream) queue.digest_->set_groups(queue.groups_);
  return DumpedKey{.expires_ms = queue.expires_ms_, .digest = queue.digest_};
}

}  // namespace holdfast::tools::importing
