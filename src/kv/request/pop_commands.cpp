// The internal commands that decide about held elements; see docs/internals/pops.md.

#include "kv/request/pop_commands.hpp"

#include <algorithm>
#include <utility>

#include "kv/commands/rows.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/store/moving_keys.hpp"
#include "kv/store/put_back.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kReturnWork = 500;  // for each element, besides its bytes

// The elements of a moving slot stay held, because the next owner gets a copy of them.
bool is_in_moving_slot(const Databases& databases, std::uint32_t database, std::string_view key) {
  return database == 0 && databases[0].is_moving(key);
}

template <class Collection>
std::size_t return_to(Keyspace& keyspace, const TakenElements& taken) {
  std::size_t added = 0;
  edit_typed<Collection>(keyspace, taken.key, [&](Collection& collection) {
    added = put_back(taken, collection);
    return added > 0;
  });
  return added;
}

void report_return(Keyspace& keyspace, const TakenElements& taken) {
  if (taken.type == Type::kSet) return keyspace.report(EventClass::kSet, "sadd", taken.key);
  if (taken.type == Type::kSortedSet)
    return keyspace.report(EventClass::kSortedSet, "zadd", taken.key);
  for (const End end : {End::kFirst, End::kLast}) {
    if (std::ranges::count(taken.elements, end, &HeldElement::end) > 0)
      keyspace.report(EventClass::kList, end == End::kFirst ? "lpush" : "rpush", taken.key);
  }
}

// Returns the number of elements that it has added.
std::size_t return_to_key(Keyspace& keyspace, const TakenElements& taken) {
  const Entry* entry = keyspace.find(taken.key);
  const bool has_other_type = entry != nullptr && entry->type() != taken.type;
  if (has_other_type || taken.has_expired(keyspace.expired_until_ms())) return 0;
  const bool creates_key = entry == nullptr;
  const std::size_t added = taken.type == Type::kList ? return_to<collection::List>(keyspace, taken)
                            : taken.type == Type::kSet
                                ? return_to<collection::Set>(keyspace, taken)
                                : return_to<collection::SortedSet>(keyspace, taken);
  if (added > 0) report_return(keyspace, taken);
  if (creates_key && taken.expires_ms != 0) keyspace.set_expiry(taken.key, taken.expires_ms);
  return added;
}

Reply settled_slots(const Execution& execution) {
  const ShardState& shards = execution.shards;
  SlotSet slots = shards.is_sharded() ? shards.slots.slots_of(shards.own) : SlotSet(SlotSpan());
  slots.remove(execution.databases[0].moving().frozen);
  if (!shards.has_copy_of_catalog()) slots.add({kHomeSlot, kHomeSlot});
  std::string bytes;
  Writer out(bytes);
  slots.encode(out);
  return Reply::bulk(std::move(bytes));
}

// A return is never refused for lack of room, because its elements were in memory all the time.
Reply do_settle_pops(Execution& execution, Args args) {
  const auto settlement = Settlement::parse(args);
  if (!settlement) return syntax_error();
  Databases& databases = execution.databases;
  // This command can't be undone, so a cold value that is unreadable must stop it before it begins.
  if (databases.has_cold_values()) {
    for_each_returning_key(*settlement, databases,
                           [&](std::uint32_t database, std::string_view key) {
                             warm_staged_key(databases, database, key);
                           });
  }
  Holds& holds = databases.holds();
  const std::uint64_t bytes_before = holds.bytes();
  execution.pop_counts->in_doubt += holds.settle(
      *settlement,
      [&](std::uint32_t database, std::string_view key) {
        return is_in_moving_slot(databases, database, key);
      },
      [&](const TakenElements& taken) {
        execution.pop_counts->returned += return_to_key(databases[taken.database], taken);
        execution.work_done += kReturnWork * taken.elements.size();
      });
  execution.work_done += bytes_before - holds.bytes();
  execution.testimonies->forget_before(settlement->process, settlement->note.serial);
  return settled_slots(execution);
}

Reply do_testify(Execution& execution, Args args) {
  auto testimony = Testimony::parse(args);
  if (!testimony) return syntax_error();
  execution.testimonies->add(std::move(*testimony));
  return Reply::ok();
}

}  // namespace

void for_each_returning_key(const Settlement& settlement, const Databases& databases,
                            StagedKeyVisitor visit) {
  if (!settlement.may_return()) return;
  const auto goes_back = [&](const HeldElement& element) {
    return settlement.fate_of(element.number, element.note) == Settlement::Fate::kReturned;
  };
  databases.holds().for_each_key(settlement.process, [&](const TakenElements& taken) {
    if (!is_in_moving_slot(databases, taken.database, taken.key) &&
        std::ranges::any_of(taken.elements, goes_back))
      visit(taken.database, taken.key);
  });
}

// clang-format off
constexpr Command kPopCommands[] = {
    {.name = Settlement::kName, .arity = 4, .flags = flag::kAlone | kFrees, .run = do_settle_pops},
    {.name = Testimony::kName, .arity = 3, .flags = flag::kAlone | kFrees, .run = do_testify},
};
// clang-format on
extern constexpr Rows kPopRows{group::kServer, feature::kHolds, kPopCommands};

}  // namespace holdfast::kv
