#include "kv/core/pops.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/integer.hpp"

namespace holdfast::kv {
namespace {

std::string word_of(const auto& value) {
  std::string word;
  Writer out(word);
  value.encode(out);
  return word;
}

template <class Value>
std::optional<Value> value_in(std::string_view word) {
  Reader in(word);
  Value value = Value::decode(in);
  return in.finished() ? std::optional(std::move(value)) : std::nullopt;
}

}  // namespace

Pop::Bytes Pop::encoded() const {
  return std::bit_cast<Bytes>(std::array{node.value(), process, number, note});
}

std::optional<Pop> Pop::decode(std::string_view bytes) {
  Reader in(bytes);
  const Pop pop{in.id<NodeId>(), in.u64(), in.u64(), in.u64()};
  return in.finished() ? std::optional(pop) : std::nullopt;
}

void PopNote::encode(Writer& out) const {
  out.put(serial);
  unsent.encode(out);
}

PopNote PopNote::decode(Reader& in) {
  return {.serial = in.u64(), .unsent = NumberSet::decode(in)};
}

// A note with a serial below `note_before` proves nothing: its witness has missed at least one
// later note, and so may have missed the one about this reply, too.
Settlement::Fate Settlement::fate_of(std::uint64_t number, std::uint64_t note_before) const {
  if (open.contains(number)) return Fate::kOpen;
  if (note.serial < note_before) return Fate::kInDoubt;
  return note.unsent.contains(number) ? Fate::kReturned : Fate::kSent;
}

std::vector<std::string> Settlement::words() const {
  return {std::string(kName), std::to_string(process), word_of(open), word_of(note)};
}

std::optional<Settlement> Settlement::parse(Args words) {
  if (words.size() != 4) return std::nullopt;
  const auto process = parse_unsigned<std::uint64_t>(words[1]);
  auto open = value_in<NumberSet>(words[2]);
  auto note = value_in<PopNote>(words[3]);
  if (!process || !open || !note) return std::nullopt;
  return Settlement{*process, std::move(*open), std::move(*note)};
}

std::vector<std::string> Testimony::words() const {
  return {std::string(kName), std::to_string(process), word_of(note)};
}

std::optional<Testimony> Testimony::parse(Args words) {
  if (words.size() != 3) return std::nullopt;
  const auto process = parse_unsigned<std::uint64_t>(words[1]);
  auto note = value_in<PopNote>(words[2]);
  if (!process || !note) return std::nullopt;
  return Testimony{*process, std::move(*note)};
}

void Testimonies::add(Testimony testimony) {
  if (testimony.note.serial <= note_of(testimony.process).serial) return;
  forget_before(testimony.process, testimony.note.serial);
  if (all_.size() == kProcessesMax) all_.erase(all_.begin());
  all_.push_back(std::move(testimony));
}

void Testimonies::forget_before(std::uint64_t process, std::uint64_t serial) {
  std::erase_if(all_, [&](const Testimony& kept) {
    return kept.process == process && kept.note.serial < serial;
  });
}

const PopNote& Testimonies::note_of(std::uint64_t process) const {
  static const PopNote kNone;
  const auto found = std::ranges::find(all_, process, &Testimony::process);
  return found == all_.end() ? kNone : found->note;
}

void Testimonies::encode(Writer& out) const {
  out.put(static_cast<std::uint32_t>(all_.size()));
  for (const Testimony& testimony : all_) {
    out.put(testimony.process);
    testimony.note.encode(out);
  }
}

Testimonies Testimonies::decode(Reader& in) {
  Testimonies testimonies;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    testimonies.add({in.u64(), PopNote::decode(in)});
  return testimonies;
}

}  // namespace holdfast::kv
