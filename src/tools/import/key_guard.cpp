#include "tools/import/key_guard.hpp"

#include <fmt/format.h>

#include <utility>

#include "frontend/core/text.hpp"
#include "health/text.hpp"
#include "kv/request/command_table.hpp"

namespace holdfast::tools::importing {

KeyGuard::KeyGuard(Environment& environment, ExistingKeys policy, const Target& target,
                   StoredKeys& stored, StoreImporter& importer, Destination& next)
    : environment_(environment),
      policy_(policy),
      stored_(stored),
      importer_(importer),
      next_(next),
      missing_(environment, target, stored, importer, next),
      check_(environment, stored, missing_, [this](const std::string& text) { stop_at(text); }),
      scratch_(environment) {
  missing_.leaves_declined_values = policy == ExistingKeys::kCompared;
}

// A Failure may leave a key half sent. Any later command would make that key look finished.
template <class Work>
void KeyGuard::stop_on_failure(const Work& work) {
  try {
    work();
  } catch (const Failure&) {
    has_stopped_ = true;
    throw;
  }
}

void KeyGuard::set_on(bool is_on) {
  if (std::exchange(is_on_, is_on) && !is_on) end_keys(true);
}

void KeyGuard::add(const Place& place, Args args) {
  if (policy_ == ExistingKeys::kReplaced) return next_.add(place, args);
  if (has_stopped_) return;
  // The later stages must know the selected database, in case the guard is turned on again.
  if (!is_on_ && !kv::same_word(args[0], "select")) return next_.add(place, args);
  stop_on_failure([&] {
    if (policy_ == ExistingKeys::kSkipped) {
      add_without_comparing(place, args);
    } else {
      check_.add(place, args);
    }
    settle_declined();
  });
}

// --only-missing imports no functions or scripts, and skips indexes and aliases that exist.
void KeyGuard::add_without_comparing(const Place& place, Args args) {
  const kv::Call call = kv::parse_call(args);
  const std::string_view name = call.is_valid() && !call.once ? call.row->name : "";
  if (is_about_scripts(name)) return;
  if (name != "ft.create" && name != "ft.aliasadd") return missing_.add(place, args);
  std::vector<std::string_view> words(args.begin(), args.end());
  words[0] = name == "ft.create" ? "FT._CREATEIFNX" : "FT._ALIASADDIFNX";
  next_.add(place, words);
}

void KeyGuard::flush() {
  stop_on_failure([this] {
    check_.flush();
    importer_.flush();
    settle_declined();
  });
}

void KeyGuard::end_keys(bool is_whole) {
  if (!has_stopped_) {
    stop_on_failure([&] {
      check_.end_key(is_whole);
      check_.flush();
    });
  }
  missing_.end_key(is_whole && !has_stopped_);
  importer_.flush();
  settle_declined();
}

void KeyGuard::finish(bool is_whole) {
  end_keys(is_whole);
  const std::uint64_t existing = declined_keys_ + check_.equal_keys();
  if (existing == 0) return;
  environment_.notice(fmt::format(
      policy_ == ExistingKeys::kSkipped
          ? fmt::runtime("{} keys exist already, and were left as they are. They are named above")
          : fmt::runtime("{} keys have the same values in the cluster, and keep their expiries"),
      existing));
}

// With --only-missing, this lists all skipped keys, however many. The user can't get the list from
// a second run, because all keys exist by then.
void KeyGuard::settle_declined() {
  std::string skipped;
  std::string conflict;
  for (const DeclinedKey& key : importer_.take_declined()) {
    if (policy_ == ExistingKeys::kSkipped) {
      ++declined_keys_;
      skipped += fmt::format("left as it is{}: {}\n",
                             key.database == 0 ? "" : fmt::format(" in database {}", key.database),
                             health::as_text(key.name));
    } else if (const Finding finding = compare_declined(key); conflict.empty()) {
      conflict = finding.text;
      declined_keys_ += finding.kind == Finding::Kind::kEqual ? 1 : 0;
    }
  }
  if (!skipped.empty()) environment_.notice(skipped);
  if (!conflict.empty() && !has_stopped_) stop_at(conflict);
}

// Another client has created this key since it was looked up, or the source has sent it twice. If
// the target lacks it again, it was deleted or has expired, so it is skipped.
Finding KeyGuard::compare_declined(const DeclinedKey& key) {
  DumpedKey imported;
  if (key.temporary.empty()) {
    scratch_.execute(frontend::views(key.command));
    imported = scratch_.take(key.name);
  } else {
    imported = stored_.read(key.database, key.temporary);
    stored_.remove(key.database, key.temporary);
  }
  return compare_with_stored(environment_, stored_, key.database, key.name, imported,
                             stored_.read(key.database, key.name));
}

void KeyGuard::stop_at(const std::string& conflict) {
  has_stopped_ = true;
  throw Failure(conflict + ". " + kHowToSettleConflicts);
}

}  // namespace holdfast::tools::importing
