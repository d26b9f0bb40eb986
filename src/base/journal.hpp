#pragma once

namespace holdfast {

// Whether the descriptor is connected to systemd's journal. If so, a prefix such as "<3>" sets the
// syslog priority of a line; see sd-daemon(3).
bool is_journal(int fd);
bool is_stderr_journal();

}  // namespace holdfast
