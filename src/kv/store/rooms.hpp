#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.hpp"

namespace holdfast::kv {

// How much data a member can hold. Zero means that there is no limit.
struct MemberRoom {
  std::uint64_t memory_bytes = 0;  // a footprint
  std::uint64_t disk_bytes = 0;    // if no other program used its disk; see Databases::disk_bytes()
  // The same beside the files that other programs have there now. From feature::kQuorumRoom on.
  std::uint64_t shared_disk_bytes = 0;

  bool operator==(const MemberRoom&) const = default;
};

// The limit that the disks set to the data, and the member whose disk sets it.
struct DiskLimit {
  std::uint64_t bytes = 0;  // zero: there is no limit
  NodeId node = {};
  bool is_shared = false;  // the files of other programs have lowered it, at a quorum
};

// The replicated state of data tiering. The members write their room to the log, so that the limits
// also hold for a member that is down.
//
// Every voter must be able to hold the data, so the size of the smallest voter's disk is a limit.
// The files of other programs come and go, so they count only as far as they leave no quorum more
// room.
struct Tiering {
  // A cache evicts keys above this part of a limit.
  static std::uint64_t eviction_begins_at(std::uint64_t limit) { return limit - limit / 8; }

  // Returns the limit that follows from the members' rooms alone.
  DiskLimit limit_of_disks() const;
  // Returns the limit for the data, or zero if there is none.
  std::uint64_t disk_bytes_max() const;
  // Returns the least limit under which `data_bytes` of data lose nothing that they have now: no
  // further key is evicted, and no further write is refused.
  std::uint64_t disk_bytes_needed(std::uint64_t data_bytes) const;
  // The same with some headroom, for `disk_floor`.
  std::uint64_t floor_for(std::uint64_t data_bytes) const;
  // Whether a node with this MemberRoom::disk_bytes must not become a voter.
  bool is_too_small(std::uint64_t disk_bytes, std::uint64_t data_bytes) const;
  // Returns a member whose memory is too small for this footprint, or has not told its room yet.
  std::optional<NodeId> find_member_without(std::uint64_t footprint) const;
  // Returns the smallest room in memory of any voter, or zero if none has a limit.
  std::uint64_t memory_bytes_min() const;

  // Takes the members and the voters that a node has named, but removes members only if it leads.
  // If the voters change, the limit stays at floor_for(), however small their rooms are.
  void set_members(const std::set<NodeId>& ids, const std::set<NodeId>& voter_ids, bool leads,
                   std::uint64_t data_bytes);
  void set_room(NodeId member, const MemberRoom& room);
  // Returns what `disk_floor` should be by now: it falls with the data, and ends when the rooms of
  // all voters are above it.
  std::uint64_t settled_floor(std::uint64_t data_bytes) const;

  // For snapshots and digests. The bytes are empty while tiering is off.
  std::string encoded() const;
  bool restore(std::string_view encoded);  // returns false if the bytes are malformed

  // Follows the setting data-tiering, but stays true until all data fits into memory.
  bool is_on = false;
  std::map<NodeId, std::optional<MemberRoom>> members = {};  // empty until one has told its room
  // The next two are from feature::kQuorumRoom on. Without `voters`, all members count as voters.
  // A voter that has lost its disk stays one here, so that the data does not outgrow it meanwhile.
  std::set<NodeId> voters = {};
  // The limit is never below this. So a change of the voters, an upgrade, and turning tiering on
  // evict nothing.
  std::uint64_t disk_floor = 0;

 private:
  bool have_all_voters_told() const;
  bool votes(NodeId member) const { return voters.empty() || voters.contains(member); }
};

}  // namespace holdfast::kv
