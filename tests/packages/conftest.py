"""BINARY is an installed program, or one in a build folder, which the tests install into a temporary folder.

  --fetch URL BRANCH   FetchContent takes the client from there instead of this tree
"""


def pytest_addoption(parser):
    parser.addoption("--fetch", nargs=2, metavar=("URL", "BRANCH"), help="for FetchContent, instead of this tree")
