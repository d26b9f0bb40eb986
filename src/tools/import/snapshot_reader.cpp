#include "tools/import/snapshot_reader.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr std::size_t kSnapshotHeaderBytes = 9;  // "REDIS" or "VALKEY", and the RDB version

// Redis Enterprise writes these opcodes, each with one number that is no part of the data.
constexpr unsigned kEnterpriseIdleTime = 107;
constexpr unsigned kEnterpriseSlot = 121;

void require_known_type(unsigned type, std::uint64_t offset) {
  if (type == kv::rdb::kModule || type == kv::rdb::kArray || kv::holdfast_type_of(type)) return;
  throw Failure("the value at offset " + std::to_string(offset) + " has the unknown type " +
                std::to_string(type) + ": the snapshot is damaged, or comes from another server " +
                "than Redis up to 8.8 and Valkey up to 9.1");
}

// Converts an RDB expiry to StoredKey::expires_ms. As in Redis, -1 means no expiry, and any other
// time up to zero has already passed.
std::uint64_t expiry_of(std::int64_t ms) {
  return ms == -1 ? 0 : static_cast<std::uint64_t>(std::max<std::int64_t>(ms, 1));
}

std::optional<unsigned> snapshot_version(std::string_view header) {
  return parse_unsigned<unsigned>(header.substr(header.starts_with("REDIS") ? 5 : 6));
}

// Reads RediSearch's record, and returns a phrase that names its indexes for the user. The record's
// format keeps changing, so this relies only on what all versions share: an index begins with its
// name, its flags, its number of fields, and the name of its first field.
std::string describe_stored_indexes(RdbInput& in) {
  Words names;
  std::string text;                    // the last string
  std::vector<std::uint64_t> numbers;  // the numbers after `text`
  std::optional<std::uint64_t> count;
  for (auto field = kv::read_module_field(in); field != kv::ModuleField::kEnd;
       field = kv::read_module_field(in)) {
    if (field != kv::ModuleField::kString) {
      const std::uint64_t number = kv::pass_module_field(field, in);
      if (numbers.size() < 3) numbers.push_back(number);
      continue;
    }
    if (!count) count = numbers.size() == 2 ? numbers[1] : 0;
    if (text.ends_with('\0') && numbers.size() == 2 && numbers[0] > 1 && numbers[0] <= UINT32_MAX &&
        numbers[1] > 0)
      names.push_back(in_quotes(text.substr(0, text.size() - 1)));
    text = in.string();
    numbers.clear();
  }
  if (!count) return {};
  if (names.empty() || names.size() != count) return "the search indexes";
  return fmt::format("the search indexes ({})", fmt::join(names, ", "));
}

// Whether a module's record holds data, meaning anything but zeros. Modules such as RedisGraph
// write a zero count into every snapshot, even if they are unused. The first number is ignored: it
// only says whether the record comes before or after the keys.
bool has_module_content(RdbInput& in) {
  bool has_content = false;
  bool is_first = true;
  for (auto field = kv::read_module_field(in); field != kv::ModuleField::kEnd;
       field = kv::read_module_field(in)) {
    const bool is_float = field == kv::ModuleField::kFloat || field == kv::ModuleField::kDouble;
    const bool is_empty = kv::pass_module_field(field, in) == 0 && !is_float;
    if (!std::exchange(is_first, false) && !is_empty) has_content = true;
  }
  return has_content;
}

}  // namespace

bool is_snapshot(Input& input) {
  return input.starts_with("REDIS0") || input.starts_with("VALKEY0");
}

SnapshotReader::SnapshotReader(Input& input, SnapshotSink* sink, const LeaveOut& leave_out,
                               LargestParts& largest)
    : input_(input),
      in_(input),
      sink_(sink),
      leave_out_(leave_out),
      largest_(largest),
      values_(
          in_, sink == nullptr ? 0 : sink->part_bytes(),
          sink == nullptr ? ValueReader::TakePart()
                          : [this](const ValuePart& part) { sink_->add_part(key_, part); }) {}

void SnapshotReader::read(std::string_view file) {
  constexpr unsigned kFirstWithChecksum = 5;
  if (sink_ == nullptr) input_.begin_checksum();
  key_.version = snapshot_version(in_.raw(kSnapshotHeaderBytes)).value_or(0);
  if (key_.version == 0) in_.fail();
  try {
    read_records(file);
  } catch (const TruncatedInput&) {
    if (const InputEnd* end = input_.end()) end->require_cut_snapshot(key_.place.offset);
    throw;
  }
  const std::uint64_t computed = input_.end_checksum();
  if (key_.version < kFirstWithChecksum) return;
  // A checksum of zero means that there is none: Redis writes that with `rdbchecksum no`.
  const std::uint64_t stored = in_.little(8);
  if (sink_ == nullptr && stored != 0 && stored != computed) {
    throw Failure("the snapshot is damaged: its checksum, before offset " +
                  std::to_string(in_.offset()) + ", is wrong");
  }
}

void SnapshotReader::read_records(std::string_view file) {
  for (bool was_unnamed = false;;) {
    key_.place = {.file = file, .offset = in_.offset(), .count = 1};
    const unsigned opcode = in_.byte();
    if (opcode == kv::rdb::kEndOfSnapshot) return;
    if (read_opcode(opcode)) {
      was_unnamed = false;
      continue;
    }
    // Check the type first, because the bytes after an unknown opcode may not be a key name.
    require_known_type(opcode, key_.place.offset);
    key_.name = in_.string();
    // Two empty key names in a row mean corruption: that is how a run of zero bytes parses.
    if (std::exchange(was_unnamed, key_.name.empty()) && key_.name.empty()) in_.fail();
    read_value(opcode);
  }
}

void SnapshotReader::read_dumped(StoredKey key) {
  key_ = std::move(key);
  unsigned type = in_.byte();
  if (type == kv::rdb::kKeyMetadata) {
    metadata_ = read_key_metadata();
    type = in_.byte();
  }
  require_known_type(type, 0);
  read_value(type);
}

bool SnapshotReader::read_opcode(unsigned opcode) {
  using enum kv::rdb::Opcode;
  switch (opcode) {
    case kDatabase: {
      database_ = in_.length();
      largest_.highest_database = std::max(largest_.highest_database, database_);
      key_.place.count = 0;
      give_command({"SELECT", std::to_string(database_)});
      break;
    }
    case kExpiryMs:
      key_.expires_ms = expiry_of(static_cast<std::int64_t>(in_.little(8)));
      break;
    case kExpirySeconds:
      key_.expires_ms = expiry_of(std::int64_t{1000} * static_cast<std::int32_t>(in_.little(4)));
      break;
    case kFunction:
      give_command({"FUNCTION", "LOAD", "REPLACE", in_.string()});
      break;
    case kAuxiliary:
      read_auxiliary();
      break;
    case kModuleData:
      read_module_data();
      break;
    case kKeyMetadata:
      if (key_.version < kv::rdb::kValkeyVersion) {
        metadata_ = read_key_metadata();
        break;
      }
      in_.pass_string();
      for (std::uint64_t ranges = in_.length(); ranges > 0; --ranges) in_.length(), in_.length();
      leave_out("the rest of the slots that were being moved to this server");
      break;
    case kSlotInfo:
    case kTableSizes:
    case kIdleTime:
    case kEnterpriseIdleTime:
    case kEnterpriseSlot:
      for (int i = opcode == kSlotInfo ? 3 : opcode == kTableSizes ? 2 : 1; i > 0; --i)
        in_.length();
      break;
    case kFrequency:
      in_.byte();
      break;
    default:
      return false;
  }
  return true;
}

void SnapshotReader::read_auxiliary() {
  const std::string name = in_.string();
  const std::string value = in_.string();
  // Load the scripts that Redis 5 and 6 put here, because the replication stream may call them by
  // EVALSHA.
  if (name == "lua") give_command({"SCRIPT", "LOAD", value});
  if (name == "aof-preamble" || name == "aof-base") precedes_commands_ = value != "0";
  if (name == "redis-ver" && origin_ == Origin::kUnknown) origin_ = origin_of_redis(value);
  if (name == "valkey-ver") origin_ = Origin::kValkey;
  if (name == "repl-stream-db" && !value.starts_with('-')) stream_database_ = value;
}

void SnapshotReader::read_module_data() {
  const std::string name = kv::ModuleId{in_.length()}.name();
  if (name == "ft_index0") {
    indexes_ += describe_stored_indexes(in_);
    return;
  }
  if (!has_module_content(in_)) return;
  if (name == "Vk-Search") {
    indexes_ = "the search indexes";
    return;
  }
  leave_out("data of the module " + name + " that belongs to no key");
}

std::string SnapshotReader::read_key_metadata() {
  std::string names;
  for (std::uint64_t classes = in_.length(); classes > 0; --classes) {
    names += " " + kv::module_name(in_.little(4) >> 8, 4);
    in_.pass_module_data();
  }
  return names;
}

void SnapshotReader::read_value(unsigned type) {
  const ValueReader::Outcome outcome = values_.read(type, key_.version);
  if (sink_ != nullptr) sink_->end_key(key_);
  const bool is_chosen = !only_database || *only_database == database_;
  if (is_chosen && note_size && outcome.left_out.empty()) note_size(database_, key_, outcome.size);
  key_.expires_ms = 0;
  if (!is_chosen) return metadata_.clear();
  largest_.note_key(key_.name);
  if (outcome.longest > largest_.longest_value) {
    largest_.longest_value = outcome.longest;
    largest_.place_of_longest_value = key_.place.text() + ", the key " + in_quotes(key_.name);
  }
  if (!outcome.left_out.empty())
    leave_out(outcome.left_out + " in the key " + in_quotes(key_.name));
  if (metadata_.empty()) return;
  leave_out("data of the module" + std::exchange(metadata_, {}) + " at the key " +
            in_quotes(key_.name));
}

void SnapshotReader::give_command(std::initializer_list<std::string_view> words) {
  if (sink_ != nullptr) sink_->add_command(key_.place, Args(words.begin(), words.size()));
}

void SnapshotReader::leave_out(const std::string& what) {
  if (leave_out_(key_.place, what)) return;
  throw Failure(key_.place.text() + ": Holdfast can't store " + what + kHowToLeaveOut);
}

}  // namespace holdfast::tools::importing
