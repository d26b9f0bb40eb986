#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "kv/store/apply_events.hpp"
#include "replica/cold/cooling_planner.hpp"
#include "replica/cold/log_prefetcher.hpp"
#include "replica/core/output.hpp"
#include "replica/writes/write_queue.hpp"

namespace holdfast::replica {

// Passes the results of one applied entry to the write queue, as far as they are about the commands
// of this node's own clients, and makes the notices.
class OwnResults final : public kv::ApplyEvents {
 public:
  // `fetcher` is null if requests must not wait for their cold values.
  OwnResults(NodeId self, Index index, WriteQueue& writes, Interest wanted, Instant now,
             Instant durable_at, const CoolingPlanner& cooling, LogPrefetcher* fetcher,
             Output& output)
      : self_(self),
        index_(index),
        writes_(writes),
        now_(now),
        durable_at_(durable_at),
        cooling_(cooling),
        fetcher_(fetcher),
        output_(output) {
    interest = wanted;
    if (wanted.changes) keys_read = &keys_read_;
  }

  void batch_begins(NodeId source) override {
    if (source == self_) writes_.batch_begins();
  }
  bool wants_pause_before(const kv::Call& request) override {
    return wants_pause() || (fetcher_ != nullptr && fetcher_->must_wait(now_, request));
  }
  bool postpones_for(std::span<const kv::ColdValue> records) override {
    return fetcher_ != nullptr && fetcher_->postpone(now_, records, events_);
  }
  // Whether no further request may be executed in this turn.
  bool wants_pause() {
    if (cooling_.has_grown_enough()) return true;
    if (interest.wakes_reader == nullptr) return false;
    for (; examined_ < output_.notices.size(); ++examined_) {
      const auto* change = std::get_if<Notice::Changed>(&output_.notices[examined_].what);
      if (change != nullptr && (*interest.wakes_reader)(change->key)) return true;
    }
    return false;
  }
  void applied(NodeId source, Index epoch, std::uint64_t seq, kv::Reply reply) override {
    events_ = 0;
    if (fetcher_ != nullptr) fetcher_->request_done();
    if (source != self_) return keys_read_.clear();
    has_applied_own_ = true;
    if (std::exchange(has_failed_call_, false) && reply.is_error()) {
      output_.failed_script_calls.back().error = kv::Reply::null();
    }
    writes_.applied(now_, epoch, seq, std::move(reply), durable_at_, std::move(keys_read_));
    keys_read_.clear();
  }
  void gap(NodeId source, Index epoch, std::uint64_t expected) override {
    if (source == self_) writes_.gap(epoch, expected);
  }
  void cut_short(NodeId source, Index epoch, std::uint64_t next_seq) override {
    if (source != self_) return;
    writes_.cut_short(epoch, next_seq);
    was_cut_short_ = true;
  }
  bool has_applied_own() const { return has_applied_own_; }
  bool was_cut_short() const { return was_cut_short_; }
  void opened(NodeId source, std::uint64_t nonce, Index epoch) override {
    if (source == self_) writes_.opened(nonce, epoch);
  }
  // Only the node whose client has started the script logs its messages.
  void logged(const kv::Origin& origin, script::LogLevel level, std::string_view text) override {
    if (origin.source != self_ || is_repeated()) return;
    const bool is_warning = level == script::LogLevel::kWarning;
    (is_warning ? output_.warnings : output_.trace).push_back("script: " + std::string(text));
  }
  void called(const kv::Origin& origin, std::uint32_t database, std::string_view name,
              kv::Args args) override {
    if (is_repeated() || client_of(origin) == 0) return;
    ++output_.script_call_counts[name];
    if (!interest.calls) return;
    constexpr std::size_t kBytesMax = 8 << 20;
    for (const std::string_view arg : args)
      output_.script_call_bytes += sizeof(std::string) + arg.size();
    if (output_.script_call_bytes > kBytesMax) return;
    output_.script_calls.push_back({database, {args.begin(), args.end()}});
  }
  void call_failed(const kv::Origin& origin, std::string_view name, const kv::Reply& error,
                   bool was_executed) override {
    constexpr std::size_t kCallsMax = 1000;
    if (is_repeated() || client_of(origin) == 0 || output_.failed_script_calls.size() == kCallsMax)
      return;
    output_.failed_script_calls.push_back({name, error, was_executed});
    has_failed_call_ = true;
  }
  // Each process has its own epochs, so the replay after a restart reports nothing again.
  void audited(const kv::Origin& origin, std::string_view user, std::string_view address,
               const kv::AuditedCalls& calls) override {
    if (origin.source != self_ || origin.epoch != writes_.epoch()) return;
    output_.audited_scripts.push_back({std::string(user), std::string(address), calls});
  }
  void published(const kv::Origin& origin, const kv::Message& message) override {
    add(client_of(origin),
        Notice::Published{std::string(message.channel), std::string(message.text),
                          message.is_sharded, client_of(origin), message.position, message.number,
                          index_});
  }
  void changed(const kv::Origin& origin, std::optional<std::string_view> key) override {
    add(client_of(origin), Notice::Changed{std::optional<std::string>(key), client_of(origin)});
  }

 private:
  // Counts an event of a script, and returns whether it was reported before a postponement.
  bool is_repeated() { return fetcher_ != nullptr && ++events_ <= fetcher_->reported_events(); }
  // Returns the client of this node that waits for the command's reply, or zero.
  std::uint64_t client_of(const kv::Origin& origin) const {
    return origin.source == self_ ? writes_.next_client(origin.epoch) : 0;
  }
  // A client gets the reply to its command first, and then the notices that it has caused.
  void add(std::uint64_t client, decltype(Notice::what) what) {
    output_.notices.push_back({writes_.completed() + (client == 0 ? 0 : 1), std::move(what)});
  }

  NodeId self_;
  Index index_;
  WriteQueue& writes_;
  Instant now_;
  Instant durable_at_;  // when the entry was durable here; zero if unknown
  const CoolingPlanner& cooling_;
  LogPrefetcher* fetcher_;
  Output& output_;
  std::size_t examined_ = output_.notices.size();  // so many notices wake no reader
  bool has_failed_call_ = false;                   // in the current request
  std::size_t events_ = 0;                         // of the current request
  bool has_applied_own_ = false;
  bool was_cut_short_ = false;  // a batch of this node
  kv::KeyNames keys_read_;      // see kv::ApplyEvents::keys_read
};

}  // namespace holdfast::replica
