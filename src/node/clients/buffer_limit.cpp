#include "node/clients/buffer_limit.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::node {

namespace {

constexpr std::size_t kLargeUploadBytes = 16 << 10;
// The node reads about this much of an upload (a large request) before it can make the client wait.
// So the input may exceed its limit by this much for each uploading client.
constexpr std::size_t kFirstUploadBytes = 128 << 10;
// If an upload takes longer than this, the next waiting client may upload at the same time.
constexpr Duration kUploadPatience = std::chrono::milliseconds(250);
constexpr int kReserveRecoveryFactor = 10;

std::size_t unread_by(const BufferLimit::Account& account) {
  return account.usage.is_kept ? 0 : account.usage.output + account.usage.common;
}

}  // namespace

BufferLimit::Account& BufferLimit::open(std::uint64_t client) {
  return accounts_[client] = {.client = client};
}

void BufferLimit::close(Account& account) {
  update(account, {});
  accounts_.erase(accounts_.find(account.client));
}

void BufferLimit::update(Account& account, const Usage& usage) {
  using enum Account::Turn;
  const Usage before = std::exchange(account.usage, usage);
  input_ += usage.input - before.input;
  subscriptions_ += usage.subscriptions - before.subscriptions;
  (before.is_kept ? kept_output_ : output_) -= before.output;
  (usage.is_kept ? kept_output_ : output_) += usage.output;
  common_unread_ += (usage.is_kept ? 0 : usage.common) - (before.is_kept ? 0 : before.common);
  if (usage.upload < before.upload) {
    if (account.turn == kWaits) std::erase(uploaders_, account.client);
    if (account.turn == kUploads) next_admission_ = {};
    account.turn = kNone;
  }
  if (account.turn == kNone && usage.upload >= kLargeUploadBytes && is_crowded()) {
    account.turn = kWaits;
    uploaders_.push_back(account.client);
  }
}

std::shared_ptr<const std::string> BufferLimit::share(std::string message) {
  *common_ += message.size();
  return {new std::string(std::move(message)), [common = common_](const std::string* freed) {
            *common -= freed->size();
            delete freed;
          }};
}

std::optional<std::uint64_t> BufferLimit::take_victim(Instant now) {
  const std::size_t excused = std::min(limit(), uploaders_.size() * kFirstUploadBytes);
  if (input() > limit() + excused) {
    if (const auto client = largest_sender()) return client;
  }
  note_congestion(now);
  return congested_since_ ? slow_reader(now) : std::nullopt;
}

void BufferLimit::note_congestion(Instant now) {
  if (is_congested() && !congested_since_) {
    congested_since_ = now;
    reserve_ =
        std::min(stretched(kReserve), reserve_ + (now - relieved_at_) / kReserveRecoveryFactor);
  } else if (!is_congested() && congested_since_) {
    reserve_ -=
        std::clamp(now - *congested_since_ - stretched(kLeastPatience), Duration(), reserve_);
    congested_since_.reset();
    relieved_at_ = now;
  }
}

// Returns a slow client to disconnect, once the grace period is over. Among the clients with much
// unread output, it picks the one that has gone longest without reading.
std::optional<std::uint64_t> BufferLimit::slow_reader(Instant now) const {
  const auto accounts = accounts_ | std::views::values;
  std::size_t most = 0;
  for (const Account& account : accounts) most = std::max(most, unread_by(account));
  const Account* slowest = nullptr;
  for (const Account& account : accounts) {
    if (unread_by(account) <= most / 4) continue;
    if (slowest == nullptr || account.usage.sending_since < slowest->usage.sending_since) {
      slowest = &account;
    }
  }
  if (slowest == nullptr) return std::nullopt;
  // Skip the grace period if the output has grown to about twice the limit. That can happen despite
  // the congestion, because other shards still send replies and messages. Two amounts are checked:
  // - The total output minus `most`, which is the largest output of a single client.
  // - `most` itself, but only if shared messages (common_) could account for all of it.
  const bool has_grown_on = (output_ - std::min(output_, most)) / 2 > limit() ||
                            (most / 2 > limit() + options_.value_bytes_max && *common_ >= most);
  const Instant since = std::min(slowest->usage.sending_since, congested_since_.value_or(now));
  if (!has_grown_on && now - since < stretched(kLeastPatience) + reserve_) return std::nullopt;
  return slowest->client;
}

std::optional<std::uint64_t> BufferLimit::largest_sender() const {
  std::optional<std::uint64_t> largest;
  std::size_t most = 1;
  for (const auto& [client, account] : accounts_) {
    const Usage& usage = account.usage;
    const std::size_t bytes = usage.input - (subscriptions_ <= loan_ ? usage.subscriptions : 0);
    if (usage.is_kept || bytes < most) continue;
    most = bytes;
    largest = client;
  }
  return largest;
}

std::vector<std::uint64_t> BufferLimit::take_admitted(Instant now) {
  std::vector<std::uint64_t> admitted;
  while (!uploaders_.empty() && (!is_crowded() || now >= next_admission_)) {
    Account& account = accounts_.at(admitted.emplace_back(uploaders_.front()));
    uploaders_.pop_front();
    account.turn = is_crowded() ? Account::Turn::kUploads : Account::Turn::kNone;
    if (is_crowded()) next_admission_ = now + stretched(kUploadPatience);
  }
  return admitted;
}

Instant BufferLimit::next_deadline() const {
  return std::min(
      congested_since_ ? *congested_since_ + stretched(kLeastPatience) + reserve_ : Instant::max(),
      uploaders_.empty() ? Instant::max() : next_admission_);
}

}  // namespace holdfast::node
