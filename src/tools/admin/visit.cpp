#include "tools/admin/visit.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>

#include "base/version.hpp"
#include "health/busy.hpp"

namespace holdfast::tools {

namespace {

using health::Member;
using resp::ErrorCode;

// Returns advice for the user on a failure to query a node. Some cases match on the message,
// because errors of the OS and OpenSSL arrive only as text.
std::string advice_for(const Failure& failure) {
  const std::string_view text = failure.what();
  if (failure.error().refuses_login()) return kLoginAdvice;
  if (failure.error().code == ErrorCode::kNoPermission)
    return std::string("Ask as a user who has +raft|health and +dbsize. ") + kLoginAdvice;
  if (failure.error().code == ErrorCode::kTooManyClients)
    return "Ask on the node's own machine, where operators have reserved places.";
  if (failure.reply.starts_with("DENIED"))
    return "Give the node a --password-file, and restart it.";
  if (text.contains("resolve")) return "Correct the name, or its entry in DNS.";
  if (text.contains("certificate")) {
    return "The node's certificate must be valid now, name this host, and come from the authority "
           "in --tls-ca-cert-file. If the node asks for one, give --tls-cert-file.";
  }
  return "Check that the port is open there, and that both sides use TLS or neither does.";
}

Testimony view_at(Link& link) {
  auto view = health::decode_view(text_in(link.demand({"RAFT", "HEALTH", "RAW"}, kDoctorPatience)));
  if (!view)
    return std::unexpected(
        NoView{"its reply to RAFT HEALTH is malformed", "Upgrade this program."});
  client::refuse_old_node(link, view->own().raft.rules_known);
  return std::move(*view);
}

NoView no_view(const Failure& failure, const Address& address) {
  if (dynamic_cast<const TooOld*>(&failure) != nullptr) {
    return {.cause = "it runs a release before 0.7.0",
            .advice = std::string(kHowToUpgrade) + ".",
            .has_replied = true,
            .is_too_old = true};
  }
  if (failure.cause_at(address) == client::Group::describe(client::Group::Verdict::kForeign)) {
    return {.cause = failure.cause_at(address),
            .advice = "Check which node listens there.",
            .is_foreign = true};
  }
  const auto* lost = dynamic_cast<const LinkLost*>(&failure);
  return {.cause = failure.cause_at(address),
          .advice = advice_for(failure),
          .refuses_login = failure.error().refuses_login(),
          .lacks_permission = failure.error().code == ErrorCode::kNoPermission,
          .has_replied = !failure.reply.empty(),
          .is_silent = lost != nullptr && lost->is_silence,
          .is_unreached = lost != nullptr && failure.reply.empty()};
}

// Connects to the ports of one member as a client would, and collects the problems.
class MemberVisit {
 public:
  MemberVisit(Environment& environment, Cluster& cluster, const health::View& view,
              const Member& member)
      : environment_(environment), cluster_(cluster), view_(view), member_(member) {}

  // Checks that `address` leads to this member, and that a read works there. `setting` names the
  // flag that the user should correct if the address is wrong.
  void try_data_port(const Address& address, std::string_view setting) {
    try {
      Link link = cluster_.open(address, false).link;
      const Testimony seen = view_at(link);
      if (!seen) return cannot_ask(address, seen.error(), setting);
      if (seen->observer != member_.id) return leads_elsewhere(address, seen->observer, setting);
      // Skip the read if the node knows that it can't serve. Other checks report the reason.
      if (health::refusal_at(*seen, seen->own()).empty()) try_read(link);
    } catch (const Failure& failure) {
      if (!add_if_busy(failure, address)) cannot_ask(address, no_view(failure, address), setting);
    }
  }

  void try_sentinel(const Address& address, const std::string& password, const Endpoints& given) {
    try {
      Link link(environment_, {address, {.tls = given.access.tls}}, kDoctorPatience);
      if (is_error(link.call({"SENTINEL", "MYID"}, kDoctorPatience), ErrorCode::kNoAuth)) {
        if (password.empty()) {
          return note(
              "The sentinels have a password, and were not asked for the master. Give it "
              "with --sentinel-password-file.");
        }
        link.demand({"AUTH", password}, kDoctorPatience);
      }
      const std::string name = text_in(link.demand({"SENTINEL", "MYID"}, kDoctorPatience));
      std::uint64_t id = 0;  // the node id is in the first eight hex digits of the name
      std::from_chars(name.data(), name.data() + std::min<std::size_t>(name.size(), 8), id, 16);
      if (NodeId(id) != member_.id) return leads_elsewhere(address, NodeId(id), kOfSentinel);
      if (member_.facts->raft.is_caught_up) ask_for_master(link, given);
    } catch (const Failure& failure) {
      add("sentinel",
          fmt::format("The sentinel of node {} can't be asked at {}: {}.", member_.id.value(),
                      address.to_string(), failure.cause_at(address)),
          failure.error().refuses_login() ? "Give all nodes and clients the same sentinel password."
                                          : with_setting(advice_for(failure), kOfSentinel));
    }
  }

  Findings take() { return std::move(findings_); }

 private:
  static constexpr std::string_view kOfSentinel = "--advertise-sentinel or --sentinel-listen";

  static std::string with_setting(const std::string& advice, std::string_view setting) {
    return fmt::format("{} The address comes from the node's {}.", advice, setting);
  }

  void add(std::string_view check, std::string text, std::string advice,
           health::Problem::Severity severity = health::Problem::Severity::kWarning) {
    findings_.problems.push_back({check, severity, member_.id, std::move(text), std::move(advice)});
  }
  void note(std::string text) { findings_.notes.push_back(std::move(text)); }

  bool add_if_busy(const Failure& failure, const Address& address) {
    if (!no_view(failure, address).is_silent) return false;
    const std::string busy = ask_whether_busy(environment_, cluster_, address);
    if (!busy.empty()) findings_.problems.push_back(health::busy_problem(member_.id, {}, busy));
    return !busy.empty();
  }

  void cannot_ask(const Address& address, const NoView& failure, std::string_view setting) {
    const std::uint64_t id = member_.id.value();
    // Report a refused login as a difference in settings. The usual comparison of settings can't
    // find it, because nodes tell each other nothing about their passwords.
    if (failure.refuses_login) {
      return add(
          "settings",
          fmt::format("Node {} refuses the login that other nodes accept: {}", id, failure.cause),
          "Give all nodes the same password, and restart those that had another one.");
    }
    add("no_answer",
        fmt::format("Node {} runs, but a client here can't use it at {}: {}.", id,
                    address.to_string(), failure.cause),
        failure.is_too_old ? failure.advice : with_setting(failure.advice, setting));
  }

  void leads_elsewhere(const Address& address, NodeId other, std::string_view setting) {
    add("address",
        fmt::format("Node {} hands out the address {}, but {} answers there.", member_.id.value(),
                    address.to_string(),
                    view_.find(other) == nullptr ? "another server"
                                                 : fmt::format("node {}", other.value())),
        fmt::format("Correct its {}, and restart it.", setting));
  }

  // Checks that the node serves linearizable reads. Uses DBSIZE, because that needs no key.
  void try_read(Link& link) {
    try {
      link.demand({"DBSIZE"}, 2 * kDoctorPatience);
    } catch (const Failure& failure) {
      if (failure.error().code == ErrorCode::kNoPermission)
        return note("No read was tried, because this user may not run DBSIZE.");
      if (add_if_busy(failure, link.address())) return;
      add("no_read",
          fmt::format("Node {} does not answer a read: {}.", member_.id.value(),
                      failure.cause_at(link.address())),
          "Read its log, and that of the leader.", health::Problem::Severity::kCritical);
    }
  }

  // Asks the sentinel for the master's address, and checks that a running member has this address.
  // There is no need to connect to it, because try_data_port() connects to each member.
  void ask_for_master(Link& link, const Endpoints& given) {
    const auto name = member_.facts->settings.find("sentinel-name");
    if (name == member_.facts->settings.end()) return;
    const resp::Value reply =
        link.demand({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name->second}, kDoctorPatience);
    const auto& parts = items_in(reply);
    const auto is_named = [&](const Member& member) {
      const auto address = dialed_address(member.address, given);
      const auto told = Address::parse(member.address);
      return member.is_up && address && std::to_string(address->port) == text_in(parts[1]) &&
             (address->host == text_in(parts[0]) || (told && told->is_wildcard()));
    };
    if (parts.size() == 2 && std::ranges::any_of(view_.members, is_named)) return;
    add("sentinel",
        fmt::format("The sentinel of node {} at {} names {}.", member_.id.value(), link.name(),
                    parts.size() != 2 ? "no master for " + name->second
                                      : fmt::format("the master {}:{}, which is no running member",
                                                    text_in(parts[0]), text_in(parts[1]))),
        with_setting("Check that it belongs to this cluster.", kOfSentinel));
  }

  Environment& environment_;
  Cluster& cluster_;
  const health::View& view_;
  const Member& member_;
  Findings findings_;
};

Findings visit_member(MemberVisit visit, const Endpoints& endpoints, const health::View& view,
                      const Member& member, const std::string& sentinel_password) {
  // Skip an address that several members advertise, because another check reports that mistake.
  const bool is_shared = std::ranges::any_of(view.members, [&](const Member& other) {
    return other.is_up && other.id != member.id && other.address == member.address;
  });
  if (const auto address = dialed_address(member.address, endpoints); address && !is_shared)
    visit.try_data_port(*address, "--advertise or --listen");
  const health::PortFacts ports = member.facts ? member.facts->ports : health::PortFacts();
  if (const auto address = dialed_address(ports.replica, endpoints);
      address && ports.replica != member.address) {
    visit.try_data_port(*address, "--advertise-replica or --replica-listen");
  }
  if (const auto address = dialed_address(ports.shard, endpoints);
      address && !member.facts->shards.empty()) {
    visit.try_data_port(*address, "--advertise-shard or --shard-listen");
  }
  if (const auto address = dialed_address(ports.sentinel, endpoints))
    visit.try_sentinel(*address, sentinel_password, endpoints);
  return visit.take();
}

}  // namespace

Testimony ask_for_view(Cluster& cluster, const Address& address) {
  try {
    Link link = cluster.open(address, false).link;
    return view_at(link);
  } catch (const Failure& failure) {
    return std::unexpected(no_view(failure, address));
  }
}

std::string ask_whether_busy(Environment& environment, const Cluster& cluster,
                             const Address& address) {
  try {
    Link link(environment, {address, {.tls = cluster.access().tls}}, kDoctorPatience);
    link.demand({"PING", std::string(health::kBusyQuestion)}, kDoctorPatience / 2);
  } catch (const Failure& answer) {
    if (answer.error().code == ErrorCode::kBusy)
      return std::string(resp::error_detail(answer.reply, 0));
  }
  return {};
}

std::optional<Address> dialed_address(const std::string& text, const Endpoints& endpoints) {
  auto address = Address::parse(text);
  if (address && address->is_wildcard()) address->host = endpoints.addresses.front().host;
  return address;
}

// Visits all members in parallel, so that the timeouts of hanging addresses overlap.
Findings visit_members(Environment& environment, const client::Group& group,
                       const Endpoints& endpoints, const health::View& view,
                       const std::string& sentinel_password) {
  std::vector<Findings> each(view.members.size());
  std::vector<std::unique_ptr<Task>> tasks;
  for (std::size_t i = 0; i < each.size(); ++i) {
    if (!view.members[i].is_up) continue;
    tasks.push_back(environment.spawn([&, i](Environment& own) {
      Cluster cluster(own, group, endpoints.access);
      cluster.accept_shards();
      const Member& member = view.members[i];
      each[i] =
          visit_member({own, cluster, view, member}, endpoints, view, member, sentinel_password);
    }));
  }
  for (const auto& task : tasks) task->join();
  Findings all;
  for (Findings& one : each) {
    std::ranges::move(one.problems, std::back_inserter(all.problems));
    for (std::string& note : one.notes) {
      if (std::ranges::count(all.notes, note) == 0) all.notes.push_back(std::move(note));
    }
  }
  return all;
}

}  // namespace holdfast::tools
