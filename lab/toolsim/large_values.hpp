#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/replies.hpp"
#include "sim/rng.hpp"

namespace holdfast::sim {

// A key with a value of some kilobytes, and the model of that value. Only one client uses the key.
// The replies must show that each acknowledged write has taken effect once and in order, and no
// refused one. A write without a known outcome may take effect at any later time.
//
// No change makes the value larger than it was at first.
class LargeValue {
 public:
  enum class Kind : std::uint8_t {
    kBitmap,    // gets SETBIT
    kHash,      // gets HINCRBY, and HDEL as a trim
    kList,      // gets RPUSH, LPOP and LTRIM
    kReplaced,  // a string that is overwritten; only this kind has an expiry, and may be evicted
  };
  struct Outcome {
    std::optional<resp::Value> reply = {};  // empty unless the request is known to be executed
    bool is_unknown = false;
    bool has_lost_machine = false;  // see World::has_lost_machine()
  };
  struct Request {
    client::Words words;
    // Must be called in the order of the requests. Throws Monitor::Violation.
    std::function<void(const Outcome&)> check = [](const Outcome&) {};
  };

  static std::unique_ptr<LargeValue> make(Kind kind, std::string key, std::size_t bytes);
  virtual ~LargeValue() = default;

  const std::string& key() const { return key_; }
  void allow_eviction() { may_be_evicted_ = true; }
  // Returns a command that creates the key. It has no effect if it is executed again.
  virtual client::Words creation() const = 0;
  virtual Request change(Rng& rng) = 0;
  // A change of a part rewrites at least about this much. Zero if changes replace the whole value.
  virtual std::size_t rewritten_bytes() const { return bytes_; }
  // Returns a change that works on a full disk, or else a read.
  virtual Request trim(Rng& /*rng*/) { return read(); }
  virtual Request read() = 0;

 protected:
  LargeValue(std::string key, std::size_t bytes) : key_(std::move(key)), bytes_(bytes) {}
  // Returns bytes that don't compress, and that follow from the key and the number.
  std::string piece(std::uint64_t number, std::size_t bytes) const;
  void demand(bool holds, const char* complaint) const;

  const std::string key_;
  const std::size_t bytes_;
  bool may_be_evicted_ = false;
};

}  // namespace holdfast::sim
