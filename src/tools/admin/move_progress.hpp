#pragma once

#include "tools/admin/shard_shares.hpp"

namespace holdfast::tools {

// The progress of the current plan of slot moves.
struct MoveProgress {
  struct Sender {
    std::uint64_t sent_bytes = 0;  // sent by the shard's leader since its process started
    std::uint64_t left_bytes = 0;
    std::uint64_t left_ms = 0;  // zero if it is not known
    std::string trouble = {};
  };

  MoveProgress() = default;
  explicit MoveProgress(std::vector<client::Fields> rows);  // from the reply to SHARD MOVES

  // Lines about the moves that are under way. Empty if there are none.
  std::string text() const;
  // For example "1.5 GiB and about 3 minutes left". Empty if the shards report no estimate.
  std::string rest_text() const;

  std::uint64_t plan = 0;
  Shares coming;
  SlotSet left;  // the slots in `coming`, minus those in `stays`
  std::map<ShardId, Sender> senders;
  // The slots that can't be moved because a key in them changes too fast. The value names the key.
  std::map<std::uint16_t, std::string> stays;
  bool is_sending = false;
  bool is_stopped = false;  // `trouble` has stopped the plan, and needs an operator
  std::string trouble;
  // Whether `trouble` has persisted. Brief trouble, such as an election at the receiving shard,
  // also occurs in healthy moves.
  bool is_trouble_lasting = false;
};

}  // namespace holdfast::tools
