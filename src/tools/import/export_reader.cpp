#include "tools/import/export_reader.hpp"

#include <utility>

#include "frontend/core/text.hpp"
#include "kv/request/command_table.hpp"
#include "tools/import/deadlines.hpp"

namespace holdfast::tools::importing {

void ExportReader::add(const Place& place, Args args) {
  using enum KeyPart::Kind;
  const bool is_mark = bounds_.take_mark(args);
  if (announce_ && announced_ != bounds_.is_within()) {
    end_key();
    keys_.flush();
    announced_ = bounds_.is_within();
    announce_(*announced_);
  }
  if (is_mark) return;
  if (!announce_ || !bounds_.is_within()) return others_.add(place, args);
  const KeyPart part = parts_.read(args);
  require_part_of_export(place, args, part);
  if (part.kind != kFurther) end_key();
  if (part.kind == kFirst && keys_.is_selected())
    key_ = Gathered{.name = std::string(args[part.key_at])};
  if (key_) return gather(place, args, part);
  keys_.add(place, args);
}

void ExportReader::gather(const Place& place, Args args, const KeyPart& part) {
  constexpr std::size_t kGatheredBytesMax = 1 << 20;
  key_->commands.emplace_back(place, Words(args.begin(), args.end()));
  for (const std::string_view word : args) key_->bytes += word.size();
  key_->has_payload |= part.name == "restore";
  // Only the target's clock may decide that a key or a field has expired.
  const auto deadline = find_deadline(kv::parse_call(args));
  const bool may_have_expired = deadline && !deadline->is_relative &&
                                deadline->number <= environment_.unix_ms() / deadline->unit_ms;
  if (!key_->has_payload && (may_have_expired || key_->bytes > kGatheredBytesMax))
    pass_on(*std::exchange(key_, std::nullopt));
}

void ExportReader::end_key() {
  const std::optional<Gathered> key = std::exchange(key_, std::nullopt);
  if (!key) return;
  Place place = key->commands.front().first.uncounted();
  for (const auto& [at, words] : key->commands) {
    scratch_.execute(frontend::views(words));
    place.count += at.count;
  }
  const DumpedKey built = scratch_.take(key->name);
  if (!built.error.empty()) return pass_on(*key);  // the target will report the error
  if (built.payload) keys_.add_dumped({place, key->name, built.expires_ms}, *built.payload);
}

void ExportReader::pass_on(const Gathered& key) {
  for (const auto& [place, words] : key.commands) keys_.add(place, frontend::views(words));
}

void ExportReader::finish() {
  bounds_.require_end();
  end_key();
}

}  // namespace holdfast::tools::importing
