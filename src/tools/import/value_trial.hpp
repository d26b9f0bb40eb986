#pragma once

#include "tools/import/snapshot_reader.hpp"

namespace holdfast::tools::importing {

// Takes the commands of a Translator in place of the target, to find what the target would refuse.
// It decodes each serialized value as the target does, and throws Failure if that fails. It notes
// the longest key and argument in `largest`, for check_limits().
class ValueTrial final : public Destination {
 public:
  ValueTrial(const Target& target, LargestParts& largest) : target_(target), largest_(largest) {}

  void add(const Place& place, Args args) override;

 private:
  void decode_values(const Place& place, const kv::Call& call) const;

  const Target& target_;
  LargestParts& largest_;
};

}  // namespace holdfast::tools::importing
