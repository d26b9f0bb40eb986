#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// Replays JSON commands when the documents can't be fetched from a server, as with an append-only
// file. The commands come from a server (`origin`) that may behave differently from Holdfast, which
// follows Redis 8. So this class rewrites a command to keep its original effect. Where that is
// impossible, it warns that the key may differ.
class RepeatedDocuments : public Destination {
 public:
  RepeatedDocuments(Environment& environment, Destination& next)
      : environment_(environment), next_(next) {}

  Origin origin = Origin::kUnknown;

  void add(const Place& place, Args args) override;

 private:
  void add_deletion(const Place& place, Args args);
  void add_setting(const Place& place, Args args);
  void add_trimming(const Place& place, Args args);
  void note_expiry(Args args);
  void name_doubt(Args args, std::size_t key_at = 1);
  void name_rounding(std::string_view key, Args values);

  Environment& environment_;
  Destination& next_;
  bool has_documents_ = false;
  // The std::hash of each key name with an expiry. Filled only if `origin` is unknown. Replacing
  // such a key's document causes a warning, because Valkey would remove the expiry, while Holdfast
  // keeps it.
  std::set<std::size_t> expiring_;
  std::set<std::string> named_;
};

}  // namespace holdfast::tools::importing
