#include "tools/admin/move_progress.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/patience.hpp"
#include "health/text.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

// Whether the error in this row of SHARD MOVES has stopped the plan or has lasted a few seconds.
bool has_lasting_trouble(const client::Fields& row) {
  constexpr Duration kPassingTroubleMax = std::chrono::seconds(3);
  return row.number("stopped") != 0 ||
         std::chrono::milliseconds(row.number("trouble_ms")) >= stretched(kPassingTroubleMax);
}

}  // namespace

MoveProgress::MoveProgress(std::vector<client::Fields> rows) {
  for (client::Fields& row : rows) {
    const ShardId shard(row.number("shard"));
    plan = row.number("plan");
    coming[shard] = client::slots_in(row.fields["coming"]);
    left.add(coming[shard]);
    senders[shard] = {row.number("sent_bytes"), row.number("left_bytes"), row.number("left_ms"),
                      health::as_text(row.text("trouble"))};
    is_sending |= row.number("sending") != 0;
    if (const std::string& why = senders[shard].trouble; !why.empty() && !is_stopped) {
      const bool is_lasting = has_lasting_trouble(row);
      if (is_lasting || !is_trouble_lasting)
        trouble = fmt::format("shard {} can't send its slots: {}", shard.value(), why);
      is_trouble_lasting |= is_lasting;
      is_stopped = row.number("stopped") != 0;
    }
    for (const resp::Value& stay : row.items("stays")) {
      const auto& pair = client::items_in(stay);
      const auto slot = static_cast<std::uint16_t>(client::number_in(pair.at(0)).value_or(0));
      stays[slot] = client::text_in(pair.at(1));
    }
  }
  for (const std::uint16_t slot : stays | std::views::keys) left.remove({slot, slot});
}

std::string MoveProgress::text() const {
  std::string lines;
  for (const auto& [shard, slots] : coming) {
    if (!slots.empty())
      lines += fmt::format("moving to shard {}: {}\n", shard.value(), counted_slots(slots));
  }
  if (lines.empty()) return lines;
  if (const std::string rest = rest_text(); !rest.empty()) lines += "the move has " + rest + "\n";
  if (is_trouble_lasting) lines += trouble + "\n";
  for (const auto& [slot, key] : stays)
    lines +=
        fmt::format("slot {} stays, because its key {} changes too much\n", slot, in_quotes(key));
  return lines;
}

std::string MoveProgress::rest_text() const {
  constexpr std::uint64_t kShownMsMin = 2000;
  std::uint64_t bytes = 0, ms = 0;
  for (const Sender& sender : senders | std::views::values) {
    bytes += sender.left_bytes;
    ms = std::max(ms, sender.left_ms);
  }
  if (bytes == 0) return {};
  if (ms < kShownMsMin || !trouble.empty()) return bytes_text(bytes) + " left";
  return fmt::format("{} and about {} left", bytes_text(bytes), health::time_text(ms));
}

}  // namespace holdfast::tools
