#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::frontend {

// The options that a client has chosen with CLIENT TRACKING.
struct TrackingMode {
  bool is_on = false;
  bool broadcasts = false;  // BCAST: is told about all keys with the prefixes, whether it read them
  bool opts_in = false;     // OPTIN: only remembers the keys of commands after CLIENT CACHING YES
  bool opts_out = false;    // OPTOUT: remembers all keys but those after CLIENT CACHING NO
  bool no_loop = false;     // NOLOOP: is not told about its own changes
  std::set<std::string> prefixes;    // of BCAST; "" for all keys
  std::size_t prefix_bytes = 0;      // their memory, here and in Tracking
  std::uint64_t redirect = 0;        // the client that is told instead; zero: the client itself
  bool has_broken_redirect = false;  // that client has disconnected

  bool caching_given = false;  // CLIENT CACHING came just before this command

  bool remembers_keys() const {
    return is_on && !broadcasts && (opts_in ? caching_given : !(opts_out && caching_given));
  }
};

// The keys that the clients of a node may have in their own caches.
//
// A key is remembered until it changes once. Then the clients that have read it are told, and must
// read it again before they are told about the next change.
class Tracking {
 public:
  using Clients = std::set<std::uint64_t>;

  // Turns tracking on or off for a client. With BCAST, `mode` has the prefixes.
  void start(std::uint64_t client, const TrackingMode& mode);
  void stop(std::uint64_t client, const TrackingMode& mode);
  void remove_prefixes(std::uint64_t client, const TrackingMode& mode);
  // Records the key patterns of the user of a client with BCAST. Returns whether they differ from
  // those that were recorded before.
  bool note_key_patterns(std::uint64_t client, std::vector<std::string> patterns);
  // The client has read the key.
  void remember(std::uint64_t client, std::string_view key);
  // Returns the clients that have read the key, and forgets them. Some of them may have
  // disconnected since then, or have changed their mode.
  Clients take_readers(std::string_view key);
  // A large table takes long to destroy, so each call of free_forgotten() destroys a part.
  void forget_keys();
  void free_forgotten();
  bool has_forgotten() const { return !forgotten_.empty(); }
  // A remembered key, to be forgotten because there are too many. Not the same one each time.
  std::string next_victim();

  const Clients& clients() const { return clients_; }  // with tracking on
  std::size_t keys() const { return readers_.size(); }
  std::size_t items() const { return items_; }  // pairs of a key and a client that has read it
  // Whether the keys and their readers exceed what the node's settings allow. Zero is no limit.
  bool is_too_large(std::uint64_t keys_max, std::uint64_t memory_limit) const;
  // The clients with BCAST, by prefix.
  const std::map<std::string, Clients, std::less<>>& prefixes() const { return prefixes_; }

 private:
  using Readers = std::map<std::string, Clients, std::less<>>;  // by key

  Clients clients_;
  Readers readers_;
  std::vector<Readers> forgotten_;  // none is empty
  std::map<std::string, Clients, std::less<>> prefixes_;
  std::map<std::uint64_t, std::vector<std::string>> key_patterns_;  // by client
  std::size_t items_ = 0;
  std::size_t key_bytes_ = 0;
  std::string last_victim_;
};

}  // namespace holdfast::frontend
