#include "replica/cold/value_donor.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::replica {
namespace {

// Each limit of bytes may be exceeded by one key or value.
constexpr std::size_t kDonorRequestsMax = 256;
constexpr std::uint64_t kDonorKeyBytesMax = 1 << 20;
constexpr std::uint64_t kDonorHeldBytesMax = 512 << 10;
constexpr std::uint64_t kDonatedBytesInTurnMax = 256 << 10;

}  // namespace

void ValueDonor::receive(NodeId from, const wire::ValueRequest& request) {
  if (request.type >= kv::kTypeCount) return;
  if (requests_.size() >= kDonorRequestsMax || key_bytes_ >= kDonorKeyBytesMax) return;
  const kv::ValueSummary summary{
      request.digest, static_cast<std::uint32_t>(request.weight),
      static_cast<std::uint32_t>(request.count) & kv::ValueSummary::kCountMax,
      static_cast<kv::Type>(request.type)};
  const bool is_repeated = std::ranges::any_of(requests_, [&](const Request& waiting) {
    return waiting.summary == summary && waiting.from == from && waiting.key == request.key;
  });
  if (is_repeated) return;
  // The key is copied, because it may share the memory of a much larger message.
  requests_.push_back({from, Payload(std::string(request.key.view())), summary});
  key_bytes_ += request.key.size();
  wants_turn_ = true;
}

void ValueDonor::step() {
  wants_turn_ = false;
  std::uint64_t sent_bytes = 0;
  bool lacks_room = false;
  for (auto request = requests_.begin(); request != requests_.end();) {
    if (request->read && !request->read->is_complete()) {
      ++request;
      continue;
    }
    const kv::ColdValue* stub = find_stub(*request);
    if (stub != nullptr && !stub->place.file()->loaded_values().has_copy(stub->place)) {
      request->read.reset();  // the value may have moved since an earlier read
      if (held_bytes_ < kDonorHeldBytesMax) {
        request->read.emplace(&held_bytes_).add(*stub);
      } else {
        lacks_room = true;
      }
      ++request;
      continue;
    }
    if (sent_bytes >= kDonatedBytesInTurnMax) {
      wants_turn_ = true;
      return;
    }
    answer(*request);
    sent_bytes += request->summary.weight;
    key_bytes_ -= request->key.size();
    request = requests_.erase(request);
  }
  wants_turn_ = lacks_room && held_bytes_ < kDonorHeldBytesMax;
}

const kv::ColdValue* ValueDonor::find_stub(const Request& request) const {
  for (const kv::DatabaseCounts& database : machine_.databases()) {
    const kv::Entry* entry = machine_.keyspace(database.number).tables().find(request.key.view());
    if (entry != nullptr && entry->is_cold() && entry->cold().summary == request.summary)
      return &entry->cold();
  }
  return nullptr;
}

void ValueDonor::answer(Request& request) {
  const kv::LoadedValues::WithoutDisk without_disk;
  if (auto record = machine_.cooler().find_record(request.key.view(), request.summary)) {
    output_.messages.push_back(
        {request.from, wire::ValueCopy{request.key, Payload(std::move(*record))}});
  }
  const kv::ColdValue* stub = request.read ? find_stub(request) : nullptr;
  if (stub != nullptr) stub->place.file()->loaded_values().forget(stub->place);
}

}  // namespace holdfast::replica
