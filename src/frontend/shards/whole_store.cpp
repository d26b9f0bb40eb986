#include "frontend/shards/whole_store.hpp"

#include <algorithm>
#include <iterator>
#include <set>

#include "base/integer.hpp"
#include "base/prng.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "kv/commands/scan_page.hpp"
#include "kv/index/index_reads.hpp"
#include "kv/request/command_table.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

WholeStoreRequest::WholeStoreRequest(std::string_view command, kv::SlotMap owners)
    : owners_(std::move(owners)) {
  const auto words = kv::decoded_command(command);
  const kv::Call call = kv::parse_logged_call(words);
  name_ = call.row->name;
  if (name_ == "scan") {
    scan_slot_ = kv::slot_of_cursor(parse_unsigned<std::uint64_t>(call.args[1]).value_or(0));
    shards_ = {owners_.range_of(scan_slot_).owner};
    return;
  }
  if (kv::reads_indexes(*call.row)) search_ = command;
  if (!search_.empty() && kv::reads_only_definitions(*call.row)) {
    shards_ = {kHomeShard};
    return;
  }
  std::set<ShardId> shards;
  // Writes and searches include the home shard even if it owns no slots, because it has the
  // databases other than 0 and the newest index definitions.
  if (call.row->is_write() || !search_.empty()) shards.insert(kHomeShard);
  for (const kv::SlotRange& range : owners_.ranges()) shards.insert(range.owner);
  shards_.assign(shards.begin(), shards.end());
}

bool WholeStoreRequest::add(ShardId from, kv::Reply part) {
  senders_.push_back(from);
  is_refused_ |= static_cast<bool>(part.refusal());
  parts_.push_back(part.refusal() ? kv::Reply::null() : std::move(part));
  return parts_.size() == shards_.size();
}

kv::Reply WholeStoreRequest::outcome(const ConnectionContext& c, std::uint64_t request) {
  const auto error = std::ranges::find_if(parts_, [](const auto& part) { return part.is_error(); });
  if (error != parts_.end()) return std::move(*error);
  if (is_refused_) return kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder});
  if (!search_.empty()) {
    const auto words = kv::decoded_command(search_);
    const std::uint64_t work_max = c.services.machine.request_limits().work();
    return kv::merge_index_parts(kv::parse_logged_call(words), parts_, work_max, long_merge_);
  }
  if (name_ == "scan") return scan_page();
  if (name_ == "randomkey") return random_key(c, request);
  kv::Reply whole = std::move(parts_.front());
  for (kv::Reply& part : std::span(parts_).subspan(1)) {
    if (auto* sum = std::get_if<std::int64_t>(&whole.value))
      *sum += std::get<std::int64_t>(part.value);
    if (auto* all = std::get_if<kv::Reply::Array>(&whole.value))
      std::ranges::move(std::get<kv::Reply::Array>(part.value), std::back_inserter(*all));
  }
  return whole;
}

// Picks one of the shards' random keys, weighted by the key count that each shard last reported.
kv::Reply WholeStoreRequest::random_key(const ConnectionContext& c, std::uint64_t request) {
  Prng prng(Prng(c.services.process.unix_time_us() + c.client.id).next() + request);
  kv::Reply chosen = kv::Reply::null();
  std::uint64_t total = 0;
  for (std::size_t at = 0; at < parts_.size(); ++at) {
    if (parts_[at].is_null()) continue;
    const auto keys =
        std::max<std::uint64_t>(c.services.cluster.shard_status(senders_[at]).keys, 1);
    total += keys;
    if (prng.below(total) < keys) chosen = std::move(parts_[at]);
  }
  return chosen;
}

kv::Reply WholeStoreRequest::scan_page() {
  std::size_t end = scan_slot_;
  while (end < kSlotCount) {
    const kv::SlotRange& range = owners_.range_of(static_cast<std::uint16_t>(end));
    if (range.owner != shards_.front()) break;
    end = range.last + 1U;
  }
  if (end == kSlotCount) return std::move(parts_.front());
  const auto text_of = [](const kv::Reply& reply) {
    return std::get<kv::Reply::Bulk>(reply.value).bytes.view();
  };
  auto& page = std::get<kv::Reply::Array>(parts_.front().value);
  std::erase_if(std::get<kv::Reply::Array>(page.at(1).value),
                [&](const kv::Reply& key) { return key_slot(text_of(key)) >= end; });
  const std::uint64_t next = parse_unsigned<std::uint64_t>(text_of(page.at(0))).value_or(0);
  const std::uint64_t last = kv::cursor_of_slot(end);
  return kv::scan_reply(next == 0 ? last : std::min(next, last), std::move(page.at(1)));
}

std::optional<kv::Reply> refuse_for_slots(const kv::ShardState& shards, std::uint64_t slots) {
  if (slots == 0) return std::nullopt;
  if (shards.slots.digest_of(shards.own) != slots)
    return kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder});
  if (shards.moves.lost.empty()) return std::nullopt;
  return kv::Reply::error(resp::ErrorCode::kClusterDown,
                          {"the keys of some slots are lost; see `holdfast doctor`"});
}

void refuse_if_partial(const ConnectionContext& c, replica::Completion& completion) {
  const kv::Command& row = c.out.replies.row_of(completion.key.request);
  if (row.reach != kv::Reach::kAllKeys || completion.reply.is_error() || !is_routed(c)) return;
  const auto words = kv::decoded_command(completion.timings.command.view());
  const kv::Call call = words.empty() ? kv::Call() : kv::parse_logged_call(words);
  if (call.row == nullptr || !kv::covers_all_shards(*call.row, call.database) ||
      c.services.machine.shards().hidden_slots().empty())
    return;
  completion.reply = kv::Reply::error(
      row.is_write() ? resp::ErrorCode::kUnknownOutcome : resp::ErrorCode::kClusterDown,
      {"slots have moved to a new shard during the command; send it again"});
}

}  // namespace holdfast::frontend
