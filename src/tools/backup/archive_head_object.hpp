#pragma once

#include <optional>
#include <string>

#include "tools/bucket/conditions.hpp"

namespace holdfast::tools {

// Writes the object `archive` of an archive in a bucket, and keeps other archivers from doing so.
// Errors are thrown as Failure.
//
// A conditional write makes two archivers safe, but either could win. A working one must stay,
// however seldom it writes, so a new one knocks first:
// 1. The new archiver writes the object `archive.tmp`.
// 2. A working archiver reads that object once a second, unless it writes the head anyway. When it
//    sees a change, it keeps rewriting the head until the object is gone.
// 3. The new archiver watches the head, and gives up if that keeps changing.
class HeadObject {
 public:
  HeadObject(Environment& environment, std::string dir);

  // Returns the stored head, or "" if there is none. Throws if another archiver is at work.
  std::string acquire();
  // Throws bucket::Full or HeadOutdated if the caller has to begin again with acquire().
  void write(const std::string& bytes);
  // Whether another archiver is watching the head.
  bool needs_write();
  // Whether the bucket still has the version that this object has last read or written.
  bool is_unchanged();
  void announce_stop() { is_stopping_ = true; }
  Failure has_other_writer() const;

 private:
  struct Version {
    std::string etag;  // empty if there is no head
    std::uint64_t checksum = 0;
  };
  // The state of step 2.
  struct Lookout {
    std::string knock;  // the contents of `archive.tmp` at the last look
    Instant next_look;
    Instant answers_until;
  };

  std::optional<bucket::Piece> read();
  std::optional<bucket::Piece> await_silence();
  Duration knock();
  void end_knock();
  std::string read_knock();
  bool try_write(const std::string& bytes);
  bool is_own(const bucket::Piece& stored) const;

  Environment& environment_;
  bucket::Session& session_;
  std::string dir_;
  bucket::Path path_;
  bucket::Path knock_path_;
  std::string writer_;                         // begins the id of each write of this object
  std::optional<bucket::ConditionForm> form_;  // unknown until the bucket has taken a knock
  Version version_;
  Instant seen_at_;  // when the head was last known to exist
  Lookout lookout_;
  // Whether the head's last writer is another archiver, which did not announce its stop.
  bool may_have_rival_ = false;
  bool is_stopping_ = false;
};

}  // namespace holdfast::tools
