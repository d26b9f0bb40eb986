#include "cli/import/rdb_file.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "base/integer.hpp"
#include "cli/backup/rebuild_commands.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::cli {
namespace {

constexpr std::string_view kRedis = "REDIS";
constexpr std::string_view kValkey = "VALKEY";
constexpr std::size_t kHeaderBytes = 9;  // with the version, which has the other digits
constexpr std::size_t kChecksumBytes = 8;
constexpr std::size_t kStringBytesMax = 512 << 20;
constexpr std::size_t kWrittenBytes = 256 << 10;

// The first byte of each part of an RDB file. If it is none of these numbers, it is the type of a
// value, and a key and this value follow.
enum Opcode : unsigned {
  kSlotInfo = 244,
  kFunction = 245,
  kIdleTime = 248,
  kFrequency = 249,
  kAuxiliary = 250,
  kTableSizes = 251,
  kExpiryMs = 252,
  kExpirySeconds = 253,
  kDatabase = 254,
  kEnd = 255
};

class RdbFile {
 public:
  RdbFile(std::string_view file, unsigned version)
      : in_(file.substr(kHeaderBytes), kStringBytesMax), version_(version) {}

  // Appends the commands for the next part of the file. Returns false at the end of the file, and
  // after an error.
  bool put_next(std::string& out) {
    const unsigned opcode = in_.byte();
    switch (opcode) {
      case kEnd:
        return false;
      case kDatabase:
        select(in_.length(), out);
        break;
      case kExpiryMs:
        expires_ms_ = in_.little(8);
        break;
      case kExpirySeconds:
        expires_ms_ = 1000 * in_.little(4);
        break;
      case kFunction:
        resp::write_request(std::array<std::string, 4>{"FUNCTION", "LOAD", "REPLACE", in_.string()},
                            out);
        break;
      default:
        if (opcode < kSlotInfo) {
          put_key(opcode, out);
        } else {
          skip(opcode);
        }
    }
    return in_.ok();
  }

  bool ok() const { return in_.ok(); }
  // The last key that was read, for error messages.
  const std::string& key() const { return key_; }

 private:
  void put_key(unsigned type, std::string& out) {
    key_ = in_.string();
    const kv::EntryHandle entry = kv::read_rdb_entry(key_, type, version_, in_);
    if (!in_.ok()) return;
    entry->expires_ms = std::exchange(expires_ms_, 0);
    put_commands(*entry, out);
  }

  void select(std::uint64_t database, std::string& out) {
    if (database == std::exchange(database_, database)) return;
    resp::write_request(std::array<std::string, 2>{"SELECT", std::to_string(database)}, out);
  }

  void skip(unsigned opcode) {
    switch (opcode) {
      case kIdleTime:
        in_.length();
        return;
      case kFrequency:
        in_.byte();
        return;
      case kAuxiliary:
        in_.string();
        in_.string();
        return;
      case kTableSizes:
        in_.length();
        in_.length();
        return;
      case kSlotInfo:
        for (int i = 0; i < 3; ++i) in_.length();
        return;
      default:
        in_.fail();
    }
  }

  kv::RdbReader in_;
  unsigned version_;
  std::uint64_t expires_ms_ = 0;  // of the next key
  std::uint64_t database_ = 0;
  std::string key_;
};

// Returns the version of the format, or zero if the file is damaged.
unsigned verify(std::string_view file) {
  constexpr unsigned kFirstWithChecksum = 5;
  if (file.size() < kHeaderBytes + kChecksumBytes) return 0;
  const std::size_t name = (file.starts_with(kRedis) ? kRedis : kValkey).size();
  const auto version = parse_unsigned<unsigned>(file.substr(name, kHeaderBytes - name));
  if (!version || *version < kFirstWithChecksum) return version.value_or(0);
  const std::size_t end = file.size() - kChecksumBytes;
  const std::uint64_t checksum = kv::RdbReader(file.substr(end), 0).little(kChecksumBytes);
  // Zero: Redis was configured to write no checksum.
  return checksum == 0 || checksum == kv::rdb_checksum(file.substr(0, end)) ? *version : 0;
}

}  // namespace

bool is_rdb_file(std::string_view bytes) {
  return bytes.starts_with(kRedis) || bytes.starts_with(kValkey);
}

std::expected<void, std::string> convert_rdb_file(
    std::string_view file, const std::function<bool(std::string_view)>& write) {
  const unsigned version = verify(file);
  if (version == 0) return std::unexpected("the RDB file is damaged or incomplete");
  std::string commands;
  RdbFile checked(file, version);
  while (checked.put_next(commands)) commands.clear();
  if (!checked.ok()) {
    return std::unexpected(
        "the RDB file has a value that can't be imported, for example of a "
        "module, at or after the key '" +
        checked.key() + "'");
  }
  RdbFile read(file, version);
  commands.clear();
  while (read.put_next(commands)) {
    if (commands.size() < kWrittenBytes) continue;
    if (!write(commands)) return {};
    commands.clear();
  }
  write(commands);
  return {};
}

}  // namespace holdfast::cli
