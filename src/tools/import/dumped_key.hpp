#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/document_difference.hpp"
#include "tools/import/queue_digest.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// A key as a server has dumped it.
struct DumpedKey {
  bool exists() const { return payload || digest; }

  std::optional<std::string> payload = {};
  std::uint64_t expires_ms = 0;            // Unix time; zero: never
  std::string error = {};                  // the server's error reply, if any
  bool is_too_large = false;               // too large for DUMP; use KeyReader::read()
  std::optional<QueueDigest> digest = {};  // a long list or stream has this in place of a payload
};

// Fetches keys with pipelined DUMP commands. Replies are read one by one, so that only one value is
// in memory at a time.
class KeyReader {
 public:
  explicit KeyReader(Link& link) : link_(link) {
    const resp::Value reply = link.call({"PEXPIRETIME", ""});
    is_exact_ = !reply.is_error() || is_error(reply, resp::ErrorCode::kMoved);
  }

  // Asks for the keys, but not for the DUMP of a long list or stream, which then counts as too
  // large. REQUIRES: next() has returned all requested keys.
  void request(const Words& keys);
  // Asks for the DUMP of one more key, however large. This does not wait for the server.
  void request_dump(const std::string& key);
  // Returns the next one of the requested keys.
  DumpedKey next();
  // Fetches one key of any size. A list or a stream that is too large gets a digest.
  // REQUIRES: next() has returned all requested keys.
  DumpedKey read(const std::string& name, std::uint64_t now_ms);
  // Whether DumpedKey::expires_ms is exact. Servers before Redis 7 report only the remaining TTL.
  bool is_exact() const { return is_exact_; }

 private:
  std::vector<bool> find_long_queues(const Words& keys);
  void add_request(const std::string& key, bool is_dumped, std::string& requests);

  Link& link_;
  std::deque<bool> is_dumped_;  // for each requested key that next() has not returned
  bool is_exact_ = false;
};

// Describes how a key differs between the source and the target. Expiries may differ by
// `tolerance_ms`. Ignores encodings, and the stream state that Redis does not replicate: delivery
// times, delivery counts and idle consumers.
KeyDifference difference_of(const DumpedKey& source, const DumpedKey& cluster,
                            std::uint64_t tolerance_ms, std::uint64_t now_ms);
// Compares two values in the same way, but ignores all expiries. REQUIRES: both keys exist.
bool has_same_value(const DumpedKey& one, const DumpedKey& other, std::uint64_t now_ms);

}  // namespace holdfast::tools::importing
