#include "kv/store/holds.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <ranges>
#include <set>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/work_meter.hpp"
#include "kv/core/call.hpp"

namespace holdfast::kv {
namespace {

std::uint64_t bytes_of(const HeldElement& element) {
  constexpr std::uint64_t kElementBytes = 80;
  return kElementBytes + element.value.size();
}

std::uint64_t bytes_of_key(std::string_view key) {
  constexpr std::uint64_t kKeyBytes = 240;
  return kKeyBytes + 2 * key.size();
}

void free_spare_capacity(std::vector<HeldElement>& elements) {
  constexpr std::size_t kSpareMax = 4096;
  if (elements.capacity() > kSpareMax + 4 * elements.size()) elements.shrink_to_fit();
}

bool is_any(const HeldElement& /*element*/) {
  return true;
}

void put_taken(const TakenElements& taken, TimeShift shift, Writer& out) {
  out.put(taken.database);
  out.put_bytes(taken.key);
  out.put(std::to_underlying(taken.type));
  out.put(shift(taken.expires_ms));
  out.put(static_cast<std::uint32_t>(taken.elements.size()));
  for (const HeldElement& element : taken.elements) {
    out.put_bytes(element.value);
    out.put(std::bit_cast<std::uint64_t>(element.score));
    out.put(static_cast<std::uint8_t>(element.end));
    out.put(element.number);
    out.put(element.note);
  }
}

TakenElements get_taken(TimeShift shift, Reader& in) {
  TakenElements taken{.database = in.u32(),
                      .key = std::string(in.bytes()),
                      .type = static_cast<Type>(in.u8()),
                      .expires_ms = shift(in.u64())};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    taken.elements.push_back({.value = std::string(in.bytes()),
                              .score = std::bit_cast<double>(in.u64()),
                              .end = in.u8() == 0 ? End::kFirst : End::kLast,
                              .number = in.u64(),
                              .note = in.u64()});
    if (std::isnan(taken.elements.back().score)) in.fail();
  }
  const bool can_pop =
      taken.type == Type::kList || taken.type == Type::kSet || taken.type == Type::kSortedSet;
  if (!can_pop || taken.database >= kDatabasesMax || taken.elements.empty()) in.fail();
  return taken;
}

}  // namespace

std::vector<Holds::Holder> Holds::holders() const {
  std::vector<Holder> all;
  all.reserve(by_process_.size());
  for (const auto& [id, process] : by_process_) all.push_back({id, process.node});
  return all;
}

void Holds::for_each_key(std::uint64_t process, Visitor visit) const {
  const auto found = by_process_.find(process);
  if (found == by_process_.end()) return;
  for (const Key& key : found->second.keys | std::views::values) visit(key.taken);
}

std::optional<std::uint64_t> Holds::expiry_of(std::uint32_t database, std::string_view key) const {
  for (const Process& process : by_process_ | std::views::values) {
    if (const auto found = process.keys.find(NameView(database, key)); found != process.keys.end())
      return found->second.taken.expires_ms;
  }
  return std::nullopt;
}

void Holds::add(const Pop& pop, TakenElements& taken, std::uint64_t expired_until_ms) {
  CHECK(!is_in_step_);
  // Older elements may be from a key of the same name that has expired, or had another type.
  change_key({taken.database, taken.key}, [&](std::uint64_t process, Key& key) {
    if (key.taken.type != taken.type || key.taken.has_expired(expired_until_ms))
      drop_elements(process, key, is_any);
  });
  for (HeldElement& element : taken.elements) {
    element.number = pop.number;
    element.note = pop.note;
  }
  append({pop.process, pop.node}, taken);
}

void Holds::append(Holder holder, TakenElements& taken) {
  Keys& keys = by_process_.try_emplace(holder.process, holder.node).first->second.keys;
  auto at = keys.find(NameView(taken.database, taken.key));
  if (at == keys.end()) {
    at = keys.try_emplace({taken.database, taken.key},
                          TakenElements{taken.database, taken.key, taken.type})
             .first;
    bytes_ += bytes_of_key(taken.key);
  }
  Key& key = at->second;
  key.taken.expires_ms = taken.expires_ms;
  for (HeldElement& element : taken.elements) {
    bytes_ += bytes_of(element);
    if (key.taken.type != Type::kList) ++key.members[checksum(element.value)];
    key.taken.elements.push_back(std::move(element));
  }
  taken.elements.clear();
  free_spare_capacity(taken.elements);
}

std::uint64_t Holds::settle(const Settlement& settlement, KeyCondition is_blocked,
                            Visitor put_back) {
  using enum Settlement::Fate;
  CHECK(!is_in_step_);
  const auto process = by_process_.find(settlement.process);
  if (process == by_process_.end()) return 0;
  Keys& keys = process->second.keys;
  std::uint64_t in_doubt = 0;
  std::vector<TakenElements> returned;
  for (auto at = keys.begin(); at != keys.end(); at = sweep(keys, at)) {
    TakenElements& taken = at->second.taken;
    if (is_blocked(taken.database, taken.key)) continue;
    std::vector<HeldElement> going_back;
    for (HeldElement& element : taken.elements) {
      const Settlement::Fate fate = settlement.fate_of(element.number, element.note);
      if (fate == kReturned) going_back.push_back(element);
      if (fate == kInDoubt) ++in_doubt;
      if (fate != kOpen) element.is_dropped = at->second.has_dropped = true;
    }
    if (going_back.empty()) continue;
    returned.push_back(
        {taken.database, taken.key, taken.type, taken.expires_ms, std::move(going_back)});
  }
  if (keys.empty()) by_process_.erase(process);
  // A return changes the keyspace, which may call this object again.
  for (const TakenElements& taken : returned) put_back(taken);
  return in_doubt;
}

void Holds::change_key(NameView name, absl::FunctionRef<void(std::uint64_t, Key&)> visit) {
  for (auto& [id, process] : by_process_) {
    if (const auto found = process.keys.find(name); found != process.keys.end())
      visit(id, found->second);
  }
  if (!is_in_step_) finish_changes();
}

void Holds::note_change(std::uint64_t process, Key& key) {
  if (key.expiry_before) return;
  key.expiry_before = key.taken.expires_ms;
  changed_.emplace_back(process, &key);
}

void Holds::drop_elements(std::uint64_t process, Key& key, Condition condition) {
  count_work(Effort::kVisit, key.taken.elements.size());
  for (HeldElement& element : key.taken.elements) {
    if (element.is_dropped || !condition(element)) continue;
    note_change(process, key);
    element.is_dropped = key.has_dropped = true;
  }
}

void Holds::drop(std::uint32_t database, std::string_view key) {
  change_key({database, key},
             [&](std::uint64_t process, Key& held) { drop_elements(process, held, is_any); });
}

void Holds::drop_if(std::uint32_t database, std::string_view key, Type type, Condition condition) {
  change_key({database, key}, [&](std::uint64_t process, Key& held) {
    if (held.taken.type == type) drop_elements(process, held, condition);
  });
}

void Holds::drop_by_position(std::uint32_t database, std::string_view key, Type type,
                             std::uint64_t size,
                             absl::FunctionRef<bool(std::uint64_t, std::uint64_t)> is_meant) {
  drop_if(database, key, type, [&](const HeldElement& /*element*/) {
    ++size;
    return false;
  });
  std::uint64_t first = 0, end = size;
  drop_if(database, key, type, [&](const HeldElement& element) {
    return is_meant(element.end == End::kFirst ? first++ : --end, size);
  });
}

void Holds::drop_members(std::uint32_t database, std::string_view key, Type type, Args members) {
  change_key({database, key}, [&](std::uint64_t process, Key& held) {
    std::set<std::string_view> found;
    for (const std::string_view member : members) {
      if (held.members.contains(checksum(member))) found.insert(member);
    }
    if (found.empty() || held.taken.type != type) return;
    drop_elements(process, held,
                  [&](const HeldElement& element) { return found.contains(element.value); });
  });
}

void Holds::drop_keys_if(KeyCondition condition) {
  for (auto& [id, process] : by_process_) {
    count_work(Effort::kVisit, process.keys.size());
    for (auto& [name, key] : process.keys) {
      if (condition(name.first, name.second)) drop_elements(id, key, is_any);
    }
  }
  if (!is_in_step_) finish_changes();
}

void Holds::set_expiry(std::uint32_t database, std::string_view key, std::uint64_t expires_ms,
                       std::uint64_t expired_until_ms) {
  change_key({database, key}, [&](std::uint64_t process, Key& held) {
    const bool had_expired = held.taken.has_expired(expired_until_ms);
    note_change(process, held);
    held.taken.expires_ms = expires_ms;
    if (had_expired || held.taken.has_expired(expired_until_ms))
      drop_elements(process, held, is_any);
  });
}

// The nodes of the maps are reused, so the pointers in `changed_` stay valid.
void Holds::swap(std::uint32_t first_database, std::uint32_t second_database) {
  for (Process& process : by_process_ | std::views::values) {
    count_work(Effort::kVisit, process.keys.size());
    Keys swapped;
    while (!process.keys.empty()) {
      auto node = process.keys.extract(process.keys.begin());
      std::uint32_t& database = node.key().first;
      if (database == first_database || database == second_database)
        database = first_database + second_database - database;
      node.mapped().taken.database = database;
      swapped.insert(std::move(node));
    }
    process.keys.swap(swapped);
  }
}

void Holds::undo_step() {
  is_in_step_ = false;
  for (Key* key : changed_ | std::views::values) {
    key->taken.expires_ms = std::exchange(key->expiry_before, {}).value_or(0);
    if (!std::exchange(key->has_dropped, false)) continue;
    for (HeldElement& element : key->taken.elements) element.is_dropped = false;
  }
  changed_.clear();
}

void Holds::finish_changes() {
  for (const auto& [id, key] : changed_) {
    key->expiry_before.reset();
    Keys& keys = by_process_.at(id).keys;
    sweep(keys, keys.find(NameView(key->taken.database, key->taken.key)));
    if (keys.empty()) by_process_.erase(id);
  }
  changed_.clear();
}

Holds::Keys::iterator Holds::sweep(Keys& keys, Keys::iterator at) {
  Key& key = at->second;
  if (!std::exchange(key.has_dropped, false)) return std::next(at);
  std::vector<HeldElement>& elements = key.taken.elements;
  for (const HeldElement& element : elements) {
    if (!element.is_dropped) continue;
    bytes_ -= bytes_of(element);
    if (key.taken.type == Type::kList) continue;
    const auto member = key.members.find(checksum(element.value));
    if (--member->second == 0) key.members.erase(member);
  }
  std::erase_if(elements, [](const HeldElement& element) { return element.is_dropped; });
  if (elements.empty()) {
    bytes_ -= bytes_of_key(key.taken.key);
    return keys.erase(at);
  }
  free_spare_capacity(elements);
  if (key.members.bucket_count() > 2 * elements.capacity()) key.members.rehash(0);
  return std::next(at);
}

std::string Holds::encoded(KeyCondition is_wanted, TimeShift shift) const {
  std::string bytes;
  Writer out(bytes);
  for (const auto& [id, process] : by_process_) {
    for (const auto& [name, key] : process.keys) {
      if (!is_wanted(name.first, name.second)) continue;
      out.put(id);
      out.put(process.node);
      put_taken(key.taken, shift, out);
    }
  }
  return bytes;
}

std::string Holds::encoded() const {
  return encoded([](std::uint32_t /*database*/, std::string_view /*key*/) { return true; });
}

bool Holds::adopt(std::string_view bytes, TimeShift shift) {
  for (Reader in(bytes); !in.at_end();) {
    const Holder holder{in.u64(), in.id<NodeId>()};
    TakenElements taken = get_taken(shift, in);
    if (!in.ok()) return false;
    append(holder, taken);
  }
  return true;
}

}  // namespace holdfast::kv
