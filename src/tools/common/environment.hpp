#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/store.hpp"
#include "storage/disk/disk.hpp"

namespace holdfast::tools {

using client::Attempts;
using client::Choice;
using client::Cluster;
using client::Endpoints;
using client::error_in;
using client::Failure;
using client::Fields;
using client::HasShards;
using client::Interrupted;
using client::is_error;
using client::items_in;
using client::Link;
using client::LinkLost;
using client::number_in;
using client::Store;
using client::text_in;
using client::texts_in;
using client::TooOld;
using client::Words;

namespace bucket {
class BucketDisk;
}  // namespace bucket

using Variables = std::map<std::string, std::string>;

// A background task of a tool. The destructor interrupts the task and waits for it to end.
class Task {
 public:
  virtual ~Task() = default;
  virtual bool is_done() const = 0;
  // Waits for the task to end, and rethrows its exception, if any.
  virtual void join() = 0;
};

// Thrown if the reader of the standard output has gone, as with `holdfast watch | head`.
struct OutputClosed : Failure {
  OutputClosed() : Failure("the output was closed") {}
};

// A tool's access to the outside: time, sockets, files, threads and the terminal. The operating
// system and the simulator each have an implementation. Each task has its own instance.
//
// The simulator runs one task at a time, and changes to another one only where a task waits. So a
// task must wait through this class or a Link, and must hold no mutex meanwhile.
class Environment : public client::Environment {
 public:
  virtual std::uint64_t unix_ms() = 0;
  virtual std::uint64_t random() = 0;
  virtual storage::Disk& disk() = 0;
  // The folders for temporary files, the best one first.
  virtual std::vector<std::string> temporary_folders() = 0;

  // Writes to the standard output. Throws OutputClosed if it is closed, even for an empty text.
  virtual void print(std::string_view text) = 0;
  virtual void print_error(std::string_view text) = 0;
  virtual bool has_terminal() = 0;  // whether the standard error is a terminal
  // Prints "holdfast: TEXT" to the standard error. Control characters other than line breaks are
  // shown as escapes.
  void notice(const std::string& text) final;

  // Clears a pending interruption (e.g. Ctrl-C), so that the tool can use the network to clean up.
  virtual void forget_interruption() = 0;
  [[nodiscard]] virtual std::unique_ptr<Task> spawn(std::function<void(Environment&)> work) = 0;
  // Ends the current or the next sleep() of the task that owns this Environment. Any task may call
  // wake(). A task that ends wakes its parent automatically.
  virtual void wake() = 0;

  // The prefix of this task's notices and status lines, which distinguishes parallel tasks.
  std::string label;
  // A transfer of a backup calls this whenever it makes progress. The argument is the time that the
  // next step may take without a further call.
  std::function<void(Duration)> note_progress = [](Duration) {};
  // The S3 settings, keyed by environment variable name. A spawned task gets a copy.
  Variables variables;
  std::shared_ptr<bucket::BucketDisk> buckets;  // made by bucket::disk_for()
};

enum class Signals : std::uint8_t {
  kEndProcess,
  kInterrupt,  // the first SIGINT or SIGTERM only interrupts the tool, so that it can clean up
};

// Runs a tool with the environment of this process, and returns the tool's exit code. If the tool
// throws a Failure, prints the message and returns Failure::kind as the exit code.
int run_in_process(const std::function<int(Environment&)>& tool,
                   Signals signals = Signals::kEndProcess);

}  // namespace holdfast::tools
