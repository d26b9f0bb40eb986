#pragma once

#include <expected>

#include "tools/admin/admin.hpp"

// The checks for which `holdfast doctor` connects to individual nodes, as a client would.
namespace holdfast::tools {

inline constexpr Duration kDoctorPatience = std::chrono::seconds(2);  // for each reply

struct NoView {
  std::string cause;
  std::string advice;
  bool refuses_login = false;
  bool lacks_permission = false;
  bool has_replied = false;  // the cause is an error reply
  bool is_too_old = false;
  bool is_silent = false;
  bool is_foreign = false;  // another cluster than the expected one has answered
  bool is_unreached = false;
  std::string busy = {};  // what the node is busy with, if it has said so

  bool refuses_user() const { return refuses_login || lacks_permission; }
};
using Testimony = std::expected<health::View, NoView>;

Testimony ask_for_view(Cluster& cluster, const Address& address);
// Asks an unresponsive node whether it is busy. A busy node answers this question on a separate
// thread. Returns the node's health::Busy::text(), or "" if the node is not busy or stays silent.
std::string ask_whether_busy(Environment& environment, const Cluster& cluster,
                             const Address& address);

// Returns the address to connect to for an advertised address. A wildcard host such as 0.0.0.0 is
// replaced with the host of the first endpoint.
std::optional<Address> dialed_address(const std::string& text, const Endpoints& endpoints);

struct Findings {
  std::vector<health::Problem> problems;
  std::vector<std::string> notes;
};

// Connects to each address of each member that is up, verifies its certificate, logs in, reads, and
// asks its sentinel for the master. `group` supplies the cluster id that the members must have.
Findings visit_members(Environment& environment, const client::Group& group,
                       const Endpoints& endpoints, const health::View& view,
                       const std::string& sentinel_password);

}  // namespace holdfast::tools
