#include "cli/backup/backup_fetch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <map>
#include <optional>
#include <stdexcept>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/connection.hpp"
#include "client/node_status.hpp"

namespace holdfast::cli {

namespace {

using client::Connection;
using client::NodeStatus;
using resp::Value;

constexpr std::uint64_t kChunkBytes = 1 << 20;
constexpr std::uint64_t kChunksAhead = 4;  // requested before earlier ones have arrived
constexpr int kAttempts = 5;
constexpr auto kAnswerTime = std::chrono::seconds(30);
// Enough for a node that writes many gigabytes to a slow disk.
constexpr auto kSnapshotTime = std::chrono::hours(1);

// Thrown if a node can't provide a backup; the text says why.
struct FetchError : std::runtime_error {
  using std::runtime_error::runtime_error;
};
// Thrown if the node has replaced the snapshot that was being fetched with a newer one.
struct SnapshotReplaced {};

struct Source {
  Address address;
  NodeStatus status;
};

// A chunk of a snapshot's file: the reply to RAFT FETCH.
struct Chunk {
  std::uint64_t index = 0;  // of the snapshot's last log entry
  std::string number;       // identifies the snapshot
  std::uint64_t total = 0;  // bytes of the whole file
  std::string bytes;
};

// Returns the value. Throws FetchError if the node failed, so that the next node is tried.
template <class T>
T need(std::expected<T, std::string> result) {
  if (!result) throw FetchError(result.error());
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

std::uint64_t number_at(const Value::Array& array, std::size_t at) {
  const auto* number = std::get_if<std::int64_t>(&array.items.at(at).value);
  if (number == nullptr || *number < 0) throw FetchError("unexpected reply to RAFT FETCH");
  return static_cast<std::uint64_t>(*number);
}

std::string bulk_at(Value::Array& array, std::size_t at) {
  auto* bulk = std::get_if<Value::Bulk>(&array.items.at(at).value);
  if (bulk == nullptr) throw FetchError("unexpected reply to RAFT FETCH");
  return std::move(bulk->bytes);
}

// Fetches the newest snapshot of one node.
class Fetcher {
 public:
  Fetcher(const Source& source, const client::Access& access, const DraftMaker& make_draft)
      : source_(source), access_(access), make_draft_(make_draft) {}

  FetchedBackup run() {
    connect();
    // DBSIZE is a linearizable read: once the node answers, it has applied every write that was
    // acknowledged before. The snapshot must reach at least as far.
    call({"DBSIZE"}, kAnswerTime);
    const auto status = client::ask_status(source_.address, access_);
    const std::uint64_t floor = need(status).number("applied_index");
    for (int attempt = 1; attempt <= kAttempts; ++attempt) {
      call({"RAFT", "SNAPSHOT"}, kSnapshotTime);
      try {
        return fetch(floor);
      } catch (const SnapshotReplaced&) {
        std::cerr
            << "holdfast: the node has replaced its snapshot with a newer one; fetching that\n";
        connect();  // the old connection may still deliver chunks of the old snapshot
      }
    }
    throw FetchError("it replaced each snapshot with a newer one before it could be fetched");
  }

 private:
  void connect() {
    connection_.emplace(need(client::connect(source_.address, access_, kAnswerTime)));
  }

  Value call(const std::vector<std::string>& args, client::Clock::duration time) {
    need(connection_->send(args, client::Clock::now() + kAnswerTime));
    return receive(time);
  }

  Value receive(client::Clock::duration time) {
    Value reply = need(connection_->receive(client::Clock::now() + time));
    const auto* error = std::get_if<Value::Error>(&reply.value);
    if (error == nullptr) return reply;
    if (error->text.starts_with("SNAPSHOTGONE ")) throw SnapshotReplaced();
    throw FetchError(error->text);
  }

  FetchedBackup fetch(std::uint64_t floor) {
    storage::SnapshotDraft draft = make_draft_();
    request_chunk(0, {});
    const Chunk first = receive_chunk();
    if (first.index < floor) throw SnapshotReplaced();
    fetch_into(draft, first);
    auto summary = read_backup(draft.file(), draft.path());
    if (!summary)
      throw FetchError("the snapshot arrived damaged or incomplete: " + summary.error().message);
    return {source_.address, source_.status.number("id"), source_.status.leads(),
            std::move(*summary), std::move(draft)};
  }

  void fetch_into(storage::SnapshotDraft& draft, const Chunk& first) {
    BackupProgress progress("fetching");
    or_throw(draft.append(first.bytes));
    std::uint64_t requested = draft.size();
    while (draft.size() < first.total) {
      while (requested < first.total && requested < draft.size() + kChunksAhead * kChunkBytes) {
        request_chunk(requested, first.number);
        requested += std::min(kChunkBytes, first.total - requested);
      }
      const Chunk chunk = receive_chunk();
      const bool is_next = chunk.number == first.number && chunk.total == first.total &&
                           chunk.bytes.size() == std::min(kChunkBytes, first.total - draft.size());
      if (!is_next) throw FetchError("it sent another chunk than the requested one");
      or_throw(draft.append(chunk.bytes));
      progress.show_bytes(draft.size(), first.total);
    }
  }

  void request_chunk(std::uint64_t offset, const std::string& number) {
    std::vector<std::string> args{"RAFT", "FETCH", std::to_string(offset),
                                  std::to_string(kChunkBytes)};
    if (!number.empty()) args.push_back(number);
    need(connection_->send(args, client::Clock::now() + kAnswerTime));
  }

  Chunk receive_chunk() {
    Value reply = receive(kAnswerTime);
    auto* array = std::get_if<Value::Array>(&reply.value);
    if (array == nullptr || array->items.size() < 5) {
      throw FetchError("unexpected reply to RAFT FETCH");
    }
    return {number_at(*array, 0), bulk_at(*array, 2), number_at(*array, 3), bulk_at(*array, 4)};
  }

  const Source& source_;
  const client::Access& access_;
  const DraftMaker& make_draft_;
  std::optional<Connection> connection_;
};

// Returns each node that answers once. Asks the given addresses, and those of the other members
// that the first node names.
std::vector<Source> find_sources(const Endpoints& endpoints) {
  std::map<std::uint64_t, Source> by_id;
  std::vector<Address> addresses = endpoints.addresses;
  bool has_members = false;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const Address address = addresses[i];
    auto status = client::ask_status(address, endpoints.access);
    if (!status) {
      std::cerr << "holdfast: " << address.to_string() << ": " << status.error() << "\n";
      continue;
    }
    if (!by_id.empty() && status->text("cluster") != by_id.begin()->second.status.text("cluster")) {
      std::cerr << "holdfast: " << address.to_string() << ": it belongs to another cluster\n";
      continue;
    }
    const std::uint64_t id = status->number("id");
    by_id.try_emplace(id, Source{address, std::move(*status)});
    if (std::exchange(has_members, true)) continue;
    const auto members = client::ask_members(address, endpoints.access);
    for (const NodeStatus& member : members.value_or(std::vector<NodeStatus>())) {
      const auto other = Address::parse(member.text("client_address"));
      const bool is_new = other && std::ranges::find(addresses, *other) == addresses.end();
      if (is_new) addresses.push_back(*other);
    }
  }
  std::vector<Source> sources;
  for (auto& [id, source] : by_id) sources.push_back(std::move(source));
  return sources;
}

}  // namespace

FetchedBackup fetch_backup(const Endpoints& endpoints, const DraftMaker& make_draft) {
  std::vector<Source> sources = find_sources(endpoints);
  const auto preference = [](const Source& source) {
    const auto applied = source.status.number("applied_index");
    return std::pair(source.status.leads(), UINT64_MAX - applied);
  };
  std::ranges::stable_sort(sources, {}, preference);
  for (const Source& source : sources) {
    const std::string name = fmt::format("node {} at {} ({})", source.status.number("id"),
                                         source.address.to_string(), source.status.text("role"));
    std::cerr << "holdfast: fetching a snapshot from " << name << "\n";
    try {
      return Fetcher(source, endpoints.access, make_draft).run();
    } catch (const FetchError& error) {
      std::cerr << "holdfast: " << name << ": " << error.what() << "\n";
    } catch (const SnapshotReplaced&) {
      std::cerr << "holdfast: " << name << ": it has no snapshot\n";
    }
  }
  throw BackupError(fmt::format("{}; nothing was written", sources.empty()
                                                               ? "no node answered"
                                                               : "no node could send a snapshot"));
}

}  // namespace holdfast::cli
