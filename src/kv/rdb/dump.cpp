#include "kv/rdb/dump.hpp"

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/rdb/rdb_value.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kFooterBytes = 10;  // the version and the checksum
// Redis does not store longer strings as integers.
constexpr std::size_t kIntegerBytesMax = 11;

}  // namespace

std::optional<Payload> open_payload(std::string_view payload) {
  count_work(Effort::kChecksum, payload.size());
  if (payload.size() < kFooterBytes) return std::nullopt;
  const std::size_t body = payload.size() - kFooterBytes;
  RdbReader footer(payload.substr(body), 0);
  const auto version = static_cast<unsigned>(footer.little(2));
  if (footer.little(8) != rdb_checksum(payload.substr(0, body + 2))) return std::nullopt;
  return Payload{payload.substr(0, body), version};
}

void put_little(std::uint64_t number, unsigned bytes, std::string& out) {
  for (unsigned i = 0; i < bytes; ++i) out += static_cast<char>(number >> 8 * i & 0xff);
}

void put_big(std::uint64_t number, unsigned bytes, std::string& out) {
  for (unsigned i = bytes; i-- > 0;) out += static_cast<char>(number >> 8 * i & 0xff);
}

void put_rdb_length(std::uint64_t length, std::string& out) {
  if (length < 1 << 6) return put_big(length, 1, out);
  if (length < 1 << 14) return put_big(rdb::kLength14 << 14 | length, 2, out);
  const bool is_short = length <= UINT32_MAX;
  out += static_cast<char>(is_short ? rdb::kLength32 : rdb::kLength64);
  put_big(length, is_short ? 4 : 8, out);
}

void put_rdb_string(std::string_view value, std::string& out) {
  const auto number = value.size() <= kIntegerBytesMax ? parse_integer(value) : std::nullopt;
  for (unsigned kind = rdb::kInt8; number && kind <= rdb::kInt32; ++kind) {
    const unsigned bytes = 1u << kind;
    const std::int64_t bound = std::int64_t{1} << (8 * bytes - 1);
    if (*number < -bound || *number >= bound) continue;
    out += static_cast<char>(rdb::kEncoded << 6 | kind);
    return put_little(static_cast<std::uint64_t>(*number), bytes, out);
  }
  put_rdb_length(value.size(), out);
  out += value;
}

std::string with_footer(std::string body, unsigned version) {
  count_work(Effort::kChecksum, body.size());
  put_little(version, 2, body);
  put_little(rdb_checksum(body), 8, body);
  return body;
}

std::string dump(const Entry& entry, std::uint32_t rules) {
  if (entry.type() == Type::kString) return dump_string(entry.view());
  std::string body;
  const auto* stream = find_in<collection::Stream>(entry.content());
  if (stream != nullptr) count_work(Effort::kVisit, 20 * stream->count());  // for the listpacks
  if (stream != nullptr && has(rules, feature::kLongListpackEntries) &&
      has_disputed_string(*stream)) {
    // Redis 7.0 would misread the short form, and refuses this version. Valkey takes no higher one.
    put_rdb_value(*stream, body, true);
    return with_footer(std::move(body), kRdbVersion + 1);
  }
  put_rdb_collection(entry.content(), body);
  const auto* hash = find_in<collection::Hash>(entry.content());
  const bool has_expiry = hash != nullptr && hash->expiring() > 0;
  return with_footer(std::move(body), has_expiry ? rdb::kFieldExpiryVersion : kRdbVersion);
}

std::string dump_string(std::string_view value) {
  std::string body(1, kRdbString);
  put_rdb_string(value, body);
  return with_footer(std::move(body));
}

std::string dump_libraries(const std::vector<std::string_view>& sources) {
  std::string body;
  for (const std::string_view source : sources) {
    body += static_cast<char>(rdb::kFunction);
    put_rdb_string(source, body);
  }
  return with_footer(std::move(body));
}

std::expected<std::vector<std::string>, DumpError> load_libraries(std::string_view payload,
                                                                  std::size_t size_max) {
  const auto opened = open_payload(payload);
  if (!opened) return std::unexpected(DumpError::kFooter);
  RdbReader in(opened->body, size_max);
  std::vector<std::string> sources;
  while (!in.at_end()) {
    if (in.byte() != rdb::kFunction) in.fail();
    sources.push_back(in.string());
  }
  if (!in.ok()) return std::unexpected(in.error());
  return sources;
}

// Like Redis, ignores any bytes between the value and the version.
std::expected<EntryHandle, DumpError> load_dump(std::string_view key, std::string_view payload,
                                                std::size_t size_max, std::uint32_t rules) {
  const auto opened = open_payload(payload);
  if (!opened) return std::unexpected(DumpError::kFooter);
  return load_rdb_value(key, opened->body, opened->version, size_max, rules);
}

std::expected<EntryHandle, DumpError> load_rdb_value(std::string_view key, std::string_view value,
                                                     unsigned version, std::size_t size_max,
                                                     std::uint32_t rules) {
  RdbReader in(value, size_max, rules);
  const unsigned type = in.byte();
  EntryHandle entry = read_rdb_entry(key, type, version, in);
  if (!in.ok()) return std::unexpected(in.error());
  return entry;
}

std::uint64_t unpacked_size(std::string_view payload) {
  RdbReader in(payload, 0);
  if (in.byte() != kRdbString) return RdbReader::kUnpackedPerByte * payload.size();
  const RdbReader::StringHead head = in.string_head();
  return head.form == RdbReader::StringHead::Form::kCompressed ? head.size : 0;
}

}  // namespace holdfast::kv
