// The floor of scripts/bench: three processes that make only the system calls which a durable
// cluster of three can't avoid. They store nothing that can be read, and answer with fixed replies.
//
// usage: bench_floor follower FILE PORT
//        bench_floor leader FILE PORT FOLLOWER_PORT FOLLOWER_PORT [--lease] [--log-thread]
//
// SETs are sent to both followers, written and synced by all three, and answered when two have
// synced. GETs wait for a message to one follower and its answer, except with --lease. One round of
// each kind is under way at a time, and the requests that arrive meanwhile share the next one.
// With --log-thread, the leader goes on while it syncs, which costs two wake-ups for each round.
#include <fcntl.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <condition_variable>
#include <cstring>
#include <memory>
#include <mutex>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "floor/sockets.hpp"

namespace {

using namespace holdfast::bench;
using Count =
    std::uint64_t;  // a batch begins with its size, and a node reports all bytes it synced

// A file whose blocks are all written in advance, so that a sync has no metadata to write. It is
// overwritten in a circle. Where the file system can, it bypasses the page cache, which is faster.
class Log {
 public:
  explicit Log(const std::string& path)
      : fd_(checked(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL, 0600), "open")) {
    ::fcntl(fd_, F_SETFL, O_DIRECT);
    while (offset_ < kFileBytes) write(buffer_->bytes.size());
    checked(::fsync(fd_), "fsync");
  }

  // Returns how many bytes have been synced since the start.
  Count sync(std::string_view bytes) {
    for (std::size_t at = 0; at < bytes.size(); at += buffer_->bytes.size()) {
      const std::size_t size = bytes.copy(buffer_->bytes.data(), buffer_->bytes.size(), at);
      if (offset_ + size > kFileBytes) offset_ = 0;
      write((size + kBlock - 1) / kBlock * kBlock);
    }
    checked(::fdatasync(fd_), "fdatasync");
    return synced_ += bytes.size();
  }

 private:
  static constexpr std::size_t kFileBytes = 64 << 20, kBlock = 4096;
  struct alignas(kBlock) Buffer {
    std::array<char, 1 << 20> bytes;
  };

  void write(std::size_t size) {
    const ssize_t written = ::pwrite(fd_, buffer_.get(), size, static_cast<off_t>(offset_));
    checked(std::cmp_equal(written, size) ? 0 : -1, "write");
    offset_ += size;
  }

  int fd_;
  std::unique_ptr<Buffer> buffer_ = std::make_unique<Buffer>();
  std::size_t offset_ = 0;
  Count synced_ = 0;
};

void report(int fd, Count count) {
  checked(::write(fd, &count, sizeof count), "write");
}

// Ends the program when the other node has ended.
std::size_t receive(int fd, void* buffer, std::size_t size) {
  const ssize_t received = checked(::read(fd, buffer, size), "read");
  if (received == 0) std::_Exit(0);
  return static_cast<std::size_t>(received);
}

// Reads have a connection and a thread of their own, so that they never wait for a sync.
[[noreturn]] void follow(Log& log, int listener) {
  const int leader = accept_from(listener);
  std::thread([listener] {
    const int fd = accept_from(listener);
    for (Count round = 0; receive(fd, &round, sizeof round) > 0;) report(fd, round);
  }).detach();
  std::vector<char> buffer(1 << 20);
  while (true) {
    std::size_t filled = 0, end = 0;
    do {  // receives whole batches
      if (filled == buffer.size()) buffer.resize(2 * filled);
      filled += receive(leader, &buffer[filled], buffer.size() - filled);
      for (Count size = 0; end + sizeof size <= filled; end += size) {
        std::memcpy(&size, &buffer[end], sizeof size);
      }
    } while (end != filled);
    report(leader, log.sync({buffer.data(), filled}));
  }
}

// Syncs batches on a thread, and reports to a pipe as a follower does to its socket.
class LogThread {
 public:
  // Returns the end of the pipe from which the reports are read.
  int start(Log& log) {
    std::array<int, 2> ends{};
    checked(::pipe(ends.data()), "pipe");
    std::thread([this, &log, fd = ends[1]] {
      for (std::string taken;; taken.clear()) {
        std::unique_lock lock(mutex_);
        has_queued_.wait(lock, [this] { return !queued_.empty(); });
        taken.swap(queued_);
        lock.unlock();
        report(fd, log.sync(taken));
      }
    }).detach();
    return ends[0];
  }

  // Leaves `batch` with any content.
  void add(std::string& batch) {
    std::unique_lock lock(mutex_);
    if (queued_.empty()) {
      queued_.swap(batch);
    } else {
      queued_ += batch;
    }
    lock.unlock();
    has_queued_.notify_one();
  }

 private:
  std::mutex mutex_;
  std::condition_variable has_queued_;
  std::string queued_;
};

struct Request {
  std::size_t bytes = 0;  // zero: it is incomplete
  std::size_t words = 0, last_word_bytes = 0;
};

// Finds the end of the first request. Only its number of words tells a GET from a SET.
Request parse(std::string_view input) {
  std::size_t at = 0;
  const auto read_length = [&](std::size_t& length) {
    const std::size_t end = input.find('\n', at);
    if (end == std::string_view::npos) return false;
    std::from_chars(&input[at] + 1, &input[end], length);
    at = end + 1;
    return true;
  };
  Request request;
  if (!read_length(request.words)) return {};
  for (std::size_t i = 0; i < request.words; ++i, at += request.last_word_bytes + 2) {
    if (!read_length(request.last_word_bytes)) return {};
  }
  request.bytes = at <= input.size() ? at : 0;
  return request;
}

// The clients that wait for the round that is under way, and those that wait for the next one.
struct Rounds {
  struct Waiting {
    int fd;
    std::size_t replies;
  };

  // Begins the next round if it can. Then `finished` has the clients that may be answered.
  bool advance(bool is_confirmed) {
    if (is_confirmed) finished.swap(current);
    if (!current.empty() || next.empty()) return false;
    current.swap(next);
    return true;
  }

  void answer() {
    for (const auto [fd, count] : finished) {
      while (replies.size() < count * reply.size()) replies += reply;
      send_all(fd, {replies.data(), count * reply.size()});
    }
    finished.clear();
  }

  std::string reply, replies{};  // `replies` repeats `reply`
  std::vector<Waiting> finished{}, current{}, next{};
};

// REQUIRES: a client reads all of its replies before it closes, and does not rely on their order
// if it mixes GETs and SETs in a pipeline.
class Leader {
 public:
  Leader(Log& log, const std::vector<std::string>& args)
      : log_(log), has_lease_(std::ranges::count(args, "--lease") > 0) {
    for (std::size_t i : {0U, 1U}) nodes_[i] = watch(checked(connect_to(args[3 + i]), "connect"));
    nodes_[kReads] = watch(checked(connect_to(args[3]), "connect"));
    if (std::ranges::count(args, "--log-thread") > 0) nodes_[kSelf] = watch(thread_.start(log));
  }

  [[noreturn]] void run(int listener) {
    watch(listener);
    for (std::array<epoll_event, 1024> events{};; end_turn()) {
      const int count = ::epoll_wait(epoll_, events.data(), events.size(), -1);
      for (int i = 0; i < count; ++i) {
        const int fd = events[static_cast<std::size_t>(i)].data.fd;
        const auto node = static_cast<std::size_t>(std::ranges::find(nodes_, fd) - nodes_.begin());
        if (fd == listener) {
          watch(accept_from(listener));
        } else if (node < nodes_.size()) {
          std::array<Count, 64> counts{};
          reported_[node] = counts.at(receive(fd, &counts, sizeof counts) / sizeof(Count) - 1);
        } else {
          read_requests(fd);
        }
      }
    }
  }

 private:
  static constexpr std::size_t kSelf = 2, kReads = 3;  // in nodes_, after the two followers

  int watch(int fd) const {
    epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
    checked(::epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event), "epoll_ctl");
    return fd;
  }

  void read_requests(int fd) {
    const ssize_t size = ::recv(fd, buffer_.data(), buffer_.size(), 0);
    if (size <= 0) {
      incomplete_.erase(fd);
      ::close(fd);
      return;
    }
    std::string& rest = incomplete_[fd];
    std::string_view input(buffer_.data(), static_cast<std::size_t>(size));
    if (!rest.empty()) input = rest += input;
    std::size_t gets = 0, sets = 0;
    for (Request request; (request = parse(input)).bytes > 0; input.remove_prefix(request.bytes)) {
      ++(request.words == 3 ? sets : gets);
      if (request.words != 3) continue;
      batch_ += input.substr(0, request.bytes);
      value_bytes_ = request.last_word_bytes;
    }
    rest = std::string(input);
    if (gets > 0) (has_lease_ ? reads_.finished : reads_.next).push_back({fd, gets});
    if (sets > 0) writes_.next.push_back({fd, sets});
  }

  // The followers get their messages first, so that they work while the clients are answered.
  void end_turn() {
    const auto has_synced = [this](Count bytes) { return bytes == bytes_sent_; };
    const auto synced = std::count_if(&reported_[0], &reported_[kReads], has_synced);
    if (!has_lease_ && reads_.advance(reported_[kReads] == round_))
      report(nodes_[kReads], ++round_);
    const bool has_batch = writes_.advance(synced >= 2);
    if (has_batch) {
      const Count size = batch_.size();
      std::memcpy(batch_.data(), &size, sizeof size);
      bytes_sent_ += size;
      for (std::size_t i : {0U, 1U}) send_all(nodes_[i], batch_);
      if (nodes_[kSelf] >= 0) thread_.add(batch_);
    }
    // A GET is answered with a value as long as that of the last SET.
    if (const std::string head = "$" + std::to_string(value_bytes_) + "\r\n";
        !reads_.reply.starts_with(head)) {
      reads_.reply = reads_.replies = head + std::string(value_bytes_, 'v') + "\r\n";
    }
    reads_.answer();
    writes_.answer();
    if (has_batch && nodes_[kSelf] < 0) reported_[kSelf] = log_.sync(batch_);
    if (has_batch) batch_.resize(sizeof(Count));
  }

  Log& log_;
  LogThread thread_;
  bool has_lease_;
  int epoll_ = checked(::epoll_create1(0), "epoll_create");
  std::array<int, 4> nodes_{-1, -1, -1, -1};
  std::array<Count, 4> reported_{};
  Count bytes_sent_ = 0, round_ = 0;
  Rounds reads_{.reply = ""}, writes_{.reply = "+OK\r\n"};
  std::string batch_ = std::string(sizeof(Count), '\0');
  std::size_t value_bytes_ = 0;
  std::vector<char> buffer_ = std::vector<char>(256 << 10);
  std::unordered_map<int, std::string> incomplete_;
};

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> args(argv + 1, argv + argc);
  const bool leads = args.size() >= 5 && args[0] == "leader";
  if (!leads && (args.size() != 3 || args[0] != "follower")) {
    std::fputs(
        "usage: bench_floor follower FILE PORT\n"
        "       bench_floor leader FILE PORT FOLLOWER_PORT FOLLOWER_PORT [--lease] "
        "[--log-thread]\n",
        stderr);
    return 2;
  }
  Log log(args[1]);
  if (!leads) follow(log, listen_at(args[2]));
  Leader(log, args).run(listen_at(args[2]));
}
