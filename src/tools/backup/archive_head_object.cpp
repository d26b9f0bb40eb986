#include "tools/backup/archive_head_object.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "tools/backup/archive_store.hpp"
#include "tools/bucket/bucket_disk.hpp"

namespace holdfast::tools {
namespace {

constexpr auto kKnockLookInterval = std::chrono::seconds(1);
// A working archiver answers a knock within this time, plus that of its requests.
constexpr Duration kHeadWatchTime = std::chrono::seconds(3);
// A knock is answered for at most this long, because a killed archiver leaves its knock behind.
constexpr Duration kKnockAnswerTimeMax = std::chrono::minutes(1);
// A write is repeated for this long if the server refuses a condition that holds.
constexpr Duration kFalseConflictTimeMax = std::chrono::seconds(30);
// The id of a write contains this mark if its archiver was about to stop.
constexpr std::string_view kStopMark = "-stops-";

}  // namespace

HeadObject::HeadObject(Environment& environment, std::string dir)
    : environment_(environment),
      session_(bucket::session_of(environment)),
      dir_(std::move(dir)),
      path_(bucket::Path::of(archive_head_path(dir_))),
      knock_path_(bucket::Path::of(archive_head_path(dir_) + ".tmp")),
      writer_(fmt::format("{:016x}", environment.random())) {}

std::string HeadObject::acquire() {
  const bool is_first = version_.etag.empty();
  std::optional<bucket::Piece> stored = is_first ? await_silence() : read();
  if (!stored) return {};
  if (!is_first && !is_own(*stored)) throw has_other_writer();
  version_ = {stored->etag, checksum(stored->bytes)};
  // If a later read renewed `seen_at_`, write() would skip its second knock.
  if (is_first) seen_at_ = environment_.now();
  return std::move(stored->bytes);
}

// One change is tolerated, because the last request of a killed archiver may arrive late.
std::optional<bucket::Piece> HeadObject::await_silence() {
  Duration watch_time = kHeadWatchTime;
  try {
    watch_time = knock();
  } catch (const bucket::Full&) {
    watch_time += kIdleSaveInterval;  // an idle archiver also writes without a knock
  }
  std::optional<bucket::Piece> stored = read();
  int changes = 0;
  for (; stored && changes < 2; ++changes) {
    may_have_rival_ = !stored->writer.contains(kStopMark) &&
                      decode_archive_head(stored->bytes, path_.url()).head.cluster != 0;
    if (!may_have_rival_) break;
    const std::string etag = stored->etag;
    const auto is_silent = [&] { return stored && stored->etag == etag; };
    for (Duration waited{}; waited < watch_time && is_silent(); waited += kHeadWatchTime) {
      environment_.pause(std::min(kHeadWatchTime, watch_time - waited));
      stored = read();
    }
    if (is_silent()) break;
  }
  end_knock();
  if (stored && changes == 2) throw has_other_writer();
  return stored;
}

// The test of the server's conditions writes the object, and so serves as the knock. Returns how
// long to wait for an answer. A bucket that is slow to take the knock also delays the answer.
Duration HeadObject::knock() {
  const Instant begin = environment_.now();
  form_ = bucket::try_conditions(session_, knock_path_);
  return kHeadWatchTime + std::min<Duration>(environment_.now() - begin, kIdleSaveInterval);
}

void HeadObject::end_knock() {
  if (!bucket::remove(session_, knock_path_)) lookout_.knock = read_knock();
}

std::string HeadObject::read_knock() {
  constexpr std::uint64_t kKnockBytesMax = 64;
  return bucket::peek(session_, knock_path_, kKnockBytesMax).value_or(bucket::Piece()).bytes;
}

bool HeadObject::needs_write() {
  const Instant now = environment_.now();
  if (now < lookout_.next_look) return false;
  lookout_.next_look = now + kKnockLookInterval;
  if (const std::string seen = read_knock(); std::exchange(lookout_.knock, seen) != seen)
    lookout_.answers_until = now + (seen.empty() ? 2 * kHeadWatchTime : kKnockAnswerTimeMax);
  return now < lookout_.answers_until;
}

bool HeadObject::is_unchanged() {
  const auto stored = bucket::peek(session_, path_, 1);
  return stored && stored->etag == version_.etag;
}

void HeadObject::write(const std::string& bytes) {
  // An earlier archiver is silent while the bucket is full or the cluster is down. So a first write
  // that had to wait knocks again. In a new archive, the knock only tests the server.
  if (!form_ || (may_have_rival_ && environment_.now() - seen_at_ >= kKnockLookInterval)) {
    const Duration watch_time = knock();
    if (may_have_rival_) environment_.pause(watch_time);
    end_knock();
  }
  const Instant end = environment_.now() + std::min(kFalseConflictTimeMax, session_.patience.limit);
  for (int attempt = 1; !try_write(bytes); ++attempt) {
    if (attempt > 2 && environment_.now() > end) {
      throw bucket::Trouble(
          fmt::format("can't write {}: the server keeps refusing the write's condition, although "
                      "the object is unchanged",
                      path_.url()));
    }
    environment_.sleep(std::chrono::milliseconds(200));
  }
  seen_at_ = environment_.now();
  may_have_rival_ = false;
}

// A failed condition does not show who has changed the head, if anyone, so the head is read again.
bool HeadObject::try_write(const std::string& bytes) {
  const bucket::Headers condition =
      version_.etag.empty() ? bucket::if_absent() : form_.value().if_version(version_.etag);
  const std::string id = writer_ + std::string(is_stopping_ ? kStopMark : "-");
  if (const auto etag = bucket::Write(session_, path_, condition, id).put(bytes)) {
    version_ = {*etag, checksum(bytes)};
    return true;
  }
  const std::optional<bucket::Piece> stored = read();
  if (!stored) {
    if (!version_.etag.empty())
      environment_.notice("warning: " + path_.url() + " was removed; writing it again");
    version_.etag.clear();
    return false;
  }
  decode_archive_head(stored->bytes, path_.url());  // throws if no archiver has written this
  if (!is_own(*stored)) throw has_other_writer();
  const Version known = std::exchange(version_, {stored->etag, checksum(stored->bytes)});
  if (stored->bytes == bytes) return true;
  if (version_.checksum == known.checksum) return false;
  throw HeadOutdated(path_.url() + " has the contents of an earlier write");
}

std::optional<bucket::Piece> HeadObject::read() {
  return bucket::get(session_, path_, 0, kArchiveHeadBytesMax);
}

// A copy in place, as for a new encryption key, may change the ETag and the metadata.
bool HeadObject::is_own(const bucket::Piece& stored) const {
  return stored.writer.starts_with(writer_) || checksum(stored.bytes) == version_.checksum;
}

Failure HeadObject::has_other_writer() const {
  return Failure("another `holdfast backup --follow` writes to " + dir_);
}

}  // namespace holdfast::tools
