#include "frontend/shared/pop_ledger.hpp"

#include <algorithm>

namespace holdfast::frontend {
namespace {

// A voter is a witness of a pop only if it has heard the note before that pop. If the last note is
// older than this, a new one is made before the pop. So a voter that lost touch earlier can't count
// as a witness.
constexpr Duration kNoteAgeMax = std::chrono::milliseconds(100);

}  // namespace

kv::Pop PopLedger::begin(Instant now) {
  if (note_.serial == 0 || now - told_at_ > kNoteAgeMax) make_note(now);
  return {.node = node_, .process = process_, .number = ++last_number_, .note = note_.serial};
}

// One message to the voters covers all replies of the turn. The note on this machine costs no
// system call, so it is renewed for each socket, and a crash loses the replies of at most one.
void PopLedger::send(Instant now, std::span<const std::uint64_t> numbers) {
  const bool is_told =
      std::ranges::all_of(numbers, [this](std::uint64_t number) { return told_.contains(number); });
  if (!is_told) {
    told_.add(expected_);
    expected_.clear();
    for (const std::uint64_t number : numbers) told_.add(number);
    make_note(now);
  }
  notes_->flush();
  for (const std::uint64_t number : numbers) {
    told_.remove(number);
    note_.unsent.remove(number);
  }
  notes_->keep(note_);
}

void PopLedger::let_stand(std::uint64_t number) {
  note_.unsent.remove(number);
  is_note_outdated_ = true;
}

// A reply that was expected may still wait, for example behind a full socket.
void PopLedger::correct_note(Instant now) {
  expected_.clear();
  if (told_.empty() && !is_note_outdated_) return;
  told_.clear();
  make_note(now);
  notes_->flush();
}

void PopLedger::make_note(Instant now) {
  ++note_.serial;
  told_at_ = now;
  is_note_outdated_ = false;
  notes_->keep(note_);
  kv::PopNote for_voters = note_;
  for_voters.unsent.remove(told_);
  notes_->tell(for_voters);
}

kv::Settlement PopLedger::settlement(NumberSet returning) const {
  NumberSet open = note_.unsent;
  open.remove(returning);
  return {process_, std::move(open), {note_.serial, std::move(returning)}};
}

}  // namespace holdfast::frontend
