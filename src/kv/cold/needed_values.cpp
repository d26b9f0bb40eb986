#include "kv/cold/needed_values.hpp"

#include <algorithm>

#include "kv/cold/needed_parts.hpp"
#include "kv/store/allowance.hpp"
#include "kv/store/load_limit.hpp"
#include "kv/store/loaded_values.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

// A read that needs more runs on another thread, which reads the parts by itself.
constexpr std::uint64_t kPartsOfReadMax = 1 << 20;

// Whether a feed may need the value although the command does not. A feed with VALUES copies a
// short string even if only its name or expiry changes. And a renamed or copied stream may become a
// feed's stream.
bool may_go_to_feed(const Command& command, const Entry& entry, const Feeds* feeds) {
  if (feeds == nullptr || feeds->empty() || !command.is_write()) return false;
  if (entry.type() != Type::kString) return entry.type() == Type::kStream;
  return std::ranges::any_of(
      *feeds, [&](const Feed& feed) { return entry.value_weight() <= feed.value_bytes; });
}

// Calls visit(entry, use, position of its key) for each value that the command needs, whether it is
// cold or not.
template <class Visit>
void for_each_needed(const Command& command, const Keyspace& keyspace, const Feeds* feeds,
                     Args args, const Visit& visit) {
  if (command.has(flag::kNeedsOnlySize)) return;
  const bool ignores_values = command.has(flag::kIgnoresValues);
  if (ignores_values && (feeds == nullptr || feeds->empty())) return;
  const auto visit_key = [&](std::size_t at) {
    const Use use = command.keys.use_at(at, args);
    if (use == Use::kCreate || use == Use::kOverwrite || use == Use::kDelete) return;
    const Entry* entry = keyspace.tables().find(args[at]);
    if (entry == nullptr || has_expired(*entry, keyspace.expired_until_ms())) return;
    if (ignores_values && !may_go_to_feed(command, *entry, feeds)) return;
    entry->set_used(true);
    visit(*entry, use, at);
  };
  if (command.keys.has_only_one()) return visit_key(1);
  for_each_key(command.keys, args, visit_key);
}

// Returns what a stream counts for the LoadLimit. If it may be cold as a whole, its groups come
// into memory, and its entries must be read once. Only the loaded value tells how large the groups
// are.
std::uint64_t loaded_weight_of_stream(const Entry& entry) {
  constexpr std::uint64_t kReadDivisor = 32;
  const auto& stream = *find_in<collection::Stream>(entry.content());
  const std::uint64_t weight = stream.weight();
  if (weight > kColdCollectionBytesMax) return kSmallPartWeight;
  const std::uint64_t groups = weight - stream.weight_of_entries();
  return weight < kColdBytesMin
             ? 0
             : std::min(weight, kSmallPartWeight + groups + weight / kReadDivisor);
}

// Prepares the values of one command.
class Preparation {
 public:
  // `feeds` is null for a command outside the log.
  Preparation(const Command& command, Databases& databases, const Feeds* feeds, Args args)
      : command_(command), databases_(databases), feeds_(feeds), args_(args) {}

  PartNeeds run(const Keyspace& keyspace) {
    if (command_.has(flag::kRunsScript)) return {};  // its commands are treated one by one
    if (command_.has(flag::kNeedsOnlySize) && !has(databases_.rules(), feature::kSizesFromStubs)) {
      for_each_key(command_.keys, args_, [&](std::size_t at) {
        const Entry* entry = keyspace.tables().find(args_[at]);
        if (entry != nullptr && !has_expired(*entry, keyspace.expired_until_ms()))
          LoadLimit::count(keyspace, *entry);
      });
    }
    for_each_needed(
        command_, keyspace, feeds_, args_,
        [&](const Entry& entry, Use use, std::size_t at) { prepare(keyspace, entry, use, at); });
    return std::move(needs_);
  }

 private:
  void prepare(const Keyspace& keyspace, const Entry& entry, Use use, std::size_t at) {
    const bool is_stream = entry.type() == Type::kStream;
    const bool counts_groups = is_stream && keyspace.tables().cold_rule().allows_parts(entry);
    if (!counts_groups) LoadLimit::count(keyspace, entry, command_.is_write());
    Allowance::note_use(keyspace, entry);
    databases_.count_lookup();
    const bool ignores_value = command_.has(flag::kIgnoresValues);
    if (entry.is_cold()) load(keyspace, entry, traits_of(use).writes && !ignores_value);
    if (counts_groups)
      LoadLimit::count(keyspace, entry.key(), loaded_weight_of_stream(entry), command_.is_write());
    if (entry.has_parts() && !ignores_value) find_parts(entry, at);
    if (ignores_value && is_stream) maybe_warm_for_feed(keyspace, entry);
  }
  void trim_once(LoadedValues& values) {
    if (!std::exchange(has_trimmed_, true)) values.trim();
  }
  template <class Change>
  void change(const Keyspace& keyspace, const Entry& entry, const Change& change) {
    StoredKeys& stored = databases_[keyspace.database()].stored();
    change(stored, **stored.tables().locate(entry.key()).entry);
  }

  // The LoadLimit does not count the whole weight of lists and streams. So if a command has several
  // keys, their records become parts, whose copies need not stay in memory.
  void load(const Keyspace& keyspace, const Entry& entry, bool changes) {
    LoadedValues& values = entry.cold().place.file()->loaded_values();
    trim_once(values);
    const bool is_part = keyspace.stored().becomes_part(entry);
    const bool is_one_of_many = is_part && !command_.keys.has_only_one();
    const bool is_stream = entry.type() == Type::kStream;
    const bool warms = is_one_of_many || (feeds_ != nullptr && changes) ||
                       (is_stream && may_go_to_feed(command_, entry, feeds_));
    if (!is_part || !warms || is_stream) values.use(entry);
    if (warms)
      change(keyspace, entry, [](StoredKeys& stored, auto& handle) { stored.warm(handle); });
    if (!is_one_of_many) return;
    values.trim();
    needs_.may_load = true;
  }

  void find_parts(const Entry& entry, std::size_t at) {
    if (command_.needs_cells == needs_no_cells) return;
    const CellNeeds cells = cell_needs_of(command_, entry, args_, at, databases_.rules());
    if (cells.ranges.empty() && !cells.is_unbounded) return;
    needs_.may_load = true;
    LoadedValues& values = loaded_values_of_parts(entry);
    trim_once(values);
    values.note_user(entry.key());
    for_each_needed_part(entry, cells, kPartsOfReadMax, [&](const PartStub& part) {
      if (!values.has_copy(part.record().place)) needs_.missing.push_back(part.record());
    });
    read_parts_ahead(entry, cells, values);
  }

  // A stream that gets the name of a feed's stream must have no parts. The limit can only refuse a
  // command with several keys, for which all replicas get here; see may_need_loading().
  void maybe_warm_for_feed(const Keyspace& keyspace, const Entry& entry) {
    if (feeds_ == nullptr) return;
    bool names_feed = false;
    for_each_key(command_.keys, args_,
                 [&](std::size_t at) { names_feed |= feeds_->is_stream_anywhere(args_[at]); });
    if (!names_feed) return;
    if (keyspace.tables().cold_rule().allows_parts(entry)) LoadLimit::check(long_weight_of(entry));
    change(keyspace, entry, [](StoredKeys& stored, auto& handle) { stored.warm_parts(handle); });
  }

  const Command& command_;
  Databases& databases_;
  const Feeds* feeds_;
  Args args_;
  bool has_trimmed_ = false;
  PartNeeds needs_;
};

}  // namespace

// A read may change where a value is, which no command can see.
void load_needed_values(const Command& command, const Databases& databases,
                        const Keyspace& keyspace, Args args) {
  Preparation(command, const_cast<Databases&>(databases), nullptr, args).run(keyspace);
}

PartNeeds warm_needed_values(const Command& command, Databases& databases, const Keyspace& keyspace,
                             const Feeds& feeds, Args args) {
  return Preparation(command, databases, &feeds, args).run(keyspace);
}

bool may_pass_many_cells(const Command& command, const Keyspace& keyspace, Args args,
                         std::uint32_t rules) {
  // A command of lists that names its cells at all names at most two ranges.
  const bool may_be_unbounded =
      command.group == &group::kList
          ? command.needs_cells == nullptr
          : command.group == &group::kStream && command.needs_cells != needs_no_cells;
  if (!may_be_unbounded || !keyspace.tables().cold_rule().has_parts) return false;
  bool is_unbounded = false;
  for_each_needed(command, keyspace, nullptr, args, [&](const Entry& entry, Use, std::size_t at) {
    is_unbounded |=
        long_weight_of(entry) > 0 && cell_needs_of(command, entry, args, at, rules).is_unbounded;
  });
  return is_unbounded;
}

void for_each_needed_value(const Command& command, const Keyspace& keyspace, const Feeds& feeds,
                           Args args, EntryVisitor visit) {
  for_each_needed(command, keyspace, &feeds, args,
                  [&](const Entry& entry, Use /*use*/, std::size_t at) { visit(entry, at); });
}

void for_each_needed_record(const Command& command, const Databases& databases,
                            const Keyspace& keyspace, const Feeds& feeds, Args args,
                            std::uint64_t bytes_max,
                            absl::FunctionRef<void(const NeededRecord&)> visit) {
  const bool needs_none = command.needs_cells == needs_no_cells;
  for_each_needed(command, keyspace, &feeds, args, [&](const Entry& entry, Use, std::size_t at) {
    if (entry.is_cold()) {
      const bool is_push = needs_none && entry.type() == Type::kList && command.is_write();
      if (!is_push || !keyspace.stored().becomes_part(entry)) visit({entry});
    } else if (!needs_none && command.needs_cells != nullptr && entry.has_parts()) {
      const std::uint64_t weight_max =
          command.is_write() && bytes_max != 0 ? bytes_max : kPartsOfReadMax;
      for_each_needed_part(entry, cell_needs_of(command, entry, args, at, databases.rules()),
                           weight_max, [&](const PartStub& part) {
                             visit({entry, &part});
                           });
    }
  });
}

Reply loads_too_much(std::uint64_t bytes_max) {
  return Reply::error(resp::ErrorCode::kStepUndone,
                      {"the command uses more than " + std::to_string(bytes_max) +
                           " bytes of values, which is the limit with data-tiering.",
                       "Use fewer keys at once"});
}

}  // namespace holdfast::kv
