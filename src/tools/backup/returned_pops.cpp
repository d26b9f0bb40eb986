#include "tools/backup/returned_pops.hpp"

#include <ranges>

#include "kv/store/put_back.hpp"

namespace holdfast::tools {

ReturnedPops::ReturnedPops(std::span<const kv::TakenElements> returning,
                           const kv::StateHeader& state, PairVisitor visit)
    : state_(state), visit_(std::move(visit)) {
  for (const kv::TakenElements& taken : returning) {
    const auto [at, is_new] =
        keys_.try_emplace({taken.database, taken.key}, taken, kv::make_content(taken.type));
    std::vector<kv::HeldElement>& all = at->second.taken.elements;
    if (!is_new) all.insert(all.end(), taken.elements.begin(), taken.elements.end());
  }
}

void ReturnedPops::add(std::uint32_t database, const kv::Pair& pair) {
  const auto found = keys_.empty() ? keys_.end() : keys_.find({database, std::string(pair.key)});
  if (found == keys_.end()) return visit_(database, pair);
  Key& key = found->second;
  if (key.taken.type != pair.type) {
    visit_(database, pair);
  } else if (!kv::add_piece(key.value, pair.value)) {
    throw Damage("the backup has a malformed value");
  } else if (pair.is_complete || pair.type == kv::Type::kList) {
    pass_on(key, pair);
  }
  if (pair.is_complete) keys_.erase(found);
}

std::uint64_t ReturnedPops::finish() {
  for (Key& key : keys_ | std::views::values) {
    const kv::TakenElements& taken = key.taken;
    pass_on(key, {.key = taken.key,
                  .value = {},
                  .expires_ms = taken.expires_ms,
                  .revision = state_.databases.at(taken.database).last,
                  .type = taken.type});
  }
  return std::exchange(keys_, {}).size();
}

// `last` is the last piece that was added to the key's value.
void ReturnedPops::pass_on(Key& key, const kv::Pair& last) {
  constexpr std::size_t kPieceBytes = 64 << 10;
  kv::TakenElements due = key.taken;
  std::erase_if(due.elements, [&](const kv::HeldElement& element) {
    return element.end == kv::End::kFirst ? key.pieces > 0 : !last.is_complete;
  });
  kv::Content value = std::exchange(key.value, kv::make_content(last.type));
  if (auto* list = kv::find_in<collection::List>(value)) kv::put_back(due, *list);
  if (auto* set = kv::find_in<collection::Set>(value)) kv::put_back(due, *set);
  if (auto* set = kv::find_in<collection::SortedSet>(value)) kv::put_back(due, *set);
  std::uint64_t next = 0;
  do {
    std::string bytes;
    next = kv::put_piece(value, next, kPieceBytes, bytes);
    kv::Pair piece = last;
    piece.value = bytes;
    piece.piece = key.pieces++;
    piece.is_complete = last.is_complete && next == 0;
    visit_(due.database, piece);
  } while (next != 0);
}

}  // namespace holdfast::tools
