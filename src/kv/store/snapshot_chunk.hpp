#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/import_state.hpp"
#include "kv/core/request_limits.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/part_stub.hpp"
#include "kv/store/session.hpp"

namespace holdfast::kv {

using Sources = std::map<NodeId, SourceProgress>;

// The format of a state's snapshot. It is a sequence of chunks: first the header, then the
// scripts, the sessions, and the keys in any order. Integers and "bytes" are as in base/codec.hpp.
// Every chunk begins with u8 version and u8 kind; the rest depends on the kind:
//
//   header    u64 applied index, u64 cluster time, u64 session time, u64 last session id,
//             u64 number of sessions, u64 number of keys, u64 last revision,
//             u32 number of source nodes, and for each, by ascending id:
//               u64 node id, u64 epoch, u64 next sequence number
//             u32 number of slots from which a key was ever removed, and for each, ascending:
//               u16 slot, u64 revision of the last removal
//             Only if version 4 of the rules or a newer one is in force (see kRules):
//               u32 rules in force, u64 history, u16 slot and u64 hash position of the next keys
//               that a checkpoint reads (see State::history)
//               u32 database of these next keys, u64 revision at which all keys of database 0 were
//               changed (see Keyspace::change_all), u32 number of further databases, and for each,
//               from database 1 on:
//                 u64 last revision, u64 revision at which all its keys were changed, and its slots
//                 from which a key was ever removed, as above
//               u32 setting notify-keyspace-events (see EventSetting::bits),
//               u64 number of scripts and libraries of functions,
//               bytes users: u64 log entry that changed a user last, and for each user, by name:
//                 bytes name, u64 log entry that created it, u32 number of rules, and these as
//                 bytes in the form of ACL LIST. If users were deleted, there follow an empty name,
//                 u64 0, u32 2^32 - 1, and for each deleted user: u64 checksum of its name
//             Only if version 5 of the rules or a newer one is in force:
//               u64 for each of the settings max-work-ms, max-reply-bytes and max-script-memory
//               bytes subscribers, for each name and each node that has some:
//                 u64 node, u8 kind (0: channel, 1: pattern, 2: shard channel), bytes name,
//                 u32 number of clients
//               u8 phase of an import (see ImportState). Under version 5, zero ends this part:
//                 bytes source, u64 owner, u64 writes, u64 time, bytes replication id, u64 offset,
//                 u32 database. From version 6 on also: bytes replication id and u64 offset of the
//                 copied snapshot, u32 its only database plus one (zero: all; from version 7 on,
//                 the upper 16 bits have the target database plus one, or zero), u32 number of
//                 earlier sources, and bytes for each. If 128 is added to the phase: u32 number of
//                 masters, and for each its name and the fields from writes to the only database
//               bytes feeds, empty if there has never been one: u64 number above those of all
//               dropped feeds, and for each feed: u32 database, bytes key, bytes prefix,
//                 u32 MAXLEN, u32 VALUES, u32 TTL, u64 last number, u64 session time of its
//                 renewal, and u64 MAXBYTES if the highest bit of the database is set
//               bytes for each of the settings caches and maxmemory-policy
//             Only if version 6 of the rules or a newer one is in force:
//               u64 id of the cluster of the last Renumber, u64 floor of revisions; zero if none
//               bytes declarations, empty if there are none: bytes last password of all members,
//                 which in a restored cluster may be followed by a space and that of the backup,
//                 u32 number of members, u64 for each, and for each node that has declared:
//                 u64 node, u32 number of lines, and for each: bytes name, bytes value,
//                 u8 what has happened to it (0: nothing, 1: a restart, 2: a change)
//               for each database (see RemovedKeys): u64 highest revision of the removed keys that
//               are not named, u32 number of the others, and for each: u64 hash, u64 revision
//               From version 7 on: u8 RequestLimits::switches(), and bytes Runaways, which may
//               be empty: u32 number of records, and for each: bytes script, bytes user,
//                 u64 checksum of the library, u32 stops, u32 stops in a row, and u64 for each of
//                 the times until which it is throttled, kept, and in debt. Then u64 for each
//                 proven script
//               From version 8 on, these bytes are those of Throttle: u64 for each of the number of
//                 all stops, the throttled stops, the pause and its end. Then u32 number of stops
//                 that count, and for each: bytes script, bytes user, u64 checksum of the library.
//                 Then u64 for each proven script
//               From version 7 on: bytes search indexes, empty if there are none: u32 their number,
//                 and for each: u32 database, bytes arguments of FT.CREATE (see put_command). Then
//                 for each alias: u32 database, bytes name, bytes name of its index
//               The last four fields are left out as long as they are empty or zero, from the end:
//               bytes ShardState
//               bytes Tiering: u32 number of members, and for each: u64 node,
//                 u8 whether it has told its room, u64 room in memory, u64 room on disk.
//                 Unless they are empty, u64 floor of the limit follows, and for each member:
//                 u8 whether it votes, u64 room on disk beside other programs' files
//               u64 offset of the cluster time from Unix time
//               bytes pops: u32 number of Testimonies, and for each: u64 process, u64 serial,
//                 u32 number of runs of unsent pops, and for each run: u64 first, u64 last.
//                 Then the Holds until the end, for each process and key: u64 process, u64 node,
//                 u32 database, bytes key, u8 type, u64 cluster time of the expiry,
//                 u32 number of elements, and for each: bytes value, u64 bits of the score,
//                   u8 end (0: left or min, 1: right or max), u64 number and u64 note of its Pop
//   sessions  until the end of the chunk, the session that has been idle longest first:
//               u64 id, u64 session time of the last use, u64 lowest awaited request,
//               u32 number of replies, and for each, by ascending request:
//                 u64 request, u64 fingerprint of the command, bytes encoded reply
//               Only if the highest bit of that number is set, in a store with shards: u16 slot of
//               each reply (65,535: none), and the excluded slots; see SlotSet::encode()
//   keys      until the end of the chunk, runs of pairs whose keys are in one slot:
//               u32 number of pairs, and for each:
//                 bytes key, bytes value, u64 cluster time of the expiry (0: never), u64 revision
//             The values of a run are strings, or collections of one type. Then the highest bit of
//             the number is set, and these fields are added:
//               u8 type after the number (see kv::Type)
//               u32 after each pair, whose highest bit is set if the value is not complete. Then
//               the next pair continues it. That pair has the same key, expiry and revision. The
//               other bits number the pairs with this key, from zero on
//             The value is written by put_piece() of its class in src/collection.
//             A run of cold values has the second highest bit of the number set instead, and u8
//             type after the number. Each value is a stub: u64 id of a cold file, u32 offset and
//               u32 length of the record, u32 weight, u32 count, u64 digest (see ValueSummary)
//             A run with both of these bits has pieces of lists or streams that are on the disk.
//               Each piece is the stub of its record as above, and then u64 digest, u32 skipped,
//               u32 count, u32 weight and u32 text (see collection::Stub), and for a stream its
//               first and last id
//   keys of another database than 0
//             u32 database, then as above
//   scripts   until the end of the chunk, for each script and then for each library:
//               u8 type (0: script, 1: library), u64 index of the last entry that has executed the
//               script (0: kept by SCRIPT LOAD), bytes source
//   cold files  the last chunk, only if there are stubs; for each file: u64 id, u64 size in bytes
enum class ChunkKind : std::uint8_t {
  kHeader = 1,
  kSessions = 2,
  kKeys = 3,
  kOtherKeys = 4,
  kScripts = 5,
  kColdFiles = 6
};

// The position from which on a checkpoint reads keys; see State::history.
struct NextKeys {
  std::uint32_t database = 0;
  std::uint16_t slot = 0;
  std::uint64_t position = 0;  // hash position
};

// The contents of the first chunk.
struct StateHeader {
  Index applied_index;
  std::uint64_t cluster_time_ms = 0;
  std::uint64_t session_time_ms = 0;
  std::uint64_t last_session_id = 0;
  std::uint64_t sessions = 0;  // in the chunks that follow
  std::uint64_t keys = 0;      // in all databases
  Sources sources;
  std::vector<Revisions> databases = std::vector<Revisions>(1);  // by number
  std::uint32_t rules = 1;
  std::uint64_t history = 0;
  NextKeys next_keys = {};
  EventSetting key_events = {};  // see Notifier::setting
  std::uint64_t scripts = 0;     // including libraries of functions
  std::string users = {};        // see Users::encoded()
  RequestLimits request_limits = {};
  std::string subscribers = {};  // see Subscribers::encoded()
  ImportState import = {};
  std::string feeds = {};  // see Feeds::encoded()
  CacheSettings caches = {};
  std::string declarations = {};  // see Declarations::encoded()
  std::uint64_t renumbered_cluster = 0;
  std::uint64_t revision_floor = 0;
  std::string shards = {};            // see ShardState::encoded()
  std::string runaways = {};          // see ScriptGuard::encoded()
  std::string indexes = {};           // see IndexDefinitions::encoded()
  std::string tiering = {};           // see Tiering::encoded()
  std::uint64_t clock_offset_ms = 0;  // see Keyspace::clock_offset_ms()
  std::string pops = {};              // see State::encoded_pops()

  std::uint64_t unix_ms() const { return TimeShift(clock_offset_ms, 0)(cluster_time_ms); }
};

// Whether this version of Holdfast can't use the snapshot with this chunk, because it has a newer
// format or was made under newer rules.
bool is_from_newer_version(std::string_view chunk);

// The get_… functions fail `in` if the bytes are malformed.
void put_chunk_kind(ChunkKind kind, Writer& out);
std::optional<ChunkKind> get_chunk_kind(Reader& in);

void put_header(const StateHeader& header, Writer& out);
StateHeader get_header(Reader& in);

void put_session(const Session& session, Writer& out);
// Checks that the replies can be decoded. Does not set reply_bytes and replies_digest.
Session get_session(Reader& in);

// In the number of pairs of a run: their values are collections.
inline constexpr std::uint32_t kCollections = 1u << 31;
// In the number of pairs of a run: their values are stubs.
inline constexpr std::uint32_t kStubs = 1u << 30;
// Returns the flag in the number of pairs of such a run. If there is one, the type follows.
constexpr std::uint32_t mark_of_run(Type type, bool is_cold) {
  if (is_cold) return kStubs;
  return type == Type::kString ? 0 : kCollections;
}
// In the number of pairs of a run: their values are pieces, each of which is the stub of a part.
inline constexpr std::uint32_t kPartStubs = kCollections | kStubs;

// In the number of a piece of a collection: another one follows.
inline constexpr std::uint32_t kContinued = 1u << 31;

// A key with its value and metadata.
struct Pair {
  std::string_view key;
  std::string_view value;  // a string, or a piece of a collection
  std::uint64_t expires_ms = 0;
  std::uint64_t revision = 0;
  Type type = Type::kString;
  std::uint32_t piece = 0;  // pieces before this one
  bool is_complete = true;  // false: another piece follows
};
void put_pair(const Pair& pair, Writer& out);
// The views in the result point into the reader's input.
Pair get_pair(Type type, Reader& in);

// A ColdValue as a snapshot stores it.
struct StoredStub {
  std::uint64_t file = 0;
  std::uint32_t offset = 0;
  std::uint32_t length = 0;
  ValueSummary summary;
};
void put_stub(const ColdValue& value, Writer& out);
StoredStub get_stub(Type type, Reader& in);

// A PartStub as a snapshot stores it.
struct StoredPart {
  // `file` must have the id record.file.
  NodeRef make_stub(ColdFileRef file) const;

  StoredStub record;
  collection::Stub::Cells cells;
};
void put_part_stub(const PartStub& part, Writer& out);
StoredPart get_part_stub(Type type, Reader& in);

// A cold file that a snapshot needs.
struct ListedFile {
  std::uint64_t id = 0;
  std::uint64_t bytes = 0;

  bool operator==(const ListedFile&) const = default;
};
std::string chunk_of_files(std::span<const ListedFile> files);

// A script (see Scripts), or a library of functions.
struct ScriptSource {
  bool is_library = false;
  Index used;  // zero for a library
  std::string_view source;
};
void put_script(const ScriptSource& script, Writer& out);
ScriptSource get_script(Reader& in);

inline constexpr std::size_t kSessionBytes = 28;  // without replies
inline constexpr std::size_t kPairBytes = 24;     // without the key and the value
inline constexpr std::size_t kStubBytes = 32;
inline constexpr std::size_t kScriptBytes = 13;  // without the source

}  // namespace holdfast::kv
