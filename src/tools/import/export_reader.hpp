#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/export_form.hpp"
#include "tools/import/scratch_key.hpp"
#include "tools/import/translator.hpp"

namespace holdfast::tools::importing {

// Separates the exports in an input from its other commands. It turns the commands for a small
// collection of an export into one value, which is then imported like a key of a snapshot.
class ExportReader : public Destination {
 public:
  // Called with true before the commands of an export, and with false before other commands.
  using Announce = std::function<void(bool is_export)>;

  // Exports go to `keys`, and all other commands to `others`. Without `announce`, exports are
  // treated like other commands, and only their marks are removed.
  ExportReader(Environment& environment, ExportBounds bounds, Translator& keys, Destination& others,
               Announce announce)
      : environment_(environment),
        bounds_(bounds),
        keys_(keys),
        others_(others),
        announce_(std::move(announce)),
        scratch_(environment) {}

  // Throws Failure if a command within an export builds no key.
  void add(const Place& place, Args args) override;
  // Call this at the end of the input. Throws TruncatedInput if that is within an export.
  void finish();

 private:
  struct Gathered {
    std::string name;
    std::vector<std::pair<Place, Words>> commands = {};
    std::size_t bytes = 0;
    bool has_payload = false;  // its value is in one argument, which is in memory anyway
  };

  void gather(const Place& place, Args args, const KeyPart& part);
  void end_key();
  void pass_on(const Gathered& key);

  Environment& environment_;
  ExportBounds bounds_;
  Translator& keys_;
  Destination& others_;
  Announce announce_;
  std::optional<bool> announced_;
  KeyParts parts_;
  ScratchKey scratch_;
  std::optional<Gathered> key_;  // unset while the commands of a key are passed on as they come
};

}  // namespace holdfast::tools::importing
