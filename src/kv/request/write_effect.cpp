#include "kv/request/write_effect.hpp"

#include <utility>

#include "kv/commands/set_options.hpp"

namespace holdfast::kv {
namespace {

// REQUIRES: the command has succeeded.
bool is_lock_command(const Command& command, Args args) {
  if (command.name != "set") return false;
  const auto options = parse_set_options(args.subspan(3), SetOptions::kForSet);
  return options && options->has(SetOptions::kNx) && options->has(SetOptions::kExpiries);
}

// Classifies a command that has added `bytes`. It reads no cold value.
Bookkeeping::Addition addition_by(const Command& command, const Keyspace& keyspace, Args args,
                                  std::uint64_t bytes) {
  using Target = Bookkeeping::Target;
  if (command.group == &group::kList) return {Target::kList, bytes};
  if (is_lock_command(command, args)) return {Target::kLock, bytes};
  const Entry* entry = command.keys.has_only_one() && command.group != &group::kGeneric
                           ? keyspace.tables().find(args[1])
                           : nullptr;
  if (entry == nullptr) return {Target::kOther, bytes};
  const Type type = entry->type();
  if (type == Type::kString && entry->expires_ms() != 0) return {Target::kExpiringString, bytes};
  if (type == Type::kSet || type == Type::kSortedSet) return {Target::kSet, bytes, entry->count()};
  if (type == Type::kHash && entry->expires_ms() != 0)
    return {Target::kExpiringHash, bytes, entry->count()};
  if (type == Type::kHash || type == Type::kStream)
    return {Target::kRecords, bytes, entry->count()};
  return {Target::kOther, bytes};
}

}  // namespace

WriteEffect::WriteEffect(const Databases& databases)
    : footprint_(databases.footprint()),
      coolable_bytes_(footprint_ - databases.pinned_footprint()),
      lasting_keys_(static_cast<std::int64_t>(databases.lasting())),
      expiring_keys_(static_cast<std::int64_t>(databases.size()) - lasting_keys_) {}

void WriteEffect::report(const Command& command, const Execution& execution, Args args,
                         MemoryGrowth& growth) const {
  const Databases& databases = std::as_const(execution.databases);
  const WriteEffect after(databases);
  if (command.takes_out() && after.coolable_bytes_ < coolable_bytes_)
    growth.note_removed_coolable(coolable_bytes_ - after.coolable_bytes_);
  Bookkeeping* bookkeeping = growth.bookkeeping();
  if (bookkeeping == nullptr) return;
  if (command.channels != Channels::kNone) bookkeeping->note_message();
  bookkeeping->note_keys(after.lasting_keys_ - lasting_keys_,
                         after.expiring_keys_ - expiring_keys_);
  if (after.footprint_ <= footprint_) return;
  bookkeeping->note_addition(
      addition_by(command, databases[execution.database], args, after.footprint_ - footprint_));
}

}  // namespace holdfast::kv
