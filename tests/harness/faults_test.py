"""The delay of cold reads that faults.c injects. The tests in tests/backup use the other faults."""

import subprocess
import sys

import pytest

from harness import Program, wait_until
from harness.marks import shapeless

pytestmark = shapeless("it tests the harness")

# Debian's Python calls pread64(), so this calls pread() by its name, as the server does.
READER = """
import ctypes, os, sys, threading
def read(path):
    ctypes.CDLL(None).pread(os.open(path, os.O_RDONLY), ctypes.create_string_buffer(1), 1, ctypes.c_long(0))
for line in sys.stdin:
    threading.Thread(target=read, args=[line.strip()]).start()
"""


@pytest.fixture
def python(faults, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("1.cold", "1.cold.log"):
        (tmp_path / name).write_text("x")
    return faults.inject(Program(sys.executable))


def test_ColdReadsAreDelayed_OtherFilesAreNot(python, faults):
    python.must("-c", READER, input="1.cold\n")
    faults["cold_read_us"] = 1
    python.must("-c", READER, input="1.cold\n1.cold.log\n")
    assert faults["delayed_reads"] == 1


def test_DelayIsSetWhileTheProgramRuns_ThreadsSleepSideBySide(python, faults):
    with python.start("-c", READER, stdin=subprocess.PIPE) as reader:
        faults["cold_read_us"] = 3600 * 10**6
        with reader.popen.stdin as paths:
            paths.write(b"1.cold\n" * 3)
        wait_until("three reads sleep", lambda: faults["delayed_reads"] == 3)
        assert reader.is_running()
