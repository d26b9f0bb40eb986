// The BF.* commands for Bloom filters. Their error texts are the same as in RedisBloom.

#include <algorithm>
#include <expected>
#include <string>
#include <utility>

#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/floats.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "kv/store/typed.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

using collection::Bloom;

constexpr std::int64_t kFilterCapacityMax = 1 << 30;
constexpr std::int64_t kFilterExpansionMax = 32768;
constexpr std::uint64_t kProbeWork = 7;  // for testing or setting one bit

struct FilterOptions {
  double error_rate = 0.01;
  std::uint64_t capacity = 100;
  std::uint64_t expansion = 2;
  bool scales = true;
  bool creates = true;
};

// Scales a number of probes (accesses to one bit) by the filter's size. A probe in a large filter
// counts several times, because it misses the processor's caches.
std::uint64_t weighted_probes(const Bloom& filter, std::uint64_t probes) {
  return probes * (1 + depth_of(filter.bit_bytes() / 4096));
}

Reply no_such_filter() {
  return Reply::error("ERR not found");
}

Reply too_much_filter_work(const Execution& execution, Args args) {
  if (execution.budget != nullptr) execution.budget->stop(Limit::kWork);
  return Reply::error(resp::ErrorCode::kTooMuchWork,
                      {lower_case(args[0]),
                       "use fewer items or a smaller filter, or raise the limit with CONFIG SET " +
                           std::string(kWorkSetting)});
}

std::uint64_t filter_work_max(const Execution& execution) {
  return execution.budget != nullptr ? execution.budget->work_left()
                                     : execution.request_limits.work();
}

// Returns an error if allocating `bytes` for a filter would exceed the work limit or the memory
// limit. This is checked in advance, because a short command can ask for gigabytes. Allocations up
// to kSmallBytes are left to the usual memory check after the write.
//
// A store with caches may exceed the memory limit, up to MemoryGrowth::ceiling(), because eviction
// frees memory only after the write.
std::optional<Reply> refuse_filter_bytes(Execution& execution, Args args, std::uint64_t bytes) {
  constexpr std::uint64_t kSmallBytes = 1 << 20;
  if (bytes > filter_work_max(execution)) return too_much_filter_work(execution, args);
  if (!execution.memory.is_set() || bytes <= kSmallBytes) return std::nullopt;
  const std::uint64_t footprint = execution.databases.pinned_footprint();
  const std::uint64_t limit = execution.databases.caches().empty()
                                  ? execution.memory.footprint_max
                                  : MemoryGrowth(execution.memory, footprint).ceiling();
  if (footprint + bytes <= limit) return std::nullopt;
  if (execution.budget != nullptr) execution.budget->stop(Limit::kMemory);
  execution.is_refused_for_memory = true;
  return out_of_memory();
}

// Adds the items of one command to a filter, and collects their replies.
class FilterInsertion {
 public:
  FilterInsertion(Execution& execution, Args args, Args items)
      : execution_(execution),
        args_(args),
        items_(items),
        probes_max_(filter_work_max(execution) / kProbeWork) {}

  // Adds the items, and returns their replies. `old` is the key's filter, or null if a filter must
  // be created. If the result is an error, the key is unchanged.
  std::expected<Reply::Array, Reply> run(const Bloom* old, const FilterOptions& options,
                                         std::string_view event) {
    Keyspace& keyspace = execution_.keyspace();
    if (old != nullptr && !may_reach_limit(*old)) {
      edit([&](Bloom& filter) { return add_items(filter); });
    } else if (Bloom copy = old != nullptr ? old->clone() : create(options); add_items(copy)) {
      edit([&](Bloom& filter) {
        filter = std::move(copy);
        return true;
      });
    }
    execution_.note_work(kProbeWork * probes_);
    if (refusal_) return std::unexpected(std::move(*refusal_));
    keyspace.note_copied(copied_bytes_);
    if (has_changed_) keyspace.report(EventClass::kModule, event, args_[1]);
    return std::move(replies_);
  }

 private:
  bool counts_bits() const { return has(execution_.rules, feature::kBitwiseUndo); }

  void edit(absl::FunctionRef<bool(Bloom&)> change) {
    Keyspace& keyspace = execution_.keyspace();
    bool existed = false;
    edit_typed<Bloom>(keyspace, args_[1], [&](Bloom& filter) {
      existed = filter.count() > 0;
      return change(filter);
    });
    if (existed && counts_bits()) keyspace.note_no_leaf_copied();
  }

  bool may_reach_limit(const Bloom& filter) const {
    return (filter.scales() && items_.size() > filter.room()) ||
           weighted_probes(filter, 2 * filter.hashes() * items_.size()) > probes_max_;
  }

  Bloom create(const FilterOptions& options) {
    constexpr double kErrorRateMax = 0.25;
    Bloom filter(static_cast<std::uint32_t>(options.expansion),
                 options.scales && options.expansion > 0);
    const double rate = std::min(options.error_rate, kErrorRateMax);
    add_layer(filter, Bloom::LayerSize::of(options.capacity, filter.scales() ? rate / 2 : rate));
    return filter;
  }

  bool add_layer(Bloom& filter, const Bloom::LayerSize& size) {
    constexpr std::uint64_t kSizingWork = 1000;
    if (!filter.add_layer(size)) {
      const std::string error =
          size.bytes() > Bloom::kLayerBytesMax
              ? "ERR a layer of the filter would take " + std::to_string(size.bytes()) +
                    " bytes, and the limit is " + std::to_string(Bloom::kLayerBytesMax)
              : "ERR the error rate of the filter is too small for another layer";
      if (execution_.budget != nullptr) execution_.budget->stop_for(error);
      refusal_ = Reply::error(error);
      return false;
    }
    new_bytes_ += size.bytes();
    refusal_ = refuse_filter_bytes(execution_, args_, new_bytes_);
    if (refusal_) return false;
    filter.bits(filter.count() - 1).allocate();
    execution_.note_work(kSizingWork);
    has_changed_ = true;
    return true;
  }

  // Returns whether the filter has changes that must be kept.
  bool add_items(Bloom& filter) {
    replies_.reserve(items_.size());
    for (const std::string_view bytes : items_) {
      if (refusal_ || !add_item(filter, bytes)) break;
      if (probes_ > probes_max_) refusal_ = too_much_filter_work(execution_, args_);
    }
    return has_changed_ && !refusal_;
  }

  // Returns false, without adding the item, if the filter is full and can't grow.
  bool add_item(Bloom& filter, std::string_view bytes) {
    count_work(Effort::kChecksum, bytes.size());
    const Bloom::Item item(bytes);
    std::uint64_t tested = 0;
    const bool is_new = !filter.contains(item, tested);
    probes_ += weighted_probes(filter, tested);
    if (is_new && filter.room() == 0) {
      if (!filter.scales()) replies_.push_back(Reply::error("ERR non scaling filter is full"));
      if (!filter.scales() || !add_layer(filter, filter.next_layer())) return false;
    }
    if (is_new) {
      const std::uint64_t new_bits = filter.add(item);
      const Bloom::LayerSize& size = filter.layers().back().size;
      probes_ += weighted_probes(filter, size.hashes);
      const std::uint64_t copied = counts_bits()
                                       ? new_bits * collection::BitPages::kOverlayBytesPerBit
                                       : size.hashes * collection::BitPages::kPageBytes;
      copied_bytes_ = std::min(filter.bit_bytes(), copied_bytes_ + copied);
      has_changed_ = true;
    }
    replies_.push_back({Reply::Boolean{is_new}});
    return true;
  }

  Execution& execution_;
  Args args_;
  Args items_;
  std::uint64_t probes_max_;
  std::uint64_t probes_ = 0;
  std::uint64_t new_bytes_ = 0;
  // An upper bound on the bytes that this command copies to keep the old filter for an undo.
  std::uint64_t copied_bytes_ = 0;
  bool has_changed_ = false;
  Reply::Array replies_;
  std::optional<Reply> refusal_;
};

Reply add_to_filter(Execution& execution, Args args, Args items, const FilterOptions& options,
                    std::string_view event) {
  const auto old = find_typed<Bloom>(execution.keyspace(), args[1]);
  if (!old) return old.error();
  if (*old == nullptr && !options.creates) return no_such_filter();
  auto replies = FilterInsertion(execution, args, items).run(*old, options, event);
  return replies ? Reply::array(std::move(*replies)) : std::move(replies.error());
}

Reply do_bf_add(Execution& execution, Args args) {
  Reply reply = add_to_filter(execution, args, args.subspan(2), {}, "bf.add");
  if (auto* replies = std::get_if<Reply::Array>(&reply.value)) return std::move(replies->front());
  return reply;
}

Reply do_bf_madd(Execution& execution, Args args) {
  return add_to_filter(execution, args, args.subspan(2), {}, "bf.madd");
}

Reply do_bf_insert(Execution& execution, Args args) {
  FilterOptions options;
  OptionReader in(args.subspan(2));
  while (in.has_more() && !in.take("items")) {
    if (in.take("error", 1)) {
      options.error_rate = parse_double(in.word()).value_or(0);
      if (options.error_rate <= 0 || options.error_rate >= 1) in.fail("ERR Bad error rate");
    } else if (in.take("capacity", 1)) {
      options.capacity = in.count("ERR Bad capacity", 1, kFilterCapacityMax);
    } else if (in.take("expansion", 1)) {
      options.expansion = in.count("ERR Bad expansion", 0, kFilterExpansionMax);
    } else if (!in.set("nocreate", options.creates, false) &&
               !in.set("nonscaling", options.scales, false)) {
      in.fail("ERR Unknown argument received");
    }
  }
  if (in.error) return std::move(*in.error);
  if (in.rest().empty()) return wrong_arity("bf.insert");
  return add_to_filter(execution, args, in.rest(), options, "bf.insert");
}

std::expected<FilterOptions, Reply> parse_reserved_filter(Args words) {
  OptionReader in(words);
  const auto count = [&](const char* bad, const char* outside, std::int64_t min, std::int64_t max) {
    if (!parse_integer(in.rest()[0])) in.fail(bad);
    return in.count(outside, min, max);
  };
  FilterOptions options;
  options.error_rate = in.checked(parse_double(in.word()), [] { return "ERR bad error rate"; });
  if (options.error_rate <= 0 || options.error_rate >= 1)
    in.fail("ERR error rate must be in the range (0.000000, 1.000000)");
  options.capacity = count("ERR bad capacity", "ERR capacity must be in the range [1, 1073741824]",
                           1, kFilterCapacityMax);
  bool expands = false;
  while (in.has_more()) {
    if (in.take("expansion", 1)) {
      options.expansion =
          count("ERR bad expansion", "ERR expansion must be in the range [0, 32768]", 0,
                kFilterExpansionMax);
      expands = options.expansion > 0;
    } else if (!in.set("nonscaling", options.scales, false)) {
      in.fail(in.take("expansion") ? "ERR no expansion" : kSyntaxError);
    }
  }
  if (expands && !options.scales) in.fail("ERR Nonscaling filters cannot expand");
  return in.result(options);
}

Reply do_bf_reserve(Execution& execution, Args args) {
  const auto options = parse_reserved_filter(args.subspan(2));
  if (!options) return options.error();
  if (find_typed<Bloom>(execution.keyspace(), args[1]).value_or(nullptr) != nullptr)
    return Reply::error("ERR item exists");
  Reply reply = add_to_filter(execution, args, {}, *options, "bf.reserve");
  return reply.is_error() ? std::move(reply) : Reply::ok();
}

// As in Redis, a key of another type is treated as an empty filter.
const Bloom* filter_or_null(const Keyspace& keyspace, std::string_view key) {
  return find_typed<Bloom>(keyspace, key).value_or(nullptr);
}

Reply filter_has(const Bloom* filter, std::string_view item) {
  std::uint64_t probes = 0;
  const bool is_there = filter != nullptr && filter->contains(Bloom::Item(item), probes);
  count_work(Effort::kChecksum, item.size());
  count_work(Effort::kVisit, filter == nullptr ? 0 : weighted_probes(*filter, probes));
  return {Reply::Boolean{is_there}};
}

Reply do_bf_exists(const Keyspace& keyspace, Args args) {
  return filter_has(filter_or_null(keyspace, args[1]), args[2]);
}

Reply do_bf_mexists(const Keyspace& keyspace, Args args) {
  const Bloom* filter = filter_or_null(keyspace, args[1]);
  Reply::Array replies;
  replies.reserve(args.size() - 2);
  for (const std::string_view item : args.subspan(2)) replies.push_back(filter_has(filter, item));
  // Replace the up-front work estimate with zero, because filter_has() has counted the actual work.
  keyspace.note_work(0);
  return Reply::array(std::move(replies));
}

std::uint64_t work_of_filter_probes(const EstimatedCall& call) {
  const Bloom* filter = filter_or_null(call.keyspace, call.args[1]);
  return filter == nullptr ? 0 : kProbeWork * filter->hashes() * (call.args.size() - 2);
}

Reply do_bf_card(const Keyspace& keyspace, Args args) {
  const auto filter = find_typed<Bloom>(keyspace, args[1]);
  if (!filter) return filter.error();
  if (*filter == nullptr) return Reply::integer(0);
  count_work(Effort::kComparison, (*filter)->count());
  return size_reply((*filter)->items());
}

std::expected<const Bloom*, Reply> require_filter(const Keyspace& keyspace, std::string_view key) {
  auto filter = find_typed<Bloom>(keyspace, key);
  if (filter && *filter == nullptr) return std::unexpected(no_such_filter());
  if (filter) count_work(Effort::kComparison, 2 * (*filter)->count());
  return filter;
}

Reply do_bf_info(const Keyspace& keyspace, Args args) {
  if (args.size() > 3) return wrong_arity("bf.info");
  const auto found = require_filter(keyspace, args[1]);
  if (!found) return found.error();
  const Bloom& filter = **found;
  Reply::Array fields;
  const auto add = [&](std::string_view option, const char* title, Reply value) {
    if (args.size() == 3 && !same_word(args[2], option)) return;
    fields.push_back(Reply::status(title));
    fields.push_back(std::move(value));
  };
  add("capacity", "Capacity", size_reply(filter.capacity()));
  add("size", "Size", size_reply(filter.weight()));
  add("filters", "Number of filters", size_reply(filter.count()));
  add("items", "Number of items inserted", size_reply(filter.items()));
  add("expansion", "Expansion rate",
      filter.scales() ? size_reply(filter.expansion()) : Reply::null());
  if (args.size() == 2) return Reply::map(std::move(fields));
  if (fields.empty()) return Reply::error("ERR Invalid information value");
  return Reply::by_protocol(Reply::array(Reply::Array(1, fields[1])), Reply::map(fields));
}

Reply bad_filter_iterator() {
  return Reply::error("ERR Second argument must be numeric");
}

Reply do_bf_scandump(const Keyspace& keyspace, Args args) {
  const auto filter = require_filter(keyspace, args[1]);
  if (!filter) return filter.error();
  const auto iterator = parse_unsigned<std::uint64_t>(args[2]);
  if (!iterator) return bad_filter_iterator();
  if (*iterator == 0)
    return Reply::array_of(Reply::integer(1), Reply::bulk(first_chunk_of(**filter)));
  std::string chunk;
  const std::size_t size = (*filter)->read(*iterator - 1, kFilterChunkBytes, chunk);
  return Reply::array_of(size_reply(size == 0 ? 0 : *iterator + size),
                         Reply::bulk(std::move(chunk)));
}

// BF.LOADCHUNK loads one chunk of a filter, as returned by BF.SCANDUMP. Redis also uses this
// command to store filters in append-only files.
Reply do_bf_loadchunk(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto iterator = parse_unsigned<std::uint64_t>(args[2]);
  if (!iterator) return bad_filter_iterator();
  bool is_loaded = false;
  if (*iterator != 1 || keyspace.find(args[1]) != nullptr) {
    if (const auto old = require_filter(keyspace, args[1]); !old) return old.error();
    edit_typed<Bloom>(keyspace, args[1], [&](Bloom& filter) {
      is_loaded = load_later_chunk(filter, *iterator, args[3]);
      return is_loaded;
    });
    keyspace.note_copied(args[3].size());
    count_work(Effort::kChecksum, args[3].size());
  } else if (auto filter = read_first_chunk(args[3])) {
    if (auto refusal = refuse_filter_bytes(execution, args, filter->bit_bytes()))
      return std::move(*refusal);
    for (std::size_t layer = 0; layer < filter->count(); ++layer) filter->bits(layer).allocate();
    set_typed(keyspace, args[1], std::move(*filter));
    is_loaded = true;
  }
  if (!is_loaded) return Reply::error("ERR received bad data");
  keyspace.report(EventClass::kModule, "bf.loadchunk", args[1]);
  return Reply::ok();
}

}  // namespace

// clang-format off
constexpr Command kBloomCommands[] = {
    {.name = "bf.add", .arity = 3, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_bf_add, .since = "8.0.0", .syntax = "key item",
     .summary = "Adds an item to a Bloom filter, and tells whether it was new."},
    {.name = "bf.card", .arity = 2, .flags = kFast, .keys = one_key(Use::kRead), .run = do_bf_card,
     .since = "8.0.0", .syntax = "key",
     .summary = "Counts the items that a Bloom filter has taken as new."},
    {.name = "bf.exists", .arity = 3, .flags = kFast, .keys = one_key(Use::kRead),
     .run = do_bf_exists, .since = "8.0.0", .syntax = "key item",
     .summary = "Tells whether a Bloom filter may have an item."},
    {.name = "bf.info", .arity = -2, .flags = kFast, .keys = one_key(Use::kRead), .run = do_bf_info,
     .since = "8.0.0", .syntax = "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]",
     .summary = "Describes a Bloom filter."},
    {.name = "bf.insert", .arity = -4, .flags = kGrows, .keys = one_key(Use::kUpdate),
     .run = do_bf_insert, .since = "8.0.0",
     .syntax = "key [CAPACITY capacity] [ERROR rate] [EXPANSION factor] [NOCREATE] [NONSCALING] "
               "ITEMS item [item ...]",
     .summary = "Adds items to a Bloom filter, which it creates with these options."},
    {.name = "bf.loadchunk", .arity = 4, .flags = kGrows, .keys = one_key(Use::kUpdate),
     .run = do_bf_loadchunk, .since = "8.0.0", .syntax = "key iterator chunk",
     .summary = "Builds a Bloom filter from the replies of BF.SCANDUMP."},
    {.name = "bf.madd", .arity = -3, .flags = kGrows, .keys = one_key(Use::kUpdate),
     .run = do_bf_madd, .since = "8.0.0", .syntax = "key item [item ...]",
     .summary = "Adds items to a Bloom filter, and tells which were new."},
    {.name = "bf.mexists", .arity = -3, .keys = one_key(Use::kRead), .run = do_bf_mexists,
     .work = {work_of_filter_probes}, .since = "8.0.0", .syntax = "key item [item ...]",
     .summary = "Tells which of these items a Bloom filter may have."},
    {.name = "bf.reserve", .arity = -4, .flags = kGrows, .keys = one_key(Use::kInsert),
     .run = do_bf_reserve, .since = "8.0.0",
     .syntax = "key rate capacity [EXPANSION factor] [NONSCALING]",
     .summary = "Creates a Bloom filter with a rate of false positives."},
    {.name = "bf.scandump", .arity = 3, .keys = one_key(Use::kRead), .run = do_bf_scandump,
     .since = "8.0.0", .syntax = "key iterator",
     .summary = "Returns the next chunk of a Bloom filter. The first and the last iterator are 0."},
};
// clang-format on
extern constexpr Rows kBloomRows{group::kBloom, feature::kDocuments, kBloomCommands};

}  // namespace holdfast::kv
