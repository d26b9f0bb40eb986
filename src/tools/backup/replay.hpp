#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "kv/machine/state_machine.hpp"
#include "replica/snapshots/archive_feed.hpp"
#include "storage/snapshot/snapshot_draft.hpp"
#include "tools/backup/archive.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/replay_storage.hpp"

namespace holdfast::tools {

// Whether only a newer version of Holdfast can apply the log from this entry on.
bool raises_to_newer_rules(const replica::EntryView& entry);

// A state to which log entries are applied, in order to save it as a backup. With data tiering,
// most of its values are in cold files instead of memory.
class Replay {
 public:
  // `end` describes the last log entry that was applied to `state`. `origin` names the source of
  // the data in error messages. `cold` has the cold values of `state`.
  Replay(kv::StateMachine state, raft::SnapshotMeta end, std::string origin,
         std::unique_ptr<ReplayStorage> cold = std::make_unique<ReplayStorage>(Scratch()));

  // A value that can't be read makes apply() and save() throw Damage, unless this function has set
  // a callback; see ReplayOptions::report_loss.
  void skip_damage(std::function<void(const std::string&)> report) {
    report_loss_ = std::move(report);
  }

  // Applies `entry`, which must directly follow end(). Throws TooNew if the entry raises the rules
  // to a version that this build does not know. `executing`, if not null, holds the entry's index
  // meanwhile, so that a crash report can name the entry.
  void apply(const replica::EntryView& entry, std::atomic<std::uint64_t>* executing);

  const raft::SnapshotMeta& end() const { return end_; }
  const kv::StateMachine& state() const { return state_; }

  // Writes the state as a backup into the empty `draft`. `number` is the backup's identifier in its
  // storage::SnapshotHeader.
  void save(storage::SnapshotDraft& draft, std::uint64_t number);

 private:
  void apply_despite_damage(Index index, std::string_view payload);
  Damage halted_at(Index index, const kv::DamagedValue& value) const;
  Damage unreadable(const std::string& text) const;

  std::unique_ptr<ReplayStorage> cold_;
  kv::StateMachine state_;
  raft::SnapshotMeta end_;
  std::string origin_;
  std::function<void(const std::string&)> report_loss_;
  bool has_placeholders_ = false;  // see DamagedParts
};

Replay load_backup(storage::File& file, const std::string& path, const Scratch& scratch = {});

// Returns the data of a node that is not running: its newest snapshot and the whole log after it.
// The log may end with writes that were never acknowledged. If `until` is not zero, that entry and
// all later ones are left out. Throws Failure.
Replay replay_folder(storage::Disk& disk, const std::string& folder, Index until = {},
                     const ReplayOptions& options = {}, const Scratch& scratch = {});

// Returns the state as of `moment`, ignoring `options.until`. Throws Failure if the archive does
// not cover that moment. Temporary files go to `spool_near`; see make_spool().
Replay replay_archive(Environment& environment, const Archive& archive, const Moment& moment,
                      const ReplayOptions& options = {}, const std::string& spool_near = {});

// Writes the result of replay_archive() as a backup to an empty draft. Backups that end at the same
// entry get the same snapshot number, so nodes that are restored from them form one cluster.
void save_moment(Environment& environment, const Archive& archive, const Moment& moment,
                 const ReplayOptions& options, storage::SnapshotDraft& draft,
                 const std::string& spool_near = {});

}  // namespace holdfast::tools
