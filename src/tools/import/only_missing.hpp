#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/export_form.hpp"
#include "tools/import/store_importer.hpp"
#include "tools/import/stored_keys.hpp"

namespace holdfast::tools::importing {

// Rewrites commands so that they replace no key. A string of an export gets NX, and a batch of keys
// becomes IMPORT INSERT. Any other value is built under a temporary name and moved by RENAMENX, so
// it arrives whole or not at all. StoreImporter::take_declined() returns the keys that existed.
// REQUIRES: the commands have the form of an export.
class OnlyMissing : public Destination {
 public:
  // `next` must lead to `importer`.
  OnlyMissing(Environment& environment, const Target& target, StoredKeys& stored,
              StoreImporter& importer, Destination& next)
      : target_(target),
        stored_(stored),
        importer_(importer),
        next_(next),
        random_(environment.random()) {}

  // If this is set, the caller deletes the temporary key of each declined RENAMENX.
  bool leaves_declined_values = false;

  void add(const Place& place, Args args) override;
  // Finishes the current key. If its value may be incomplete, the key is not imported.
  void end_key(bool is_whole = true);

 private:
  struct Build {
    std::string name;
    std::string temporary;
    std::uint64_t failed_parts = 0;  // StoreImporter::failed_parts() at the beginning
    Place place = {};                // the position of the last command
    std::size_t bytes = 0;
    bool has_value = false;
    bool may_end = false;  // the last command shows that the value is complete
  };

  void add_batch(const Place& place, Args args);
  void begin_key(std::string_view name);
  void add_part(const Place& place, Args args, std::size_t key_at);
  bool has_all_parts(const Build& key);
  std::string tag_for(std::string_view name);

  const Target& target_;
  StoredKeys& stored_;
  StoreImporter& importer_;
  Destination& next_;
  std::uint64_t random_;
  std::uint64_t builds_ = 0;
  std::vector<std::uint32_t> tags_;  // for each slot, a number that hashes to it
  KeyParts parts_;
  std::uint32_t database_ = 0;
  std::optional<Build> key_;
};

}  // namespace holdfast::tools::importing
