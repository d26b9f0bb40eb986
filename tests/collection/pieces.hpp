#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/prng.hpp"

namespace holdfast::collection {

// Serializes a collection into pieces of about `bytes`. It also checks piece_bytes().
template <class Collection>
std::vector<std::string> pieces_of(const Collection& collection, std::size_t bytes) {
  std::string whole;
  collection.put_piece(0, SIZE_MAX, whole);
  EXPECT_EQ(collection.piece_bytes(), whole.size());
  std::vector<std::string> pieces;
  std::uint64_t next = 0;
  do {
    next = collection.put_piece(next, bytes, pieces.emplace_back());
  } while (next != 0);
  return pieces;
}

// Returns nullopt if a piece is refused.
template <class Collection>
std::optional<Collection> built_from(const std::vector<std::string>& pieces) {
  Collection collection;
  for (const std::string& piece : pieces) {
    if (!collection.add_piece(piece)) return std::nullopt;
  }
  return collection;
}

// Damages pieces at random, and calls use(collection) with what is built from those that are
// accepted.
template <class Collection, class Use>
void build_from_damaged(const std::vector<std::string>& pieces, int times, Prng& prng,
                        const Use& use) {
  for (int i = 0; i < times; ++i) {
    std::vector<std::string> damaged = pieces;
    std::string& piece = damaged[prng.below(damaged.size())];
    if (piece.empty()) continue;
    const std::size_t at = prng.below(piece.size());
    switch (prng.below(4)) {
      case 0:
        piece.resize(at);
        break;
      case 1:
        piece.insert(at, piece.substr(prng.below(piece.size()), prng.below(40)));
        break;
      case 2:
        std::swap(piece, damaged[prng.below(damaged.size())]);
        break;
      default:
        piece[at] = static_cast<char>(prng.next());
        break;
    }
    if (const auto built = built_from<Collection>(damaged)) use(*built);
  }
}

}  // namespace holdfast::collection
