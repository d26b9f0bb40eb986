#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/export_form.hpp"
#include "tools/import/rebuilt_queue.hpp"
#include "tools/import/scratch_key.hpp"
#include "tools/import/stored_keys.hpp"

namespace holdfast::tools::importing {

// The advice that is appended to an error about conflicts.
inline constexpr const char* kHowToSettleConflicts =
    "--overwrite replaces what the cluster has, and --only-missing keeps it";

// How a key of the input relates to the target's key of the same name.
struct Finding {
  enum class Kind : std::uint8_t {
    kMissing,   // the target lacks the key
    kEqual,     // both have the same value; their expiries may differ
    kObsolete,  // the input's key has expired, or is an older copy of a feed's stream
    kConflict,
  };

  Kind kind = Kind::kMissing;
  std::string text = {};  // a sentence that names the key, if it is a conflict
};

// Compares a key of the input with the target's.
Finding compare_with_stored(Environment& environment, StoredKeys& target, std::uint32_t database,
                            const std::string& name, const DumpedKey& imported,
                            const DumpedKey& stored);

// Looks up the keys and libraries of a snapshot or an export in the target, and passes on only
// those that are missing there. Another client may still create a key afterwards; see OnlyMissing.
// REQUIRES: the commands have the form of an export.
class ConflictCheck : public Destination {
 public:
  // `report` gets the text of each conflict, after all earlier keys were passed on. It may throw.
  using Report = std::function<void(const std::string&)>;
  ConflictCheck(Environment& environment, StoredKeys& target, Destination& next, Report report)
      : environment_(environment),
        target_(target),
        next_(next),
        report_(std::move(report)),
        scratch_(environment) {}

  void add(const Place& place, Args args) override;
  // Decides about the keys that wait. More commands may follow for the last key.
  void flush();
  // Decides about the last key too. If its value may be incomplete, it is left out.
  void end_key(bool is_whole = true);
  std::uint64_t equal_keys() const { return equal_keys_; }

 private:
  using Commands = std::vector<std::pair<Place, Words>>;
  // A key whose commands wait in memory, so that many keys can be looked up at once.
  struct Key {
    std::string name;
    Commands commands = {};
    std::size_t bytes = 0;
    std::uint64_t batch = 0;   // the number of the IMPORT RESTORE that had this key; zero if none
    bool is_complete = false;  // see KeyPart::completes()
  };
  // The commands of a key that is too large to wait are passed on, or executed for a comparison.
  enum class Handling : std::uint8_t { kWaits, kPassed, kCompared };

  void add_batch(const Place& place, Args args);
  void add_to_key(const Place& place, Args args);
  void enqueue(Key key);
  std::vector<Finding> look_up(const std::vector<Key>& keys);
  void pass_on(std::span<const Key> keys);
  void count(const Finding& finding);
  void add_keyless(const Place& place, Args args, std::string_view name);
  void add_library(const Place& place, const std::string& source);

  Environment& environment_;
  StoredKeys& target_;
  Destination& next_;
  Report report_;
  ScratchKey scratch_;
  RebuiltQueue
      queue_;  // takes the place of `scratch_` for a list or stream that is too large to wait
  KeyParts parts_;
  std::uint32_t database_ = 0;
  std::vector<Key> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::uint64_t batches_ = 0;
  std::optional<Key> key_;  // the key for which further commands may come
  Handling handling_ = Handling::kWaits;
  // The source of each library by its name: the target's, and those that were passed on.
  std::optional<std::map<std::string, std::string>> libraries_;
  std::uint64_t equal_keys_ = 0;
};

}  // namespace holdfast::tools::importing
