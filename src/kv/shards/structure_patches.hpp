#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "json/difference.hpp"
#include "kv/store/content.hpp"

namespace holdfast::kv {

// Makes the patches that turn one version of a JSON document or Bloom filter into another, during a
// slot move. Both types are treated as sequences of bytes: the document's text, or the bits of the
// filter's layers.
class StructurePatches {
 public:
  struct Patch {
    std::string bytes;         // for patch_structure(); empty if next() found no change to send
    std::uint64_t effort = 0;  // the cost of finding the patch; see TreeDifference::step()
  };

  // The target has the first `held` bytes of `before`. Both versions must outlive this object.
  StructurePatches(const Content& before, std::uint64_t held, const Content& after);

  bool is_done() const;
  // Returns a patch of about `room` bytes at most. REQUIRES: !is_done().
  Patch next(std::size_t room);
  // Once all patches are applied, the target has this many leading bytes of the new version.
  // nullopt means that the value must be sent again from the start.
  std::optional<std::uint64_t> held() const {
    return held_ == 0 ? std::nullopt : std::optional(held_);
  }

 private:
  Patch next_splice(json::Difference& difference, std::size_t room);
  Patch next_words(std::size_t room);

  std::uint64_t held_;
  std::optional<json::Difference> difference_;
  std::uint64_t unreported_effort_ = 0;
  // The fields below are for Bloom filters. Both spans begin at the layer being compared.
  std::span<const collection::Bloom::Layer> old_layers_;
  std::span<const collection::Bloom::Layer> new_layers_;
  std::uint32_t layer_ = 0;
  std::uint64_t layer_offset_ = 0;
  std::uint64_t page_ = 0;
};

// Applies a patch at the target. Returns false for an invalid patch, and never corrupts the value.
bool patch_structure(Content& content, Reader& in);

}  // namespace holdfast::kv
