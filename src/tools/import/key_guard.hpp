#pragma once

#include <cstdint>
#include <string>

#include "tools/import/conflicts.hpp"
#include "tools/import/only_missing.hpp"

namespace holdfast::tools::importing {

// Keeps the keys of a snapshot, an export or a server from replacing those of the target. By
// default, it skips equal keys, and throws Failure at the first conflict. With
// ExistingKeys::kSkipped, it skips and names all existing keys. With kReplaced, it does nothing.
class KeyGuard : public Destination {
 public:
  // `next` must lead to `importer`.
  KeyGuard(Environment& environment, ExistingKeys policy, const Target& target, StoredKeys& stored,
           StoreImporter& importer, Destination& next);

  // Says whether the following commands have the form of an export. Other commands are executed as
  // they are. The guard is on at first.
  void set_on(bool is_on);
  void add(const Place& place, Args args) override;
  // Waits until the target has all keys but the last, for which more commands may come.
  void flush();
  // Call this at the end of the input, also after a Failure. The last key is left out unless
  // `is_whole` is set.
  void finish(bool is_whole);

 private:
  template <class Work>
  void stop_on_failure(const Work& work);
  void add_without_comparing(const Place& place, Args args);
  void end_keys(bool is_whole);
  void settle_declined();
  Finding compare_declined(const DeclinedKey& key);
  void stop_at(const std::string& conflict);

  Environment& environment_;
  ExistingKeys policy_;
  StoredKeys& stored_;
  StoreImporter& importer_;
  Destination& next_;
  OnlyMissing missing_;
  ConflictCheck check_;
  ScratchKey scratch_;
  bool is_on_ = true;
  bool has_stopped_ = false;
  std::uint64_t declined_keys_ = 0;  // the keys that were sent, and then skipped or found equal
};

}  // namespace holdfast::tools::importing
