#include "tools/import/fence.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>
#include <utility>

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

constexpr const char* kLagSetting = "min-replicas-max-lag";  // zero disables min-replicas-to-write
constexpr const char* kSwitcherName = "holdfast-switch-over";
constexpr Duration kSourceSilenceMax = 10s;

}  // namespace

Fence::Fence(Environment& environment, Link link, const SourceInfo& about)
    : environment_(environment),
      link_(std::move(link)),
      has_unchecked_scripts_(about.has_unchecked_scripts()) {
  if (!about.is_fenced.has_value()) {
    throw Failure(
        "the source does not allow CONFIG, so it can't be made to refuse writes. Stop its writers, "
        "wait until `holdfast compare` finds no difference, and run `holdfast import --end`");
  }
}

// Sends a command and returns its reply, skipping earlier replies that an interruption has left
// unread. We must not reconnect to get rid of them: this connection's client name is our lock
// against other switch-overs, and only the lock's holder may make the source writable again.
resp::Value Fence::ask(const Words& words) {
  ++replies_due_;
  link_.send_command(words);
  for (;;) {
    resp::Value reply = link_.receive(kSourceSilenceMax);
    if (--replies_due_ == 0) return reply;
  }
}

resp::Value Fence::demand(const Words& words) {
  resp::Value reply = ask(words);
  link_.throw_if_error(reply, words[0]);
  return reply;
}

std::string Fence::setting(const std::string& name) {
  return Fields::of_pairs(demand({"CONFIG", "GET", name})).text(name);
}

// Looks for other switch-over processes among the source's clients. With `must`, kills their
// connections. Without `must`, returns false if there are any. Each process sets its client name
// before it sends CLIENT LIST, so of two that start together, at least one sees the other.
bool Fence::disconnect_others(bool must) {
  const std::string own = "id=" + text_in(ask({"CLIENT", "ID"}));
  ask({"CLIENT", "SETNAME", kSwitcherName});
  const std::string clients = text_in(ask({"CLIENT", "LIST"}));
  bool is_listed = false;
  bool is_alone = true;
  for (const auto part : std::views::split(clients, '\n')) {
    const std::string_view line(part);
    if (!line.contains(fmt::format(" name={} ", kSwitcherName))) continue;
    const std::string id(line.substr(0, line.find(' ')));
    if (id == own) {
      is_listed = true;
    } else if (!must) {
      ask({"CLIENT", "SETNAME", ""});
      return false;
    } else if (ask({"CLIENT", "KILL", "ID", id.substr(id.find('=') + 1)}).is_error()) {
      is_alone = false;
    }
  }
  is_own_ = is_listed && is_alone;
  return true;
}

void Fence::take_turn() {
  const Instant end = environment_.now() + 15s;
  for (bool is_told = false; !disconnect_others(environment_.now() >= end);) {
    if (!std::exchange(is_told, true)) environment_.notice("waiting for another switch-over");
    environment_.pause(200ms + std::chrono::milliseconds(environment_.random() % 400));
  }
  replicas_before_ = setting(kFenceSetting);
  ignores_lag_ = setting(kLagSetting) == "0";
  if (replicas_before_ != kFenceValue) return;
  is_own_ = false;
  undo_.push_back({"CONFIG", "SET", kFenceSetting, "0"});
}

bool Fence::pause(Duration time) {
  is_paused_ = true;
  return is_paused_ = !ask({"CLIENT", "PAUSE", std::to_string(time / 1ms), "WRITE"}).is_error();
}

void Fence::end_pause() {
  if (std::exchange(is_paused_, false)) ask({"CLIENT", "UNPAUSE"});
}

Position Fence::position() {
  const SourceInfo about{.info = Fields::of_info(demand({"INFO", "replication"}))};
  if (about.is_replica()) throw Failure(link_.name() + " has become a replica");
  return about.position();
}

void Fence::change(const Words& words, Words undo) {
  undo_.push_back(std::move(undo));
  const resp::Value reply = ask(words);
  if (reply.is_error()) undo_.pop_back();
  link_.throw_if_error(reply, words[0]);
}

void Fence::raise() {
  if (replicas_before_ != kFenceValue) {
    change({"CONFIG", "SET", kFenceSetting, kFenceValue},
           {"CONFIG", "SET", kFenceSetting, replicas_before_});
  }
  if (ignores_lag_)
    change({"CONFIG", "SET", kLagSetting, "10"}, {"CONFIG", "SET", kLagSetting, "0"});
}

void Fence::stop_scripts() {
  demand({"CONFIG", "SET", "replica-read-only", "yes"});
  change({"REPLICAOF", "127.0.0.1", "0"}, {"REPLICAOF", "NO", "ONE"});
}

void Fence::save() {
  is_saved_ = true;
  is_saved_ = !ask({"CONFIG", "REWRITE"}).is_error();
}

void Fence::lift() {
  for (const Words& words : undo_) demand(words);
  undo_.clear();
  if (std::exchange(is_saved_, false)) ask({"CONFIG", "REWRITE"});
}

std::string Fence::undo_text() const {
  std::string text;
  for (const Words& words : undo_) text += fmt::format("  {}\n", fmt::join(words, " "));
  return text + (is_saved_ ? "  CONFIG REWRITE\n" : "");
}

}  // namespace holdfast::tools::importing
