"""Tests an installed Holdfast. If BINARY is in a build directory, the tests first install it in a temporary one.

  --fetch URL BRANCH   FetchContent takes the client from there instead of this tree
"""


def pytest_addoption(parser):
    parser.addoption("--fetch", nargs=2, metavar=("URL", "BRANCH"), help="for FetchContent, instead of this tree")
