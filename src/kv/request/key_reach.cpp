#include "kv/request/key_reach.hpp"

#include <algorithm>
#include <utility>

#include "base/overload.hpp"
#include "kv/core/pops.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::kv {
namespace {

// Visits the keys in the command's arguments. Returns false if there are none, or if the command
// may also access other keys.
bool visit_named_keys(const Call& call, const KeyVisitor& visit) {
  bool has_keys = false;
  for_each_key(call.row->keys, call.args, [&](std::size_t at) {
    has_keys = true;
    visit(call.args[at]);
  });
  return has_keys && call.row->reach == Reach::kKeys && !call.has(flag::kRunsScript);
}

bool visit_keys_written_by(const Call& call, const KeyVisitor& visit) {
  if (!call.is_valid()) return call.row != nullptr || call.once.has_value();
  const Command& row = *call.row;
  if (row.has(flag::kTransaction)) {
    const auto transaction = parse_transaction(call.args);
    return transaction && std::ranges::all_of(transaction->commands, [&](Args words) {
             return visit_keys_written_by(parse_logged_call(words), visit);
           });
  }
  if (row.is_internal() && row.name == Settlement::kName)
    return !Settlement::parse(call.args).value_or(Settlement()).may_return();
  const bool changes_no_key = !row.is_write() || row.group == &group::kPubsub ||
                              row.group == &group::kSessions || row.name == kSetSubscribers;
  if (changes_no_key) return true;
  return !row.is_internal() && visit_named_keys(call, visit);
}

bool visit_keys_of_batch(const Batch& batch, std::vector<std::string_view>& words,
                         const KeyVisitor& visit) {
  return std::visit(
      Overload{[&](const CommandBatch& commands) {
                 for (Reader in(commands.commands); !in.at_end();) {
                   get_command(in, words);
                   if (!in.ok() || !visit_keys_written_by(parse_logged_call(words), visit))
                     return false;
                 }
                 return true;
               },
               [&](const Evict& evict) {
                 Reader in(evict.victims);
                 while (in.ok() && !in.at_end()) visit(get_victim(in).key);
                 return in.ok();
               },
               [](const OpenEpoch&) { return true; }, [](const auto&) { return false; }},
      batch);
}

}  // namespace

bool for_each_read_key(const Call& read, const KeyVisitor& visit) {
  if (!read.is_valid() || read.has(flag::kKeyPatterns | flag::kReadsPrefix)) return false;
  if (!read.has(flag::kTransaction)) return visit_named_keys(read, visit);
  const auto transaction = parse_transaction(read.args);
  if (!transaction) return false;
  for (const Transaction::Watch& watch : transaction->watches) visit(watch.key);
  return std::ranges::all_of(transaction->commands, [&](Args words) {
    return words[0] == kLocalReply || for_each_read_key(parse_logged_call(words), visit);
  });
}

std::optional<std::uint64_t> for_each_written_key(std::string_view entry,
                                                  std::vector<std::string_view>& words,
                                                  const KeyVisitor& visit) {
  if (entry.empty()) return 0;
  Reader in(entry);
  const std::optional<EntryHeader> header = get_entry_header(in);
  if (!header) return std::nullopt;
  while (!in.at_end()) {
    const std::optional<Batch> batch = get_validated_batch(in);
    if (!batch || !visit_keys_of_batch(*batch, words, visit)) return std::nullopt;
  }
  return header->cluster_ms;
}

EntryRequests::EntryRequests(std::string_view entry) : entry_bytes_(entry.size()) {
  Reader in(entry);
  if (!entry.empty() && get_entry_header(in))
    batches_ = entry.substr(entry.size() - in.remaining());
}

bool EntryRequests::next(std::vector<std::string_view>& words) {
  while (commands_.empty() && !batches_.empty()) {
    next_position_ = entry_bytes_ - batches_.size();
    Reader in(batches_);
    const std::optional<Batch> batch = get_validated_batch(in);
    batches_.remove_prefix(batches_.size() - (batch ? in.remaining() : 0));
    if (const auto* commands = batch ? std::get_if<CommandBatch>(&*batch) : nullptr)
      commands_ = commands->commands;
  }
  if (commands_.empty()) return false;
  Reader in(commands_);
  get_command(in, words);
  const std::size_t bytes = commands_.size() - (in.ok() ? in.remaining() : 0);
  commands_.remove_prefix(bytes);
  position_ = std::exchange(next_position_, next_position_ + bytes);
  return in.ok() && !words.empty();
}

}  // namespace holdfast::kv
