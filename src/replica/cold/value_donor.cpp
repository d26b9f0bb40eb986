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

void ValueDonor::receive(NodeId from, const wire::ValueRequest& request,
                         std::optional<kv::WantedRecord::Distances> part) {
  if (request.type >= kv::kTypeCount) return;
  if (requests_.size() >= kDonorRequestsMax || key_bytes_ >= kDonorKeyBytesMax) return;
  const kv::ValueSummary summary{
      request.digest, static_cast<std::uint32_t>(request.weight),
      static_cast<std::uint32_t>(request.count) & kv::ValueSummary::kCountMax,
      static_cast<kv::Type>(request.type)};
  const bool is_repeated = std::ranges::any_of(requests_, [&](const Request& waiting) {
    return waiting.wanted.summary == summary && waiting.from == from &&
           waiting.wanted.key == request.key.view();
  });
  if (is_repeated) return;
  requests_.push_back({from, {std::string(request.key.view()), summary, part}});
  key_bytes_ += request.key.size();
  wants_turn_ = true;
}

void ValueDonor::step() {
  wants_turn_ = false;
  std::uint64_t sent_bytes = 0;
  bool lacks_room = false;
  for (auto request = requests_.begin(); request != requests_.end();) {
    if (request->sources && !request->sources->is_complete()) {
      ++request;
      continue;
    }
    // The value may have moved since an earlier read. The cells of a queue never stop moving.
    if ((!request->sources || !request->wanted.part) && lacks_sources(*request)) {
      request->sources.reset();
      if (held_bytes_ < kDonorHeldBytesMax) {
        fetch_sources(*request);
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
    sent_bytes += request->wanted.summary.weight;
    key_bytes_ -= request->wanted.key.size();
    request = requests_.erase(request);
  }
  wants_turn_ = lacks_room && held_bytes_ < kDonorHeldBytesMax;
}

bool ValueDonor::lacks_sources(const Request& request) const {
  bool lacks = false;
  machine_.repairs().for_each_source(request.wanted, [&](const kv::ColdValue& source) {
    lacks |= !source.place.file()->loaded_values().has_copy(source.place);
  });
  return lacks;
}

void ValueDonor::fetch_sources(Request& request) {
  kv::ValueHold& hold = request.sources.emplace(&held_bytes_);
  machine_.repairs().for_each_source(request.wanted, [&](const kv::ColdValue& source) {
    if (!source.place.file()->loaded_values().has_copy(source.place))
      request.read.push_back(source.place);
    hold.add(source);
  });
}

void ValueDonor::answer(Request& request) {
  const kv::LoadedValues::WithoutDisk without_disk;
  const auto& [key, summary, part] = request.wanted;
  if (auto record = machine_.repairs().find_record(request.wanted)) {
    wire::ValueCopy copy{Payload(key), Payload(std::move(*record))};
    output_.messages.push_back(
        {request.from, part ? wire::PeerMessage(wire::PartCopy{std::move(copy), summary.digest})
                            : std::move(copy)});
  }
  request.sources.reset();
  for (const kv::ColdPlace& place : request.read)
    place.file()->loaded_values().forget_unheld(place);
}

}  // namespace holdfast::replica
