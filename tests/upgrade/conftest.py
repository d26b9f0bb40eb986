"""Runs an earlier version of Holdfast and this one in the same store, as during an upgrade.

  --all            upgrade from each release, and not only from the commit that tests/upgrade/COMMIT names

Each version is built once, which takes some minutes. Tests are skipped, with the reason, if a commit is missing,
as in a shallow clone, or if the two versions can't form a cluster.
"""

from releases.stored import RELEASES
from upgrade import earlier


def pytest_addoption(parser):
    parser.addoption("--all", action="store_true", help="upgrade from each release")


def pytest_ignore_collect(collection_path, config):
    """Skips the files *_release_test.py unless --all is given. They need old releases that only --all builds."""
    return True if collection_path.name.endswith("_release_test.py") and not config.option.all else None


def pytest_generate_tests(metafunc):
    if "commit" in metafunc.fixturenames:
        last = earlier.last_release()
        others = [name for name in RELEASES if name != earlier.FIRST_RELEASE and not last.startswith(name)]
        commits = [last, *others] if metafunc.config.option.all else [last]
        metafunc.parametrize("commit", commits, ids=lambda commit: commit[:7])
