#pragma once

namespace holdfast {

// Whether the standard error leads to systemd's journal. A line that begins with a priority of
// syslog, such as "<3>", then gets this priority; see sd-daemon(3).
bool is_stderr_journal();

}  // namespace holdfast
