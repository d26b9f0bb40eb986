#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/import/document_difference.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// A key as a server has dumped it.
struct DumpedKey {
  std::optional<std::string> payload = {};  // nullopt: there is no such key
  std::uint64_t expires_ms = 0;             // Unix time; zero: never
  std::string error = {};                   // the server's error reply, if any
  bool is_too_large = false;                // too large for DUMP; use KeyReader::read()
};

// Fetches keys with pipelined DUMP commands. Replies are read one by one, so that only one value is
// in memory at a time.
class KeyReader {
 public:
  explicit KeyReader(Link& link) : link_(link) {
    const resp::Value reply = link.call({"PEXPIRETIME", ""});
    is_exact_ = !reply.is_error() || is_error(reply, resp::ErrorCode::kMoved);
  }

  void request(const Words& keys);
  // Returns the next one of the requested keys.
  DumpedKey next();
  // Fetches one key of any size. REQUIRES: next() has returned all requested keys.
  DumpedKey read(const std::string& name, std::uint64_t now_ms);
  // Whether DumpedKey::expires_ms is exact. Servers before Redis 7 report only the remaining TTL.
  bool is_exact() const { return is_exact_; }

 private:
  Link& link_;
  bool is_exact_ = false;
};

// Describes how a key differs between the source and the target. Expiries may differ by
// `tolerance_ms`. Ignores encodings, and the stream state that Redis does not replicate: delivery
// times, delivery counts and idle consumers.
KeyDifference difference_of(const DumpedKey& source, const DumpedKey& cluster,
                            std::uint64_t tolerance_ms, std::uint64_t now_ms);
// Compares two payloads of DUMP in the same way, but ignores when the fields of hashes expire.
bool has_same_value(std::string_view payload, std::string_view other, std::uint64_t now_ms);

}  // namespace holdfast::tools::importing
