#include "server/net/event_loop.hpp"

#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include <deque>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <thread>

#include "server/net/listener.hpp"

namespace holdfast::server {
namespace {

Instant in_half_a_minute() {
  return now() + std::chrono::seconds(30);
}

// An eventfd that stands in for a socket. It is readable either from the start or never.
struct WatchedSource final : Poller::Events {
  WatchedSource(EventLoop& loop, bool has_input, Poller::Urgency urgency = Poller::Urgency::kNormal)
      : event(::eventfd(has_input ? 1 : 0, EFD_CLOEXEC)),
        watch(loop.poller(), event.get(), *this, urgency) {
    EXPECT_TRUE(watch.set(Poller::Interest::kInput));
  }
  void ready(bool /*is_broken*/) override {
    ++reports;
    if (on_ready) on_ready();
  }

  storage::Descriptor event;
  Poller::Registration watch;
  int reports = 0;
  std::function<void()> on_ready;
};

TEST(EventLoop, HandlersOfAsioAndOfOtherThreads_RunOnTheThreadOfTheLoop) {
  EventLoop loop;
  std::vector<std::thread::id> threads;
  const auto note = [&](auto&&...) { threads.push_back(std::this_thread::get_id()); };
  asio::steady_timer timer(loop.executor(), std::chrono::milliseconds(1));
  timer.async_wait(note);
  const std::jthread other([&] { asio::post(loop.executor(), note); });
  while (threads.size() < 2) ASSERT_GT(loop.run_until(in_half_a_minute()), 0U);
  EXPECT_EQ(threads, std::vector(2, std::this_thread::get_id()));
}

TEST(EventLoop, Wake_EndsEachWait) {
  EventLoop loop;
  for (int i = 0; i < 3; ++i) {
    loop.wake();
    loop.wake();
    EXPECT_EQ(loop.run_until(in_half_a_minute()), 1U);
    EXPECT_EQ(loop.run_until(Instant()), 0U);
  }
}

TEST(EventLoop, HandlerWhoseWakeUpWasUsed_StillRuns) {
  EventLoop loop;
  bool has_run = false;
  asio::post(loop.executor(), [&] { has_run = true; });
  loop.poller().report_all(1);
  loop.run_until(Instant::max());
  EXPECT_TRUE(has_run);
}

TEST(EventLoop, HandlerThatNeverRan_MayOwnASocket) {
  auto owned = std::make_shared<int>();
  {
    EventLoop loop;
    asio::post(loop.executor(), [owned, socket = tcp::socket(loop.executor(), tcp::v4())] {});
  }
  EXPECT_EQ(owned.use_count(), 1);
}

// Counts the open files of the kinds epoll, eventfd and timerfd.
int open_event_files() {
  int count = 0;
  for (const auto& file : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code is_closed;
    if (std::filesystem::read_symlink(file, is_closed).string().starts_with("anon_inode:")) ++count;
  }
  return count;
}

// Creating a timer must not open a file descriptor. The test counts the descriptors. It can't
// forbid new ones with RLIMIT_NOFILE, because UBSan may need to open a pipe on the loop's thread.
TEST(EventLoop, Timer_NeedsNoFurtherFiles) {
  EventLoop loop;
  const int before = open_event_files();
  const asio::steady_timer timer(loop.executor(), std::chrono::seconds(1));
  EXPECT_GT(before, 0);
  EXPECT_EQ(open_event_files(), before);
}

TEST(EventLoop, EventOfAClosedSocket_DoesNotReachTheNextOneWithItsNumber) {
  EventLoop loop;
  WatchedSource first(loop, true);
  std::optional<WatchedSource> second(std::in_place, loop, true);
  const int number = second->event.get();
  first.on_ready = [&] { second.emplace(loop, false); };
  loop.poller().report_all(2);
  EXPECT_EQ(second->event.get(), number);
  EXPECT_EQ(second->reports, 0);
}

TEST(EventLoop, UrgentSocketsAndHandlers_DoNotWaitBehindACrowd) {
  EventLoop loop;
  std::deque<WatchedSource> crowd;
  while (crowd.size() < 700) crowd.emplace_back(loop, true);
  const WatchedSource peer(loop, true, Poller::Urgency::kUrgent);
  bool has_run = false;
  asio::post(loop.executor(), [&] { has_run = true; });
  loop.run_until(Instant());
  EXPECT_EQ(crowd.back().reports, 0);
  EXPECT_EQ(peer.reports, 1);
  EXPECT_TRUE(has_run);
  for (int turn = 0; turn < 700; ++turn) loop.run_until(Instant());
  EXPECT_TRUE(std::ranges::all_of(crowd, [](const auto& source) { return source.reports > 0; }));
}

TEST(EventLoop, ConnectionsThatWait_AreAcceptedInOneTurn) {
  EventLoop loop;
  auto acceptor = listen_on(loop.executor(), {"127.0.0.1", 0}, "--listen");
  ASSERT_TRUE(acceptor) << acceptor.error();
  std::deque<tcp::socket> callers;
  while (callers.size() < 50)
    callers.emplace_back(loop.executor()).connect(acceptor->local_endpoint());
  std::size_t accepted = 0;
  Listener listener(
      std::move(*acceptor), "a client", [&](const tcp::socket&) { ++accepted; }, 64);
  listener.start();
  while (accepted == 0) ASSERT_GT(loop.run_until(in_half_a_minute()), 0U);
  EXPECT_GT(accepted, callers.size() / 2);
}

}  // namespace
}  // namespace holdfast::server
