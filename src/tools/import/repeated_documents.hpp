#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// Replays JSON commands when the documents can't be fetched from a server, as with an append-only
// file. Holdfast has the semantics of Redis 8. This stage rewrites a command to behave as on the
// server that wrote it (`origin`). Where it can't, it warns that the key may differ.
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
  // Hashes of the keys with an expiry. Replacing such a document removes its expiry in Valkey, but
  // not in Holdfast, so it gets a warning. Filled only if the server that wrote the input is
  // unknown.
  std::set<std::size_t> expiring_;
  std::set<std::string> named_;
};

}  // namespace holdfast::tools::importing
