#pragma once

#include <cstdint>

namespace holdfast::kv {

// Decides how far a request may exceed the memory limit, by the kind of data that it adds.
//
// The workers of a job queue must write before they can free memory: they take locks, register
// themselves, and note their jobs and results. Producers use the same commands, but they lengthen a
// backlog. So the reserves are for requests that push onto no list, and add only to *short*
// collections. A collection is short if it would fit into 1/64 of `maxmemory` even if each of its
// elements had cost as much as this request. A producer that feeds a set or a stream therefore gets
// about that much, and nothing if the backlog is long already.
//
// | the request                                                | may exceed the limit by |
// |------------------------------------------------------------|-------------------------|
// | takes a lock, or adds to a set or to a hash that expires   | maxmemory * 3 / 32      |
// | stores a result that expires, and publishes a message      | maxmemory * 3 / 32      |
// | gives a key an expiry, or is small and adds no lasting key | maxmemory / 32          |
//
// Any application sends requests of the last kind, such as those for sessions. Their reserve is
// smaller, so they can't use up that of the workers.
class Bookkeeping {
 public:
  // The kinds of data to which a command can add.
  enum class Target : std::uint8_t {
    kList,
    kSet,  // or a sorted set
    kExpiringHash,
    kRecords,  // any other hash, or a stream
    kLock,     // a string that SET creates with NX and an expiry
    kExpiringString,
    kOther,
  };
  struct Addition {
    Target target = Target::kOther;
    std::uint64_t bytes = 0;     // including those that data tiering may move to the disk
    std::uint64_t elements = 0;  // of the hash, set or stream after the command; otherwise zero
  };

  // A request that adds at most this many bytes is small.
  static constexpr std::uint64_t kSmallBytes = 1024;
  // Any small request that adds only keys with an expiry may exceed the limit by this much.
  static std::uint64_t small_reserve(std::uint64_t maxmemory) { return maxmemory / 32; }

  void note_addition(const Addition& addition);
  // The arguments say by how much a command has changed the numbers of keys without and with an
  // expiry.
  void note_keys(std::int64_t lasting, std::int64_t expiring);
  void note_message() { has_published_ = true; }
  // Returns the bytes by which the request may exceed the limit, if it has added `growth` in all.
  std::uint64_t reserve(std::uint64_t growth, std::uint64_t maxmemory) const;

 private:
  Addition first_;
  std::uint64_t elements_max_ = 0;
  std::uint64_t loose_bytes_ = 0;            // added to anything but hashes, sets and streams
  std::uint64_t expiring_string_bytes_ = 0;  // a part of `loose_bytes_`
  std::int64_t lasting_keys_ = 0;
  bool has_pushed_ = false;
  bool has_registered_ = false;  // the request has added to a set or to a hash that expires
  bool has_locked_ = false;
  bool has_published_ = false;
  bool has_set_expiry_ = false;
};

}  // namespace holdfast::kv
