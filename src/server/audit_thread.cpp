#include "server/audit_thread.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <mutex>
#include <span>
#include <thread>
#include <utility>

#include "base/patience.hpp"
#include "server/monitoring/log_format.hpp"
#include "server/net/periodic_thread.hpp"

namespace holdfast::server {
namespace {

// The server's log gets each lost administrative line, so that a client can't hide one by filling
// the disk or the queue.
void log_lost_audit_line(const std::string& line) {
  log_unfiltered(spdlog::level::err, "the audit log lacks " + line.substr(0, line.size() - 1));
}

}  // namespace

class AuditThread::Writer {
 public:
  explicit Writer(AuditFile file) : file_(std::move(file)) {}
  ~Writer() { thread_.wake(); }  // the thread takes one last step before it ends

  void push(const frontend::AuditEntry& entry, const node::AuditStamp& stamp) {
    const std::vector<std::string> lines = node::audit_lines(entry, stamp);
    std::unique_lock lock(mutex_);
    stamp_ = stamp;
    const std::size_t lost = queue_.push(entry, lines);
    facts_.lost_lines += lost;
    lock.unlock();
    thread_.wake();
    if (entry.is_routine()) return;
    for (const std::string& line : std::span(lines).last(lost)) log_lost_audit_line(line);
  }

  health::AuditFacts facts() {
    constexpr auto kHangTime = std::chrono::seconds(3);
    const std::lock_guard lock(mutex_);
    if (!writing_since_ || Clock::now() - *writing_since_ < stretched(kHangTime)) return facts_;
    return {facts_.lost_lines, "a write to the file (--audit-log) hangs"};
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Line = node::AuditQueue::Line;
  struct Batch {
    std::vector<Line> lines;
    health::AuditFacts before;
    node::AuditStamp stamp;
  };

  // The thread also wakes without lines, to let go of a rotated file and to retry after a failure.
  void step() {
    std::unique_lock lock(mutex_);
    Batch batch{queue_.take(), facts_, stamp_};
    writing_since_ = Clock::now();
    lock.unlock();
    const health::AuditFacts result = write(std::move(batch));
    lock.lock();
    writing_since_.reset();
    facts_ = {facts_.lost_lines + result.lost_lines, result.trouble};
  }

  // Returns the losses of this batch.
  health::AuditFacts write(Batch batch) {
    const std::size_t lines = batch.lines.size();
    AuditFile::Result result = file_.follow_path();
    const bool has_room = !result || keep_reserve(batch.lines);
    // A flood must not use up the reserve by the lines that count its losses.
    const bool may_announce = has_room || !std::ranges::all_of(batch.lines, &Line::is_routine);
    if (result && may_announce && batch.before.lost_lines > announced_losses_)
      result = announce_losses(batch);
    std::size_t written = 0;
    while (result && written < batch.lines.size()) {
      result = file_.append(batch.lines[written].text);
      if (result) ++written;
    }
    if (auto synced = written > 0 ? file_.sync() : AuditFile::Result(); !synced) {
      result = std::move(synced);
      written = 0;
    }
    if (result && has_room) return {};
    if (result) {
      result = std::unexpected(
          "the disk of the file (--audit-log) is nearly full, so it gets only the commands of "
          "administrators");
    }
    if (batch.before.trouble.empty())
      spdlog::error("{}. The node goes on, and counts the lost lines", result.error());
    for (const auto& [text, is_routine] : std::span(batch.lines).subspan(written)) {
      if (!is_routine) log_lost_audit_line(text);
    }
    return {lines - written, result.error()};
  }

  // Drops the routine lines that would go into the disk's reserve. Returns whether room is left.
  bool keep_reserve(std::vector<Line>& lines) const {
    std::uint64_t spare = file_.spare_bytes();
    std::erase_if(lines, [&spare](const Line& line) {
      const bool is_dropped = line.is_routine && spare == 0;
      spare -= std::min<std::uint64_t>(spare, line.text.size());
      return is_dropped;
    });
    return spare > 0;
  }

  AuditFile::Result announce_losses(const Batch& batch) {
    const frontend::AuditEntry entry{.event = kv::AuditEvent::kLost,
                                     .outcome = kv::AuditOutcome::kFailed,
                                     .count = batch.before.lost_lines - announced_losses_};
    AuditFile::Result result = file_.append(node::audit_lines(entry, batch.stamp).front());
    if (!result) return result;
    announced_losses_ = batch.before.lost_lines;
    return file_.sync();
  }

  // Only the thread uses these two.
  AuditFile file_;
  std::uint64_t announced_losses_ = 0;

  std::mutex mutex_;  // guards the four members below
  node::AuditQueue queue_;
  node::AuditStamp stamp_;  // of the newest entry
  health::AuditFacts facts_;
  std::optional<Clock::time_point> writing_since_;

  PeriodicThread thread_{std::chrono::seconds(1), [this](auto&) { step(); }};
};

AuditThread::AuditThread(AuditFile file) : writer_(std::make_unique<Writer>(std::move(file))) {}

// The writer's destructor waits for the disk, so it runs on a thread that can be left behind.
AuditThread::~AuditThread() {
  constexpr auto kPatience = std::chrono::seconds(3);
  std::packaged_task<void()> end([writer = std::move(writer_)]() mutable { writer.reset(); });
  const std::future<void> ended = end.get_future();
  std::thread(std::move(end)).detach();
  if (ended.wait_for(stretched(kPatience)) != std::future_status::ready)
    spdlog::error("a write to the audit log hangs, so its last lines are lost");
}

void AuditThread::write(const frontend::AuditEntry& entry, const node::AuditStamp& stamp) {
  writer_->push(entry, stamp);
}

health::AuditFacts AuditThread::facts() const {
  return writer_->facts();
}

}  // namespace holdfast::server
