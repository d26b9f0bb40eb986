#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <vector>

#include "collection/hash.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {

inline bool has_expired(const collection::Hash::Field& field, std::uint64_t now_ms) {
  return field.expires_ms != 0 && field.expires_ms <= now_ms;
}

// The fields of a hash that have not expired. An expired field counts as deleted from its expiry
// on, but Keyspace::advance() may remove it later.
class LiveHash {
 public:
  using Field = collection::Hash::Field;

  // A missing key counts as an empty hash. The error is the reply for a key of another type.
  static std::expected<LiveHash, Reply> find(const Keyspace& keyspace, std::string_view key) {
    const auto hash = find_typed<collection::Hash>(keyspace, key);
    if (!hash) return std::unexpected(hash.error());
    return LiveHash(*hash, keyspace.expired_until_ms());
  }

  std::uint64_t count() const { return hash_ == nullptr ? 0 : hash_->count() - expired_; }
  // The result is valid until the hash changes.
  std::optional<Field> find(std::string_view name) const {
    const auto field = hash_ == nullptr ? std::nullopt : hash_->find(name);
    return field && is_live(*field) ? field : std::nullopt;
  }

  // Calls visit(field) for all fields until it returns false.
  template <class Visit>
  void visit(const Visit& visit) const {
    if (hash_ == nullptr) return;
    hash_->visit(0, hash_->count(),
                 [&](const Field& field) { return !is_live(field) || visit(field); });
  }
  // For HSCAN; see Dictionary::scan().
  template <class Visit>
  std::uint64_t scan(std::uint64_t position, std::uint64_t count, const Visit& visit) const {
    if (hash_ == nullptr) return 0;
    return hash_->scan(position, count, [&](const Field& field) {
      return !is_live(field) || collection::continues(visit, field);
    });
  }
  bool has_few() const { return hash_ == nullptr || hash_->has_few(); }

  // Finds fields by numbers from 0 to count() - 1, in the order of visit().
  class Numbered {
   public:
    explicit Numbered(const LiveHash& hash) : hash_(*hash.hash_) {
      if (hash.expired_ == 0) return;
      // This takes time for each field, but only as long as some fields wait for their removal.
      std::uint64_t index = 0;
      hash_.visit(0, hash_.count(), [&](const Field& field) {
        if (hash.is_live(field)) live_.push_back(index);
        ++index;
      });
    }
    Field at(std::uint64_t number) const {
      return hash_.at(live_.empty() ? number : live_[number]);
    }

   private:
    const collection::Hash& hash_;
    std::vector<std::uint64_t> live_;  // their indexes; empty if no field has expired
  };
  Numbered numbered() const { return Numbered(*this); }  // REQUIRES: count() > 0

 private:
  LiveHash(const collection::Hash* hash, std::uint64_t now_ms)
      : hash_(hash), now_ms_(now_ms), expired_(hash == nullptr ? 0 : hash->expired(now_ms)) {}

  bool is_live(const Field& field) const { return !has_expired(field, now_ms_); }

  const collection::Hash* hash_;  // null: there is no such key
  std::uint64_t now_ms_;
  std::uint64_t expired_;
};

// Changes a hash as edit_typed() does. Deletes the key even if expired fields are left.
template <class Change>
void edit_hash(Keyspace& keyspace, std::string_view key, const Change& change) {
  edit_typed<collection::Hash>(keyspace, key, [&](collection::Hash& hash) {
    const bool has_changed = change(hash);
    if (has_changed && hash.has_expired(keyspace.expired_until_ms())) {
      hash.discard(keyspace.garbage());
    }
    return has_changed;
  });
}

// Call this before a command that would count an expired field as an existing one.
inline void erase_if_expired(collection::Hash& hash, std::string_view name, std::uint64_t now_ms) {
  if (hash.expiring() == 0) return;
  const auto field = hash.find(name);
  if (field && has_expired(*field, now_ms)) hash.erase(name);
}

// Erases fields and returns how many there were. REQUIRES: the key is missing or has a hash.
inline std::size_t erase_fields(Keyspace& keyspace, std::string_view key, Args names) {
  std::size_t erased = 0;
  edit_hash(keyspace, key, [&](collection::Hash& hash) {
    for (const std::string_view name : names) {
      const auto field = hash.next_expiry_ms() ? hash.find(name) : std::nullopt;
      const bool is_expired = field && has_expired(*field, keyspace.expired_until_ms());
      if (!is_expired && hash.erase(name)) ++erased;
    }
    if (erased > 0) keyspace.report(EventClass::kHash, "hdel", key);
    return erased > 0;
  });
  return erased;
}

}  // namespace holdfast::kv
