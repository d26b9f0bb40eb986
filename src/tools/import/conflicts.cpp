#include "tools/import/conflicts.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "frontend/core/text.hpp"
#include "kv/rdb/dump.hpp"
#include "script/first_line.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr std::size_t kWaitingKeysMax = 2000;
constexpr std::size_t kWaitingBytesMax = 1 << 20;

std::size_t bytes_of_words(Args words) {
  std::size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  return bytes;
}

}  // namespace

Finding compare_with_stored(Environment& environment, StoredKeys& target, std::uint32_t database,
                            const std::string& name, const DumpedKey& imported,
                            const DumpedKey& stored) {
  using enum Finding::Kind;
  const auto conflict = [&](const std::string& how) {
    const std::string where = database == 0 ? "" : fmt::format(" of database {}", database);
    return Finding{kConflict, fmt::format("the key {}{} {}", in_quotes(name), where, how)};
  };
  if (!imported.exists() && imported.error.empty()) return {kObsolete};
  if (const std::string& error = stored.error.empty() ? imported.error : stored.error;
      !error.empty())
    return conflict("exists in the cluster, and can't be compared (" + error + ")");
  if (!stored.exists()) return {kMissing};
  if (has_same_value(imported, stored, environment.unix_ms())) return {kEqual};
  const bool is_stream = imported.digest ? imported.digest->type() == kv::Type::kStream
                                         : is_stream_payload(*imported.payload);
  if (is_stream && target.keeps_feed(database, name)) return {kObsolete};
  return conflict("has another value in the cluster");
}

void ConflictCheck::add(const Place& place, Args args) {
  using enum KeyPart::Kind;
  const KeyPart part = parts_.read(args);
  if (part.kind == kFurther && key_) {
    key_->is_complete = part.completes();
    return add_to_key(place, args);
  }
  if (part.kind == kFurther) return next_.add(place, args);
  // The Translator deletes a key again if the input ends within its value.
  end_key(!key_ || part.kind != kFirst || key_->name != args[part.key_at]);
  if (part.kind == kNoKey || part.kind == kForeign) return add_keyless(place, args, part.name);
  if (!target_.may_have_keys(database_)) return next_.add(place, args);
  if (part.kind == kBatch) return add_batch(place, args);
  key_ = Key{.name = std::string(args[part.key_at])};
  handling_ = Handling::kWaits;
  add_to_key(place, args);
  if (part.kind == kString) end_key();
}

void ConflictCheck::add_batch(const Place& place, Args args) {
  const std::size_t keys = (args.size() - kFirstRestoredKey) / kWordsOfRestoredKey;
  ++batches_;
  for (std::size_t at = kFirstRestoredKey; at < args.size(); at += kWordsOfRestoredKey) {
    Place own = place;
    const std::size_t rest = at == kFirstRestoredKey ? place.count % keys : 0;
    own.count = static_cast<std::uint32_t>(place.count / keys + rest);
    Key key{.name = std::string(args[at]), .bytes = args[at + 2].size(), .batch = batches_};
    key.commands.emplace_back(own, restoring_one_key(args, at));
    enqueue(std::move(key));
  }
}

void ConflictCheck::add_to_key(const Place& place, Args args) {
  if (handling_ == Handling::kPassed) return next_.add(place, args);
  if (handling_ == Handling::kCompared) {
    if (!queue_.take(args)) scratch_.execute(args);
    return;
  }
  key_->commands.emplace_back(place, Words(args.begin(), args.end()));
  key_->bytes += bytes_of_words(args);
  if (key_->bytes <= kWaitingBytesMax) return;
  flush();
  const bool exists = !target_.find(database_, {key_->name}).empty();
  handling_ = exists ? Handling::kCompared : Handling::kPassed;
  for (const auto& [at, words] : std::exchange(key_->commands, {}))
    add_to_key(at, frontend::views(words));
}

void ConflictCheck::end_key(bool is_whole) {
  std::optional<Key> key = std::exchange(key_, std::nullopt);
  if (!key || handling_ == Handling::kPassed) return;
  is_whole |= key->is_complete;
  if (handling_ == Handling::kWaits) {
    if (is_whole) enqueue(std::move(*key));
    return;
  }
  std::optional<DumpedKey> imported = queue_.finish(environment_.unix_ms());
  if (!imported) imported = scratch_.take(key->name);
  if (!is_whole) return;
  // If the target has lost the key meanwhile, it was deleted or has expired, so it is skipped.
  count(compare_with_stored(environment_, target_, database_, key->name, *imported,
                            target_.read(database_, key->name)));
}

void ConflictCheck::enqueue(Key key) {
  waiting_bytes_ += key.bytes + key.name.size();
  waiting_.push_back(std::move(key));
  if (waiting_.size() >= kWaitingKeysMax || waiting_bytes_ >= kWaitingBytesMax) flush();
}

std::vector<Finding> ConflictCheck::look_up(const std::vector<Key>& keys) {
  Words names(keys.size());
  std::ranges::transform(keys, names.begin(), &Key::name);
  const std::vector<std::size_t> found = target_.find(database_, names);
  names.resize(found.size());
  std::ranges::transform(found, names.begin(), [&](std::size_t at) { return keys[at].name; });
  std::vector<Finding> findings(keys.size());
  target_.read(database_, names, [&](std::size_t at, const DumpedKey& stored) {
    const Key& key = keys[found[at]];
    for (const auto& [place, words] : key.commands) scratch_.execute(frontend::views(words));
    findings[found[at]] = compare_with_stored(environment_, target_, database_, key.name,
                                              scratch_.take(key.name), stored);
  });
  return findings;
}

void ConflictCheck::flush() {
  std::vector<Key> keys = std::exchange(waiting_, {});
  waiting_bytes_ = 0;
  const std::vector<Finding> findings = look_up(keys);
  std::vector<Key> missing;
  for (std::size_t at = 0; at < keys.size(); ++at) {
    if (findings[at].kind == Finding::Kind::kMissing) missing.push_back(std::move(keys[at]));
    if (findings[at].kind == Finding::Kind::kConflict) pass_on(std::exchange(missing, {}));
    count(findings[at]);
  }
  pass_on(missing);
}

// Joins the keys that came in one IMPORT RESTORE again.
void ConflictCheck::pass_on(std::span<const Key> keys) {
  while (!keys.empty()) {
    const Key& first = keys.front();
    keys = keys.subspan(1);
    for (auto [place, words] : first.commands) {
      for (; first.batch != 0 && !keys.empty() && keys[0].batch == first.batch;
           keys = keys.subspan(1)) {
        const auto& [next_place, next_words] = keys[0].commands.front();
        place.count += next_place.count;
        words.insert(words.end(), next_words.begin() + kFirstRestoredKey, next_words.end());
      }
      next_.add(place, frontend::views(words));
    }
  }
}

void ConflictCheck::count(const Finding& finding) {
  if (finding.kind == Finding::Kind::kEqual) ++equal_keys_;
  if (finding.kind == Finding::Kind::kConflict) report_(finding.text);
}

void ConflictCheck::add_keyless(const Place& place, Args args, std::string_view name) {
  constexpr std::size_t kLibraryBytesMax = 1 << 30;
  flush();
  if (name == "function|load") return add_library(place, std::string(args.back()));
  if (name == "function|restore") {
    const auto sources = kv::load_libraries(args[2], kLibraryBytesMax);
    if (!sources) return next_.add(place, args.first(3));
    for (const std::string& source : *sources)
      add_library(&source == &sources->front() ? place : place.uncounted(), source);
    return;
  }
  if (args.size() == 2 && kv::same_word(args[0], "select"))
    database_ = database_named(args[1]).value_or(0);
  next_.add(place, args);
}

// Sends FUNCTION LOAD without REPLACE, which fails if another client has loaded the name meanwhile.
void ConflictCheck::add_library(const Place& place, const std::string& source) {
  const auto name_in = [](const std::string& text) {
    return script::read_library_line(text).value_or("");
  };
  if (!libraries_) {
    const Words stored = target_.libraries();
    libraries_.emplace();
    for (const std::string& text : stored) libraries_->emplace(name_in(text), text);
  }
  const auto [known, is_new] = libraries_->emplace(name_in(source), source);
  if (is_new || known->first.empty()) return next_.add_words(place, {"FUNCTION", "LOAD", source});
  if (known->second != source)
    report_("the library " + in_quotes(known->first) + " has other functions in the cluster");
}

}  // namespace holdfast::tools::importing
