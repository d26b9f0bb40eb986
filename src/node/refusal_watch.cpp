#include "node/refusal_watch.hpp"

#include "kv/core/common_replies.hpp"
#include "replica/members/member_pressures.hpp"
#include "replica/writes/data_limit.hpp"

namespace holdfast::node {

// The errors of transactions and scripts quote the cause after a beginning of their own.
void RefusalWatch::note_replies(const std::vector<replica::Completion>& completions) {
  for (const replica::Completion& completion : completions) {
    const auto* error = std::get_if<kv::Reply::Error>(&completion.reply.value);
    if (error == nullptr) continue;
    if (error->text.contains(kv::kOutOfMemoryCause)) memory_.add_refusal(node_.now());
    if (error->text.contains(kv::kOutOfDiskCause)) disk_room_.add_refusal(node_.now());
  }
}

void RefusalWatch::add_to(health::Facts& facts) {
  const std::uint64_t memory_left = node_.replica.data_limit().room_bytes(facts.memory.used_bytes);
  facts.memory.shortage = memory_.update(node_.now(), memory_left, facts.memory.max_bytes);
  const health::DataRoom disk = facts.room_on_disk();
  facts.tiering.shortage = disk_room_.update(node_.now(), disk.left_bytes(), disk.limit_bytes);
  facts.tiering.is_exhausted = node_.replica.pressures().is_exhausted();
}

}  // namespace holdfast::node
