// A TCP proxy that adds a fixed delay in both directions. Linux's netem could add the delay too,
// but it needs privileges, and some kernels lack it.
//
// usage: bench_relay MICROSECONDS PORT TARGET_PORT
#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <thread>
#include <vector>

#include "floor/sockets.hpp"

namespace {

using namespace holdfast::bench;
using Clock = std::chrono::steady_clock;

struct Chunk {
  Clock::time_point due;
  std::string bytes;
};

// Waits until `fd` is readable. Returns false if `next` becomes due for sending first.
bool wait_to_read(int fd, const Chunk& next) {
  const auto left = std::max(std::chrono::nanoseconds(next.due - Clock::now()), {}).count();
  const timespec timeout{left / 1'000'000'000, left % 1'000'000'000};
  pollfd wanted{fd, POLLIN, 0};
  return ::ppoll(&wanted, 1, &timeout, nullptr) > 0;
}

// Relays one direction of a connection until it ends.
void relay(int from, int to, Clock::duration delay) {
  std::vector<char> buffer(256 << 10);
  std::deque<Chunk> chunks;
  for (bool is_open = true; is_open || !chunks.empty();) {
    if (!is_open) {
      std::this_thread::sleep_until(chunks.front().due);
    } else if (chunks.empty() || wait_to_read(from, chunks.front())) {
      const ssize_t size = ::recv(from, buffer.data(), buffer.size(), 0);
      is_open = size > 0;
      if (is_open) chunks.push_back({Clock::now() + delay, {buffer.data(), buffer.data() + size}});
    }
    for (; !chunks.empty() && chunks.front().due <= Clock::now(); chunks.pop_front()) {
      if (!send_all(to, chunks.front().bytes)) is_open = false;
    }
  }
  ::shutdown(to, SHUT_WR);
}

void serve(int caller, int target, Clock::duration delay) {
  if (target >= 0) {
    std::thread back(relay, target, caller, delay);
    relay(caller, target, delay);
    back.join();
    ::close(target);
  }
  ::close(caller);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: bench_relay MICROSECONDS PORT TARGET_PORT\n", stderr);
    return 2;
  }
  // Ask for precise timers. By default, the kernel may fire one 50 microseconds late.
  ::prctl(PR_SET_TIMERSLACK, 1);
  const std::chrono::microseconds delay(std::stol(argv[1]));
  const int listener = listen_at(argv[2]);
  while (true) {
    const int caller = accept_from(listener);
    std::thread(serve, caller, connect_to(argv[3]), delay).detach();
  }
}
