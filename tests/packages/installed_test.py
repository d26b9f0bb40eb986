"""Tests an installed Holdfast: the man page, the completion, the files for systemd, and the C++ client."""

import fcntl
import gzip
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile

import pytest

from harness import ROOT, Cluster, Program
from harness.marks import not_in, shapeless

only_files = shapeless("no server runs")


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def of_last_release(path):
    commit = (ROOT / "tests/upgrade/COMMIT").read_text().strip()
    shown = subprocess.run(["git", "-c", "safe.directory=*", "-C", ROOT, "show", f"{commit}:{path}"],
                           capture_output=True, text=True)
    if shown.returncode != 0:
        pytest.skip(f"this clone lacks the last release: {shown.stderr}")
    return shown.stdout


@pytest.fixture(scope="session")
def prefix(holdfast):
    """Yields the installation prefix. A program in a build directory is first installed into a temporary prefix."""
    build = holdfast.path.parent
    if not (build / "CMakeCache.txt").exists():
        yield build.parent
        return
    with tempfile.TemporaryDirectory(prefix="holdfast-") as folder:
        with open(build / "CMakeCache.txt") as cache:
            if re.search(r"(?m)^HOLDFAST_SANITIZE:\w+=.", cache.read()):
                pytest.skip("other projects can't link a client with sanitizers")
            # Let only one pytest worker install at a time, because `cmake --install` writes to the build directory too.
            fcntl.flock(cache, fcntl.LOCK_EX)
            output("cmake", "--install", build, "--prefix", folder)
        yield pathlib.Path(folder)


@pytest.fixture
def program(prefix):
    return Program(prefix / "bin/holdfast")


def options_in_help(program, *words):
    return set(re.findall(r"^  (?:-\w,)?(--[a-z-]+)", program.must(*words, "--help"), re.MULTILINE))


def completions(prefix, *words):
    script = """source "$0"; COMP_WORDS=(holdfast "$@"); COMP_CWORD=$#; _holdfast; echo "${COMPREPLY[@]}" """
    return set(output("bash", "-c", script, prefix / "share/bash-completion/completions/holdfast", *words).split())


class Installed:
    @only_files
    def test_ManPage_HasTheCommandsAndTheirOptions(self, prefix, program):
        (file,) = (prefix / "share/man/man1").glob("holdfast.1*")
        text = (gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()).decode()
        sections = text.replace("\\-", "-").split("\n.SS holdfast ")
        for command in ("server", "put", "member add"):
            (section,) = [section for section in sections if re.match(command + r"\s", section)]
            assert (set(re.findall(r"\.TP\n\\fB(--[a-z-]+)", section)) | {"--help"}
                    == options_in_help(program, *command.split()))

    @only_files
    def test_Completion_OffersCommandsOptionsAndChoices(self, prefix, program):
        assert completions(prefix, "ser") == {"server"}
        assert {"add", "remove", "list"} <= completions(prefix, "member", "")
        assert completions(prefix, "server", "--") == options_in_help(program, "server")
        assert completions(prefix, "member", "add", "--endp") == {"--endpoints"}
        assert completions(prefix, "server", "--log-level", "") == {"debug", "info", "warn", "error"}
        assert completions(prefix, "server", "--read-mode", "=", "le") == {"lease"}
        assert completions(prefix, "server", "--data", "") == set()

    @only_files
    def test_CommentedConfiguration_NamesOnlySettingsThatExist(self, prefix, program):
        text = (prefix / "share/holdfast/holdfast.toml").read_text()
        named = {"--" + name for name in re.findall(r"^#?([a-z-]+) = ", text, re.MULTILINE)}
        assert {"--cluster", "--data-tiering"} <= named
        assert named <= options_in_help(program, "server")

    @only_files
    def test_Manual_LinksOnlyToFilesThatAreInstalled(self, prefix):
        links = [page.parent / target for page in (prefix / "share/doc/holdfast").rglob("*.md")
                 for target in re.findall(r"\]\(([\w./-]+)[#)]", page.read_text())]
        assert (prefix / "share/holdfast/alerts.yml").resolve() in [link.resolve() for link in links]
        assert [link for link in links if not link.exists()] == []

    @shapeless("one node of three runs, so that there is no leader")
    def test_NodeWithoutLeader_NotifiesTheServiceManager(self, program, cleanup):
        for kind in ("", "@"):
            cluster = cleanup.push(Cluster(program))
            node, name = cluster[1], f"{kind}{cluster.folder}/notify"
            node.program = program.having(NOTIFY_SOCKET=name)
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                manager.bind(name.replace("@", "\0"))
                manager.settimeout(60)
                node.start()
                assert manager.recv(100) == b"READY=1"
                assert node.stop() == 0
                assert manager.recv(100) == b"STOPPING=1"

    @only_files
    def test_Headers_AreThoseThatTheExampleIncludes(self, prefix):
        folder = prefix / "include/holdfast"
        included = output("c++", "-std=c++23", "-MM", f"-I{folder}", prefix / "share/doc/holdfast/examples/clerk.cpp")
        assert set(map(str, folder.rglob("*.hpp"))) == set(re.findall(r"\S+\.hpp", included))

    @not_in("single", reason="one node has no failover")
    def test_ClientByFindPackage_SurvivesAFailover(self, prefix, program, tmp_path, new_shape):
        example = self.build_example(tmp_path, f"-DCMAKE_PREFIX_PATH={prefix}")
        shape = new_shape(program=program)
        shape.start()
        self.run_example(example, shape.cluster_of(shape.entry), shape.cluster, shape.await_move)

    @pytest.mark.long
    @shapeless("this is another way to build the client that the test with find_package runs in the shapes")
    def test_ClientByFetchContent_SurvivesAFailover(self, program, tmp_path, pytestconfig):
        fetch = pytestconfig.getoption("fetch", None)
        from_this_tree = [] if fetch else [f"-DFETCHCONTENT_SOURCE_DIR_HOLDFAST={ROOT}"]
        example = self.build_example(tmp_path, *from_this_tree, repository=fetch or (ROOT, "main"))
        with Cluster(program) as cluster:
            self.run_example(example, cluster, cluster)

    def build_example(self, project, *options, repository=None):
        """Builds the last release's example in a CMake project that is made from the snippets in its manual."""
        blocks = re.findall(r"```cmake\n(.*?)```", of_last_release("docs/install.md"), re.DOTALL)
        text = blocks[0]
        if repository:
            url, branch = repository
            fetch = re.sub(r"GIT_REPOSITORY \S+ GIT_TAG \w+", f"GIT_REPOSITORY {url} GIT_TAG {branch}", blocks[1])
            text = re.sub(r"find_package.*\n", fetch, text)
        (project / "CMakeLists.txt").write_text(text)
        (project / "clerk.cpp").write_text(of_last_release("examples/clerk.cpp"))
        generator = ["-G", "Ninja"] if shutil.which("ninja") else []
        output("cmake", *generator, "-S", project, "-B", project / "build", *options)
        output("cmake", "--build", project / "build")
        return project / "build/clerk"

    def run_example(self, example, entry, failing, await_move=lambda: None):
        words = [f"{number}\n" for number in range(200)]
        leader = failing.leader()
        with subprocess.Popen([example, *(node.address for node in entry)], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as clerk:
            clerk.stdin.writelines(words[:150])
            clerk.stdin.flush()
            assert clerk.stdout.readline() == "appended 0: 2 bytes\n"
            leader.kill()
            await_move()
            clerk.stdin.writelines(words[150:])
            clerk.stdin.close()
            assert clerk.stdout.readlines()[-2:] == [f"appended 199: {len(''.join(words))} bytes\n",
                                                     "the value has every word exactly once\n"]
        assert clerk.returncode == 0
