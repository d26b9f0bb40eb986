#include "tools/backup/rdb_export.hpp"

#include <algorithm>

#include "tools/common/files.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/queue_digest.hpp"

namespace holdfast::tools {
namespace {

using FieldExpiries = ExportServer::FieldExpiries;

bool is_in_pieces(const kv::Pair& pair) {
  return pair.piece > 0 || !pair.is_complete;
}

// Caps the expiry times of hash fields at the year 10889. Valkey allows later times, but Redis
// refuses to load a file that has one.
void limit_expiries(collection::Hash& hash) {
  constexpr std::uint64_t kLatestMs = (std::uint64_t{1} << 48) - 1;
  if (hash.expired(kLatestMs) == hash.expiring()) return;
  const collection::Hash old = hash.clone();
  old.visit(0, old.count(), [&](const collection::Hash::Field& field) {
    if (field.expires_ms > kLatestMs) hash.set_expiry(field.name, kLatestMs);
  });
}

}  // namespace

RdbExport::RdbExport(const ExportOptions& options, std::uint64_t now_ms)
    : server_(options.server),
      drops_field_expiries_(options.drops_field_expiries),
      now_ms_(now_ms) {}

kv::RdbHead RdbExport::load(const kv::Pair& pair) {
  // A large value is split over several pairs, called pieces. For a later piece of a stream, reuse
  // the stream in `part_`, and drop only its entries. The piece needs the field names from the
  // first piece, and extends the existing consumer groups.
  if (pair.piece > 0 && kv::type_of(part_) == kv::Type::kStream) {
    importing::drop_elements(part_);
  } else if (pair.piece == 0 || !kv::is_structure(pair.type)) {
    part_ = kv::make_content(pair.type);
  }
  if (!kv::add_piece(part_, pair.value)) throw Damage("the backup has a malformed value");
  if (auto* hash = kv::find_in<collection::Hash>(part_); hash != nullptr && hash->expiring() > 0) {
    hash->erase_expired(now_ms_, hash->count());
    if (server_ != nullptr && server_->fields == FieldExpiries::kOfRedis) limit_expiries(*hash);
  }
  return kv::rdb_head_of(part_);
}

void RdbExport::survey(std::uint32_t database, const kv::Pair& pair) {
  highest_database_ = std::max(highest_database_, database);
  if (kv::is_structure(pair.type)) return;
  const bool may_differ = pair.type == kv::Type::kHash || pair.type == kv::Type::kStream;
  if (!may_differ && !is_in_pieces(pair)) return;
  kv::RdbHead part = load(pair);
  if (part.first_ms != 0 && !hash_with_expiries_) hash_with_expiries_ = pair.key;
  const auto* stream = kv::find_in<collection::Stream>(part_);
  if (stream != nullptr && kv::has_disputed_string(*stream)) disputed_stream_ = pair.key;
  if (!is_in_pieces(pair)) return;
  if (stream != nullptr) {
    std::string unused;
    part.has_short_lengths = server_ != nullptr && server_->has_short_lengths;
    part.count = kv::put_rdb_items(part, part_, unused);
  }
  kv::RdbHead& whole = heads_[{database, std::string(pair.key)}];
  if (pair.piece > 0) part.count += whole.count;
  if (whole.first_ms != 0 && (part.first_ms == 0 || whole.first_ms < part.first_ms)) {
    part.type = whole.type;
    part.first_ms = whole.first_ms;
  }
  whole = part;
}

// Writes RDB version 10, the newest that Redis 7.0 loads. Expiring hash fields need version 12 for
// Redis, but version 80 for Valkey, which refuses the versions from 12 to 79.
void RdbExport::put_header(std::string& out) {
  database_.reset();
  if (disputed_stream_ && server_ == nullptr) {
    throw Failure("the stream " + in_quotes(*disputed_stream_) +
                  " has a value of a length that servers store in different ways, so no RDB file "
                  "suits all of them. Nothing was written.\nName the server with --for, or export "
                  "commands");
  }
  const FieldExpiries fields = server_ == nullptr ? FieldExpiries::kNone : server_->fields;
  if (!hash_with_expiries_ || drops_field_expiries_) {
    out += "REDIS0010";
  } else if (fields != FieldExpiries::kNone) {
    out += fields == FieldExpiries::kOfRedis ? "REDIS0012" : "VALKEY080";
  } else {
    throw Failure("the hash " + in_quotes(*hash_with_expiries_) +
                  " has fields that expire. Redis 7.0 has no such fields, and later servers store "
                  "them in different ways. Nothing was written.\nName one of those with --for, or "
                  "let the fields stay for ever with --drop-field-expiries");
  }
}

void RdbExport::put_key(std::uint32_t database, const kv::Pair& pair, unsigned type,
                        std::string& out) {
  if (database != std::exchange(database_, database)) {
    out += static_cast<char>(kv::rdb::kDatabase);
    kv::put_rdb_length(database, out);
  }
  if (pair.expires_ms != 0) {
    out += static_cast<char>(kv::rdb::kExpiryMs);
    kv::put_little(pair.expires_ms, 8, out);
  }
  out += static_cast<char>(type);
  kv::put_rdb_string(pair.key, out);
}

void RdbExport::put(std::uint32_t database, const kv::Pair& pair, std::string& out) {
  if (pair.type == kv::Type::kString) {
    put_key(database, pair, kv::kRdbString, out);
    return kv::put_rdb_string(pair.value, out);
  }
  kv::RdbHead head = load(pair);
  if (kv::is_structure(pair.type)) {
    if (!pair.is_complete) return;
    put_key(database, pair, head.type, out);
    kv::put_rdb_items(head, part_, out);
    return;
  }
  if (is_in_pieces(pair)) head = heads_.at({database, std::string(pair.key)});
  head.has_short_lengths = server_ != nullptr && server_->has_short_lengths;
  if (head.first_ms != 0 && drops_field_expiries_) {
    head.type = kv::rdb::kHash;
  } else if (head.first_ms != 0 && server_->fields == FieldExpiries::kOfValkey) {
    head.type = kv::rdb::kEarlyOrValkeyHash;
  }
  const auto* stream = kv::find_in<collection::Stream>(part_);
  if (stream == nullptr && head.count == 0) return;  // all fields have expired
  std::string items;
  const std::uint64_t count = kv::put_rdb_items(head, part_, items);
  if (!is_in_pieces(pair)) head.count = count;
  if (pair.piece == 0) {
    put_key(database, pair, head.type, out);
    kv::put_rdb_head(head, out);
    entries_ = 0;
  }
  out += items;
  if (stream == nullptr) return;
  if (entries_ == 0) first_id_ = stream->count() == 0 ? collection::StreamId() : stream->at(0).id;
  entries_ += stream->count();
  if (pair.is_complete) kv::put_stream_rest(*stream, entries_, first_id_, out);
}

// Writes a function library or an EVAL script. Redis 7 and later ignore EVAL scripts in an RDB
// file, but they are written because `holdfast import` loads them.
void RdbExport::put(const kv::ScriptSource& script, std::string& out) {
  out += static_cast<char>(script.is_library ? kv::rdb::kFunction : kv::rdb::kAuxiliary);
  if (!script.is_library) kv::put_rdb_string("lua", out);
  kv::put_rdb_string(script.source, out);
}

}  // namespace holdfast::tools
