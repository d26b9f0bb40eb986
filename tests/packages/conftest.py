"""Tests an installed Holdfast. If BINARY is in a build directory, it is first installed in a temporary directory.

  --fetch URL BRANCH   CMake's FetchContent takes the client library from this Git branch instead of this tree
"""


def pytest_addoption(parser):
    parser.addoption("--fetch", nargs=2, metavar=("URL", "BRANCH"), help="for FetchContent, instead of this tree")
