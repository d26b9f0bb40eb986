#!/usr/bin/python3 -B
"""Tests an installed Holdfast: the man page, the completion, the files for systemd, and the C++ client."""

import argparse
import contextlib
import gzip
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "clients"))

from cluster import HOST, Cluster  # noqa: E402


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def options_in_help(*words):
    return set(re.findall(r"^  (?:-\w,)?(--[a-z-]+)", output(program, *words, "--help"), re.MULTILINE))


def completions(*words):
    script = """source "$0"; COMP_WORDS=(holdfast "$@"); COMP_CWORD=$#; _holdfast; echo "${COMPREPLY[@]}" """
    return set(output("bash", "-c", script, prefix / "share/bash-completion/completions/holdfast", *words).split())


class Installed(unittest.TestCase):
    def test_ManPage_HasTheCommandsAndTheirOptions(self):
        (file,) = (prefix / "share/man/man1").glob("holdfast.1*")
        text = (gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()).decode()
        sections = text.replace("\\-", "-").split("\n.SS holdfast ")
        for command in ("server", "put", "member add"):
            (section,) = [section for section in sections if re.match(command + r"\s", section)]
            self.assertEqual(set(re.findall(r"\.TP\n\\fB(--[a-z-]+)", section)) | {"--help"},
                             options_in_help(*command.split()))

    def test_Completion_OffersCommandsOptionsAndChoices(self):
        self.assertEqual(completions("ser"), {"server"})
        self.assertLessEqual({"add", "remove", "list"}, completions("member", ""))
        self.assertEqual(completions("server", "--"), options_in_help("server"))
        self.assertEqual(completions("member", "add", "--endp"), {"--endpoints"})
        self.assertEqual(completions("server", "--log-level", ""), {"debug", "info", "warn", "error"})
        self.assertEqual(completions("server", "--read-mode", "=", "le"), {"lease"})
        self.assertEqual(completions("server", "--data", ""), set())

    def test_CommentedConfiguration_NamesOnlySettingsThatExist(self):
        text = (prefix / "share/holdfast/holdfast.toml").read_text()
        named = {"--" + name for name in re.findall(r"^#?([a-z-]+) = ", text, re.MULTILINE)}
        self.assertIn("--cluster", named)
        self.assertLessEqual(named, options_in_help("server"))

    def test_Manual_LinksOnlyToFilesThatAreInstalled(self):
        links = [page.parent / target for page in (prefix / "share/doc/holdfast").rglob("*.md")
                 for target in re.findall(r"\]\(([\w./-]+)[#)]", page.read_text())]
        self.assertIn((prefix / "share/holdfast/alerts.yml").resolve(), [link.resolve() for link in links])
        self.assertEqual([link for link in links if not link.exists()], [])

    def test_NodeWithoutLeader_NotifiesTheServiceManager(self):
        for name in (f"{scratch}/notify", f"@{scratch}/notify"):
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                manager.bind(name.replace("@", "\0"))
                manager.settimeout(60)
                cluster = Cluster(program, environment={"NOTIFY_SOCKET": name})
                self.addCleanup(cluster.__exit__)
                cluster.start(1)
                self.assertEqual(manager.recv(100), b"READY=1")
                cluster.processes[1].terminate()
                self.assertEqual(manager.recv(100), b"STOPPING=1")
                self.assertEqual(cluster.processes[1].wait(), 0)

    def test_ClientByFindPackage_SurvivesAFailover(self):
        self.run_example(self.build_example("find_package", f"-DCMAKE_PREFIX_PATH={prefix}"))

    def test_ClientByFetchContent_SurvivesAFailover(self):
        from_this_tree = [] if arguments.fetch else [f"-DFETCHCONTENT_SOURCE_DIR_HOLDFAST={ROOT}"]
        self.run_example(self.build_example("FetchContent", *from_this_tree))

    def build_example(self, way, *options):
        """Makes a project of the lines that docs/install.md shows."""
        blocks = re.findall(r"```cmake\n(.*?)```", (ROOT / "docs/install.md").read_text(), re.DOTALL)
        text = blocks[0]
        if way == "FetchContent":
            url, branch = arguments.fetch or (ROOT, "main")
            fetch = re.sub(r"GIT_REPOSITORY \S+ GIT_TAG \w+", f"GIT_REPOSITORY {url} GIT_TAG {branch}", blocks[1])
            text = re.sub(r"find_package.*\n", fetch, text)
        project = scratch / way
        project.mkdir()
        (project / "CMakeLists.txt").write_text(text)
        shutil.copy(ROOT / "examples/clerk.cpp", project)
        generator = ["-G", "Ninja"] if shutil.which("ninja") else []
        output("cmake", *generator, "-S", project, "-B", project / "build", *options)
        output("cmake", "--build", project / "build")
        return project / "build/clerk"

    def run_example(self, example):
        words = [f"{number}\n" for number in range(200)]
        with Cluster(program) as cluster:
            endpoints = [f"{HOST}:{port}" for port in cluster.ports.values()]
            leader = cluster.leader()
            with subprocess.Popen([example, *endpoints], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  text=True) as clerk:
                clerk.stdin.writelines(words[:150])
                clerk.stdin.flush()
                self.assertEqual(clerk.stdout.readline(), "appended 0: 2 bytes\n")
                cluster.kill(leader)
                clerk.stdin.writelines(words[150:])
                clerk.stdin.close()
                self.assertEqual(clerk.stdout.readlines()[-2:], [f"appended 199: {len(''.join(words))} bytes\n",
                                                                 "the value has every word exactly once\n"])
            self.assertEqual(clerk.returncode, 0)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--build", help="install this build folder into a temporary one")
    source.add_argument("--prefix", type=pathlib.Path, help="Holdfast is installed here")
    parser.add_argument("--fetch", nargs=2, metavar=("URL", "BRANCH"), help="for FetchContent, instead of this tree")
    arguments = parser.parse_args()
    with contextlib.ExitStack() as stack:
        scratch = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        prefix = arguments.prefix or scratch / "prefix"
        if arguments.build:
            output("cmake", "--install", arguments.build, "--prefix", prefix)
        program = prefix / "bin/holdfast"
        unittest.main(argv=sys.argv[:1])
