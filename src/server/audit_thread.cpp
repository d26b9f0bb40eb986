#include "server/audit_thread.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <span>
#include <utility>

#include "base/patience.hpp"
#include "server/monitoring/log_format.hpp"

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

  void push(const frontend::AuditEntry& entry, const node::AuditStamp& stamp) {
    const std::vector<std::string> lines = node::audit_lines(entry, stamp);
    std::unique_lock lock(mutex_);
    stamp_ = stamp;
    const std::size_t lost = queue_.push(entry, lines);
    facts_.lost_lines += lost;
    lock.unlock();
    wake_.notify_one();
    if (entry.is_routine()) return;
    for (const std::string& line : std::span(lines).last(lost)) log_lost_audit_line(line);
  }

  void stop() {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
    wake_.notify_one();
  }

  health::AuditFacts facts() {
    constexpr auto kHangTime = std::chrono::seconds(3);
    const std::lock_guard lock(mutex_);
    if (!writing_since_ || Clock::now() - *writing_since_ < stretched(kHangTime)) return facts_;
    return {facts_.lost_lines, "a write to the file (--audit-log) hangs"};
  }

  // The thread also wakes without lines, to let go of a rotated file and to retry after a failure.
  void run() {
    std::unique_lock lock(mutex_);
    for (bool is_last = false; !is_last;) {
      wake_.wait_for(lock, std::chrono::seconds(1),
                     [&] { return is_stopping_ || !queue_.empty(); });
      is_last = is_stopping_;
      const Batch batch{queue_.take(), facts_, stamp_};
      writing_since_ = Clock::now();
      lock.unlock();
      const health::AuditFacts result = write(batch);
      lock.lock();
      writing_since_.reset();
      facts_ = {facts_.lost_lines + result.lost_lines, result.trouble};
    }
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Batch {
    std::vector<node::AuditQueue::Line> lines;
    health::AuditFacts before;
    node::AuditStamp stamp;
  };

  // Returns the losses of this batch.
  health::AuditFacts write(const Batch& batch) {
    AuditFile::Result result = file_.follow_path();
    if (result && batch.before.lost_lines > announced_losses_) result = announce_losses(batch);
    std::size_t written = 0;
    while (result && written < batch.lines.size()) {
      result = file_.append(batch.lines[written].text);
      if (result) ++written;
    }
    if (auto synced = written > 0 ? file_.sync() : AuditFile::Result(); !synced) {
      result = std::move(synced);
      written = 0;
    }
    if (result) return {};
    if (batch.before.trouble.empty())
      spdlog::error("{}. The node goes on, and counts the lost lines", result.error());
    for (const auto& [text, is_routine] : std::span(batch.lines).subspan(written)) {
      if (!is_routine) log_lost_audit_line(text);
    }
    return {batch.lines.size() - written, result.error()};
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

  std::mutex mutex_;  // guards the members below
  std::condition_variable wake_;
  node::AuditQueue queue_;
  node::AuditStamp stamp_;  // of the newest entry
  health::AuditFacts facts_;
  std::optional<Clock::time_point> writing_since_;
  bool is_stopping_ = false;
};

AuditThread::AuditThread(AuditFile file) : writer_(std::make_shared<Writer>(std::move(file))) {
  std::promise<void> end;
  ended_ = end.get_future();
  thread_ = std::thread([writer = writer_, end = std::move(end)]() mutable {
    writer->run();
    end.set_value();
  });
}

AuditThread::~AuditThread() {
  constexpr auto kPatience = std::chrono::seconds(3);
  writer_->stop();
  if (ended_.wait_for(stretched(kPatience)) == std::future_status::ready) {
    thread_.join();
  } else {
    spdlog::error("a write to the audit log hangs, so its last lines are lost");
    thread_.detach();
  }
}

void AuditThread::write(const frontend::AuditEntry& entry, const node::AuditStamp& stamp) {
  writer_->push(entry, stamp);
}

health::AuditFacts AuditThread::facts() const {
  return writer_->facts();
}

}  // namespace holdfast::server
