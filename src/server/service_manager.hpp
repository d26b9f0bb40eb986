#pragma once

#include <string_view>

namespace holdfast::server {

// Sends lines such as "READY=1" to the service manager that has started this process; see
// sd_notify(3). Does nothing without the variable NOTIFY_SOCKET. A failure is logged.
void notify_service_manager(std::string_view state);

}  // namespace holdfast::server
