#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "kv/core/command.hpp"

namespace holdfast::frontend {

struct LocalCommand;

// The commands that a client queued after MULTI, and the keys that it watches.
class Transaction {
 public:
  using Words = std::vector<std::string>;
  struct Queued {
    Words words;
    const kv::Command* row = nullptr;  // one of these two is set
    const LocalCommand* local = nullptr;
  };

  bool is_open() const { return is_open_; }
  void open() {
    constexpr std::size_t kUsualCommands = 4;
    commands_.reserve(kUsualCommands);
    is_open_ = true;
  }
  // Called when a command was refused. If a transaction is open, its EXEC must fail.
  void mark_failed() { has_failed_ = is_open_; }
  bool has_failed() const { return has_failed_; }
  // Called when a queued command was answered with OOM. It is kept, because EXEC may be repeated in
  // a session, and then returns the recorded reply.
  void mark_out_of_memory() { was_out_of_memory_ = true; }
  bool was_out_of_memory() const { return was_out_of_memory_; }

  void add(kv::Args args, const kv::Command* row, const LocalCommand* local) {
    commands_.push_back({{args.begin(), args.end()}, row, local});
    bytes_ += bytes_of(args);
  }
  const std::vector<Queued>& commands() const { return commands_; }
  // The memory of the queued commands and watched keys.
  std::size_t bytes() const { return bytes_; }
  static std::size_t bytes_of(kv::Args args) {
    std::size_t bytes = sizeof(Words);
    for (const std::string_view arg : args) bytes += sizeof(std::string) + arg.size();
    return bytes;
  }

  struct WatchedKey {
    std::uint32_t database = 0;
    std::string key;
    auto operator<=>(const WatchedKey&) const = default;
    std::size_t bytes() const { return sizeof(std::string) + key.size(); }
  };
  // If the key is already watched, its earlier version is kept.
  void watch(WatchedKey key, std::uint64_t version) {
    const std::size_t bytes = key.bytes();
    if (watches_.try_emplace(std::move(key), version).second) bytes_ += bytes;
  }
  void unwatch() {
    for (const auto& [key, version] : watches_) bytes_ -= key.bytes();
    watches_.clear();
    has_failed_watch_ = false;
  }
  // Called when a WATCH failed. The client may already have sent EXEC in the same pipeline, and
  // that EXEC must fail.
  void fail_watch() { has_failed_watch_ = true; }
  bool has_failed_watch() const { return has_failed_watch_; }
  const std::map<WatchedKey, std::uint64_t>& watches() const { return watches_; }

 private:
  bool is_open_ = false;
  bool has_failed_ = false;
  bool was_out_of_memory_ = false;
  std::vector<Queued> commands_;
  std::size_t bytes_ = 0;
  std::map<WatchedKey, std::uint64_t> watches_;  // watched keys and their versions
  bool has_failed_watch_ = false;
};

}  // namespace holdfast::frontend
