#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/log_fixture.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::storage {

using Chunks = std::vector<std::string>;

inline auto open_store(Disk& disk) {
  return SnapshotStore::open(disk, kDir);
}

inline raft::SnapshotMeta meta_at(std::uint64_t index) {
  raft::Membership membership;
  membership.members.push_back({.id = NodeId(3), .address = "10.0.0.3:7103"});
  membership.members.push_back({.id = NodeId(5), .votes = false, .voted = false, .joins = true});
  return {.last = {Index(index), Term(2)}, .membership = membership};
}

// The chunks of the state after entry `index`.
inline Chunks chunks_at(std::uint64_t index) {
  return {"first of " + std::to_string(index), std::string(3000, 'x'), "last"};
}

inline IoResult<Snapshot> make(SnapshotStore& store, std::uint64_t index,
                               std::uint64_t number = 1000) {
  if (auto done = store.begin(meta_at(index), number); !done) return std::unexpected(done.error());
  for (const auto& chunk : chunks_at(index)) {
    if (auto done = store.add(chunk); !done) return std::unexpected(done.error());
  }
  return store.finish();
}

inline std::expected<Snapshot, StorageError> finish_receive(SnapshotStore& store,
                                                            bool is_state = true) {
  return store.finish_receive([](std::string_view) { return true; },
                              [is_state](const raft::SnapshotMeta&) { return is_state; });
}

// Sends a snapshot's file from one store to another, `chunk` bytes at a time. Continues an
// interrupted transfer.
inline std::expected<Snapshot, StorageError> transfer(const SnapshotStore& from,
                                                      const SnapshotId& id, SnapshotStore& to,
                                                      std::size_t chunk = 64) {
  auto received = to.begin_receive(id);
  while (received && *received < id.bytes) {
    const auto bytes = from.read(id, *received, chunk);
    EXPECT_TRUE(bytes);
    received = to.receive(*received, *bytes);
  }
  if (!received) return std::unexpected(received.error());
  return finish_receive(to);
}

inline std::expected<Chunks, StorageError> load(Disk& disk, const std::string& path) {
  Chunks chunks;
  const auto meta = read_snapshot(disk, path, [&](std::string_view chunk) {
    chunks.emplace_back(chunk);
    return true;
  });
  if (!meta) return std::unexpected(meta.error());
  return chunks;
}

// Expects all snapshots of the store to be complete, with the state that their names say.
inline void expect_sound(Disk& disk, const SnapshotStore& store) {
  for (const auto& snapshot : store.snapshots()) {
    const auto index = snapshot.id.last.index.value();
    EXPECT_EQ(snapshot.meta, meta_at(index));
    const auto chunks = load(disk, snapshot.path);
    ASSERT_TRUE(chunks) << chunks.error().message;
    EXPECT_EQ(*chunks, chunks_at(index));
  }
}

inline std::vector<std::uint64_t> indexes(const SnapshotStore& store) {
  std::vector<std::uint64_t> found;
  for (const auto& snapshot : store.snapshots()) found.push_back(snapshot.id.last.index.value());
  return found;
}

// Returns the names of all files in DIR/snapshot, also of those that are no snapshots.
inline std::vector<std::string> files(Disk& disk) {
  const auto names = disk.list(snapshot_dir(kDir));
  EXPECT_TRUE(names);
  return names ? *names : std::vector<std::string>();
}

}  // namespace holdfast::storage
