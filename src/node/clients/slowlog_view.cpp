#include "node/clients/slowlog_view.hpp"

#include <algorithm>
#include <array>

#include "frontend/local_command.hpp"
#include "frontend/login.hpp"

namespace holdfast::node {

SlowlogView show_slow_commands(Instant now, const HttpUser& visitor,
                               const frontend::Settings& settings,
                               frontend::NodeServices& services) {
  using enum SlowlogView::Verdict;
  constexpr std::ptrdiff_t kEntriesMax = 32;
  frontend::ClientState client;
  client.address = visitor.address;
  client.certificate_user = visitor.certificate_name;
  SlowlogView shown;
  if (visitor.credentials) {
    const auto& [name, password] = *visitor.credentials;
    client.user = name.empty() ? std::string(kv::kDefaultUser) : name;
    shown.delay = services.shared.login_delays.delay(now, visitor.address);
    if (!frontend::is_right_password(client, {client.user, password}, settings, services)) {
      const bool exists = frontend::find_user(client.user, settings, services).has_value();
      services.shared.login_delays.add_wrong_password(now, visitor.address);
      services.audit.report_wrong_password(visitor.address, exists ? client.user : "");
      return shown;
    }
  } else {
    frontend::log_in_at_first(client, settings, services);
    if (!client.authenticated) return shown;
  }
  constexpr std::array<std::string_view, 2> kWords{"slowlog", "get"};
  const auto user = frontend::find_user(client.user, settings, services);
  if (visitor.needs_password && user->needs_no_password()) return shown;
  shown.verdict = user->check(*frontend::find_spec("slowlog|get"), kWords) ? kForbidden : kAllowed;
  if (shown.verdict == kForbidden) return shown;
  const auto& entries = services.shared.statistics.slowlog.entries();
  shown.entries.assign(entries.begin(),
                       entries.begin() + std::min(std::ssize(entries), kEntriesMax));
  return shown;
}

}  // namespace holdfast::node
