#include "server/monitoring/hangup_thread.hpp"

#include <pthread.h>

#include <csignal>
#include <utility>

namespace holdfast::server {

namespace {

sigset_t only_hangup() {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGHUP);
  return signals;
}

}  // namespace

void HangupThread::block_signal() {
  const sigset_t signals = only_hangup();
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

HangupThread::HangupThread(std::function<void()> hung_up) {
  block_signal();  // the new thread inherits the signal mask
  thread_ = std::jthread([hung_up = std::move(hung_up)](const std::stop_token& stop) {
    const sigset_t signals = only_hangup();
    for (int number = 0; ::sigwait(&signals, &number) == 0 && !stop.stop_requested();) hung_up();
  });
}

HangupThread::~HangupThread() {
  thread_.request_stop();
  ::pthread_kill(thread_.native_handle(), SIGHUP);
}

}  // namespace holdfast::server
