"""Collects the crashes of all programs that a test starts. The test fails at its end if there are any."""

import re
import signal

SIGNALS = {signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGTRAP}
SIGNS = re.compile(r"Sanitizer:|:\d+: runtime error: |CHECK failed|please report this")
REPORT_CHARACTERS = 3000

found: list[str] = []


def look_for(program: object, code: int | None, output: str, is_expected: bool = True) -> None:
    """Adds a report to `found` if the program has logged a bug, crashed, or exited unexpectedly.

    `code` is the exit code, or None while the program runs. `is_expected` tells whether the test allows an exit.
    """
    if sign := SIGNS.search(output):
        begin = output.rfind("\n", 0, sign.start()) + 1
        found.append(f"{program} has reported a bug:\n{output[begin:begin + REPORT_CHARACTERS]}")
    elif code is not None and -code in SIGNALS:
        found.append(f"{program} has crashed with {signal.Signals(-code).name}:\n{output[-REPORT_CHARACTERS:]}")
    elif code is not None and not is_expected:
        found.append(f"{program} has ended by itself, with exit code {code}:\n{output[-REPORT_CHARACTERS:]}")
