#include "tools/import/only_missing.hpp"

#include <fmt/format.h>

#include <utility>

#include "base/checksum.hpp"
#include "frontend/core/text.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::importing {
namespace {

// All temporary names for a key begin with this text, whichever import has chosen them.
std::string temporary_prefix_for(std::string_view name) {
  return fmt::format("{}{:016x}-", kTemporaryPrefix, checksum(name));
}

}  // namespace

void OnlyMissing::add(const Place& place, Args args) {
  using enum KeyPart::Kind;
  const KeyPart part = parts_.read(args);
  require_part_of_export(place, args, part);
  // The Translator deletes a key again if the input ends within its value.
  if (part.kind != kFurther) end_key(!key_ || part.kind != kFirst || key_->name != args[1]);
  if (part.kind == kBatch) return add_batch(place, args);
  if (part.kind == kString) {
    std::vector<std::string_view> words(args.begin(), args.end());
    words.emplace_back("NX");
    return next_.add(place.keeping_key(), words);
  }
  if (part.kind == kNoKey) {
    if (args.size() == 2 && part.name.empty()) database_ = database_named(args[1]).value_or(0);
    return next_.add(place, args);
  }
  if (!key_) begin_key(args[part.key_at]);
  key_->has_value = !part.deletes();
  key_->may_end = part.completes();
  add_part(place, args, part.key_at);
}

void OnlyMissing::add_batch(const Place& place, Args args) {
  if (target_.takes_insert) {
    std::vector<std::string_view> words(args.begin(), args.end());
    words[1] = "INSERT";
    return next_.add(place.keeping_key(), words);
  }
  for (std::size_t at = kFirstRestoredKey; at < args.size(); at += kWordsOfRestoredKey) {
    begin_key(args[at]);
    key_->has_value = true;
    add_part(at == kFirstRestoredKey ? place : place.uncounted(),
             frontend::views(restoring_one_key(args, at)), kFirstRestoredKey);
    end_key();
  }
}

// With shards, RENAMENX needs a temporary name that has the slot of the real one.
std::string OnlyMissing::tag_for(std::string_view name) {
  if (!importer_.has_several_shards()) return {};
  if (tags_.empty()) {
    tags_.resize(kSlotCount);
    for (std::uint32_t tag = 1, found = 0; found < tags_.size(); ++tag) {
      if (std::exchange(tags_[key_slot(std::to_string(tag))], tag) == 0) ++found;
    }
  }
  return fmt::format("{{{}}}", tags_[key_slot(name)]);
}

void OnlyMissing::begin_key(std::string_view name) {
  stored_.temporary_keys(database_);  // list them before this import has any
  key_ = Build{.name = std::string(name),
               .temporary = fmt::format("{}{:x}{}", temporary_prefix_for(name), random_ + ++builds_,
                                        tag_for(name)),
               .failed_parts = importer_.failed_parts()};
}

void OnlyMissing::add_part(const Place& place, Args args, std::size_t key_at) {
  std::vector<std::string_view> words(args.begin(), args.end());
  words[key_at] = key_->temporary;
  for (const std::string_view word : words) key_->bytes += word.size();
  key_->place = place.uncounted();
  Place part = place;
  part.is_temporary = true;
  next_.add(part, words);
}

// A full store may refuse some parts of a large value. If the rest got the key's name, a repeated
// import would take it for a conflict. Waiting for the replies is too slow for small values.
bool OnlyMissing::has_all_parts(const Build& key) {
  constexpr std::size_t kUncheckedBytesMax = 16 << 10;
  if (key.bytes <= kUncheckedBytesMax) return true;
  importer_.flush();
  if (importer_.failed_parts() == key.failed_parts) return true;
  importer_.report_error(key.place.text() + ": the key " + in_quotes(key.name) +
                         " is left out, because a part of it may have failed");
  return false;
}

void OnlyMissing::end_key(bool is_whole) {
  const std::optional<Build> key = std::exchange(key_, std::nullopt);
  if (!key || !key->has_value) return;
  const bool is_complete = (is_whole || key->may_end) && has_all_parts(*key);
  if (is_complete) {
    next_.add_words(key->place.keeping_key(), {"RENAMENX", key->temporary, key->name});
    // An import that was killed may have left a part of this value. One that is still running can
    // lose its part too, because the name is taken now.
    const std::string prefix = temporary_prefix_for(key->name);
    for (const std::string& other : stored_.temporary_keys(database_)) {
      if (other.starts_with(prefix)) next_.add_words(key->place, {"UNLINK", other});
    }
  }
  if (!is_complete || !leaves_declined_values)
    next_.add_words(key->place, {"UNLINK", key->temporary});
}

}  // namespace holdfast::tools::importing
