#include "search/packed_strings.hpp"

#include <algorithm>
#include <bit>
#include <numeric>

namespace holdfast::search {
namespace {

constexpr std::uint32_t kNoPosition = UINT32_MAX;

// Whether a sample of the dictionary has enough of the `distinct` strings that lack a position. A
// dictionary with only a few of them would cost more memory by staying alive than it saves.
bool is_worth_sharing(const SortedStrings& dictionary, std::span<const std::string_view> distinct,
                      std::span<const std::uint32_t> positions) {
  constexpr std::size_t kSamples = 64, kHitsMin = 4;
  std::size_t hits = 0;
  for (std::size_t sample = 0; sample < kSamples; ++sample) {
    const std::string text = dictionary.at(sample * dictionary.size() / kSamples);
    const auto at = static_cast<std::size_t>(
        std::ranges::lower_bound(distinct, std::string_view(text)) - distinct.begin());
    if (at < distinct.size() && distinct[at] == text && positions[at] == kNoPosition) ++hits;
  }
  return hits >= kHitsMin;
}

}  // namespace

PackedStrings::PackedStrings(std::span<const std::string_view> strings, const Dictionaries& known) {
  std::vector<std::uint32_t> order(strings.size());
  std::iota(order.begin(), order.end(), 0U);
  std::ranges::stable_sort(order, {}, [&](std::uint32_t index) { return strings[index]; });
  std::vector<std::string_view> distinct;
  std::vector<std::uint32_t> positions(strings.size());
  for (const std::uint32_t index : order) {
    if (distinct.empty() || distinct.back() != strings[index]) distinct.push_back(strings[index]);
    positions[index] = static_cast<std::uint32_t>(distinct.size() - 1);
  }
  const std::vector<std::uint32_t> in_dictionaries = choose_dictionaries(distinct, known);
  for (std::uint32_t& position : positions) position = in_dictionaries[position];
  for (std::size_t first = 0; first < positions.size(); first += kBlockPositions) {
    add_block(
        std::span(positions).subspan(first, std::min(kBlockPositions, positions.size() - first)));
  }
  blocks_.shrink_to_fit();
  bits_.shrink_to_fit();
}

std::vector<std::uint32_t> PackedStrings::choose_dictionaries(
    std::span<const std::string_view> distinct, const Dictionaries& known) {
  std::vector<std::uint32_t> positions(distinct.size(), kNoPosition);
  std::size_t first = 0;  // the position of the next dictionary's first string
  for (const auto& dictionary : known) {
    if (!is_worth_sharing(*dictionary, distinct, positions)) continue;
    std::size_t at = 0;
    dictionary->for_each([&](std::size_t position, std::string_view text) {
      while (at < distinct.size() && distinct[at] < text) ++at;
      if (at < distinct.size() && distinct[at] == text && positions[at] == kNoPosition)
        positions[at] = static_cast<std::uint32_t>(first + position);
    });
    dictionaries_.push_back(dictionary);
    first += dictionary->size();
  }
  std::vector<std::string_view> rest;
  for (std::size_t at = 0; at < distinct.size(); ++at) {
    if (positions[at] != kNoPosition) continue;
    positions[at] = static_cast<std::uint32_t>(first + rest.size());
    rest.push_back(distinct[at]);
  }
  if (!rest.empty()) dictionaries_.push_back(std::make_shared<const SortedStrings>(rest));
  return positions;
}

void PackedStrings::add_block(std::span<const std::uint32_t> positions) {
  const auto [least, most] = std::ranges::minmax(positions);
  const auto width = static_cast<std::uint32_t>(std::bit_width(most - least));
  blocks_.push_back({bits_.size(), least, width});
  for (const std::uint32_t position : positions) {
    for (std::uint32_t bit = 0; bit < width; ++bit)
      bits_.push_back(((position - least) >> bit & 1) != 0);
  }
}

std::string PackedStrings::at(std::size_t index) const {
  const Block& block = blocks_[index / kBlockPositions];
  const std::size_t first_bit = block.first_bit + index % kBlockPositions * block.width;
  std::size_t position = block.least;
  for (std::uint32_t bit = 0; bit < block.width; ++bit)
    position += std::size_t{bits_[first_bit + bit]} << bit;
  auto dictionary = dictionaries_.begin();
  for (; position >= (*dictionary)->size(); ++dictionary) position -= (*dictionary)->size();
  return (*dictionary)->at(position);
}

std::size_t PackedStrings::bytes() const {
  return sizeof(*this) + dictionaries_.size() * sizeof(Dictionaries::value_type) +
         blocks_.size() * sizeof(Block) + bits_.size() / 8;
}

}  // namespace holdfast::search
