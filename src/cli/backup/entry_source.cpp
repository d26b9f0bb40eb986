#include "cli/backup/entry_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <utility>

#include "base/integer.hpp"
#include "cli/backup/backup_file.hpp"
#include "client/node_status.hpp"

namespace holdfast::cli {

namespace {

using namespace std::chrono_literals;

// A node that hangs is left soon, before the others drop entries. The time doubles while no node
// answers, because an entry may be large and the network slow.
constexpr Duration kEntriesTimeMin = 3s;
constexpr Duration kEntriesTimeMax = 2min;
constexpr auto kSourceConnectTime = 3s;
// A node that is restarting may have entries that the others have dropped.
constexpr auto kWaitBeforeGap = 5s;
constexpr auto kMembersInterval = 1min;

}  // namespace

EntrySource::Failure EntrySource::Failure::of_error(const std::string& text) {
  if (text.starts_with("ERR unknown ")) {
    return {Kind::kLasting,
            "this server has no command RAFT ENTRIES; --follow needs Holdfast 0.3.0 or later"};
  }
  const bool is_refusal = text.starts_with("NOAUTH") || text.starts_with("WRONGPASS") ||
                          text.starts_with("NOPERM") || text.starts_with("ERR AUTH");
  return {is_refusal ? Kind::kLasting : Kind::kPassing, text};
}

EntrySource::EntrySource(const Endpoints& endpoints)
    : given_(endpoints),
      addresses_(endpoints.addresses.begin(), endpoints.addresses.end()),
      answer_time_(kEntriesTimeMin) {}

Endpoints EntrySource::known_endpoints() const {
  return {{addresses_.begin(), addresses_.end()}, given_.access};
}

EntrySource::Delivery EntrySource::poll(const ArchiveHead& head, bool confirms) {
  try {
    if (!connection_) connect(head);
    Delivery delivery = read(head, confirms);
    // A node that is cut off from the others answers, too, but has nothing new.
    if (delivery.entries.empty() && delivery.complete_ms == 0) return delivery;
    if (!std::exchange(is_announced_, true)) {
      std::cerr << fmt::format("holdfast: following the node at {} from entry {} on\n",
                               addresses_.front().to_string(), head.last.next().value());
    }
    has_worked_ = true;
    answer_time_ = kEntriesTimeMin;
    failures_.clear();
    reported_.clear();
    gone_since_.reset();
    if (client::Clock::now() >= members_due_) learn_members();
    return delivery;
  } catch (const Failure& failure) {
    return give_up_node(failure);
  }
}

// Copies of a cluster's folders have its id, but may have gone another way since.
void EntrySource::connect(const ArchiveHead& head) {
  auto connection = client::connect(addresses_.front(), given_.access, kSourceConnectTime);
  if (!connection) throw Failure::of_error(connection.error());
  connection_.emplace(std::move(*connection));
  is_caught_up_ = is_announced_ = false;
  const Answer answer = ask(head.last_checksum == 0 ? Index() : head.last, head);
  Reader in(answer.entries);
  const auto last = replica::get_entry_view(in);
  if (last && entry_checksum(*last) != head.last_checksum) {
    throw Failure(Failure::Kind::kLasting,
                  fmt::format("its entry {} differs from that in the archive, so the cluster was "
                              "set back to old folders; begin a new archive",
                              head.last.value()));
  }
  learn_members();
}

EntrySource::Delivery EntrySource::read(const ArchiveHead& head, bool confirms) {
  const Index next = head.log ? head.last.next() : Index();
  std::uint64_t confirmed_ms = 0;
  if (confirms && is_caught_up_) {
    // DBSIZE is a linearizable read. Afterwards the node knows all entries that were committed
    // before this time.
    confirmed_ms = ask(Index(), head).unix_ms;
    call({"DBSIZE"}, kEntriesTimeMin);
  }
  Answer answer = ask(next, head);
  if (next < answer.first_in_log) {
    call({"DBSIZE"}, kEntriesTimeMin);  // only a working cluster may start the archive anew
    answer = ask(next, head);
    after_gap_ = {.entries = {}, .skip_to = answer.commit.next(), .cluster = answer.cluster};
    if (!head.log) return after_gap_;
    throw Failure(Failure::Kind::kGone, fmt::format("it has dropped entry {}", next.value()));
  }
  if (confirmed_ms != 0 && answer.commit < head.last) {
    throw Failure(Failure::Kind::kLasting,
                  fmt::format("it lacks entry {} of the archive, so the cluster was set back to "
                              "old folders; begin a new archive",
                              head.last.value()));
  }
  is_caught_up_ = answer.last >= answer.commit;
  return {.entries = std::move(answer.entries),
          .complete_ms = is_caught_up_ ? confirmed_ms : 0,
          .skip_to = {}};
}

EntrySource::Answer EntrySource::ask(Index first, const ArchiveHead& head) {
  using resp::Value;
  constexpr std::size_t kEntriesAt = 4;
  const auto malformed = [] {
    return Failure(Failure::Kind::kPassing, "unexpected reply to RAFT ENTRIES");
  };
  const Value reply = call({"RAFT", "ENTRIES", std::to_string(first.value())}, answer_time_);
  const auto* array = std::get_if<Value::Array>(&reply.value);
  if (array == nullptr || array->items.size() <= kEntriesAt) throw malformed();
  const auto number = [&](std::size_t at) {
    const auto* found = std::get_if<std::int64_t>(&array->items[at].value);
    if (found == nullptr) throw malformed();
    return static_cast<std::uint64_t>(*found);
  };
  const auto text = [&](std::size_t at) -> const std::string& {
    const auto* found = std::get_if<Value::Bulk>(&array->items[at].value);
    if (found == nullptr) throw malformed();
    return found->bytes;
  };
  Answer answer{.cluster = parse_unsigned<std::uint64_t>(text(0), 16).value_or(0),
                .first_in_log = Index(number(1)),
                .commit = Index(number(2)),
                .unix_ms = number(3),
                .entries = {},
                .last = first.prev()};
  if (answer.cluster == 0) throw Failure(Failure::Kind::kPassing, "it belongs to no cluster yet");
  if (head.cluster != 0 && answer.cluster != head.cluster) {
    throw Failure(Failure::Kind::kLasting,
                  fmt::format("it belongs to cluster {:016x}, but the archive to {:016x}; a "
                              "restored cluster needs a new archive, too",
                              answer.cluster, head.cluster));
  }
  for (std::size_t at = kEntriesAt; at < array->items.size(); ++at) answer.entries += text(at);
  for (Reader in(answer.entries); !in.at_end(); ++answer.last) {
    if (!replica::get_entry_view(in)) throw malformed();
  }
  return answer;
}

resp::Value EntrySource::call(const std::vector<std::string>& args, Duration time) {
  const auto deadline = client::Clock::now() + time;
  auto reply = connection_->call(args, time);
  if (!reply) {
    if (client::Clock::now() >= deadline) answer_time_ = std::min(2 * time, kEntriesTimeMax);
    throw Failure(Failure::Kind::kPassing, reply.error());
  }
  const auto* error = std::get_if<resp::Value::Error>(&reply->value);
  if (error != nullptr) throw Failure::of_error(error->text);
  return std::move(*reply);
}

void EntrySource::learn_members() {
  members_due_ = client::Clock::now() + kMembersInterval;
  const auto members = client::ask_members(addresses_.front(), given_.access);
  if (!members) return;
  std::vector<Address> wanted = given_.addresses;
  for (const client::NodeStatus& member : *members) {
    if (auto address = Address::parse(member.text("client_address"))) wanted.push_back(*address);
  }
  wanted.push_back(addresses_.front());
  // The order stays, so that each node has its turn.
  std::erase_if(addresses_,
                [&](const Address& old) { return std::ranges::count(wanted, old) == 0; });
  for (const Address& address : wanted) {
    if (std::ranges::count(addresses_, address) == 0) addresses_.push_back(address);
  }
}

EntrySource::Delivery EntrySource::give_up_node(const Failure& failure) {
  const std::string name = addresses_.front().to_string();
  if (std::exchange(reported_[name], failure.what()) != failure.what()) {
    std::cerr << fmt::format("holdfast: {}: {}\n", name, failure.what());
  }
  connection_.reset();
  std::ranges::rotate(addresses_, addresses_.begin() + 1);
  failures_[name] = failure.kind;
  const auto has_failed = [this](const Address& at) { return failures_.contains(at.to_string()); };
  if (!std::ranges::all_of(addresses_, has_failed)) return {};

  const auto round = std::exchange(failures_, {});
  const auto any = [&](Failure::Kind kind) {
    return std::ranges::any_of(round, [&](const auto& node) { return node.second == kind; });
  };
  const bool may_pass = any(Failure::Kind::kPassing);
  if (any(Failure::Kind::kGone)) {
    if (!gone_since_) gone_since_ = client::Clock::now();
    if (may_pass && client::Clock::now() < *gone_since_ + kWaitBeforeGap) return {};
    gone_since_.reset();
    return after_gap_;
  }
  if (any(Failure::Kind::kLasting) && !(may_pass && has_worked_)) {
    throw BackupError("no node can continue the archive");
  }
  return {};
}

}  // namespace holdfast::cli
