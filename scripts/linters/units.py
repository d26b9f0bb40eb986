"""Joins C++ files into large translation units, so that clang-tidy parses the slow library headers less often."""

import json
import re
import shlex
from dataclasses import dataclass, field
from pathlib import Path


@dataclass
class Compilation:
    """How the build compiles a source file."""

    flags: list[str]
    # The build's translation unit for this source. Sources of different units must not be joined, because their
    # file-local names may clash.
    unit: Path | None


@dataclass
class Unit:
    compilation: Compilation
    files: list[Path] = field(default_factory=list)

    def text(self) -> str:
        headers_first = sorted(self.files, key=lambda file: file.suffix == ".cpp")
        return "".join(f'#include "{file.resolve()}"  // NOLINT\n' for file in headers_first)

    def name(self) -> str:
        modules = sorted({"/".join(file.parent.parts[:2]) for file in self.files})
        return str(self.files[0]) if len(self.files) == 1 else f"{' '.join(modules)}, {len(self.files)} files"


def read_compilations(build: Path) -> dict[Path, Compilation]:
    """Maps the absolute path of each source in compile_commands.json to its unit and the flags that Clang needs."""
    compilations = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        pairs = list(zip(words, words[1:]))
        flags = [word for word in words if word.startswith(("-I", "-D", "-std=", "--gcc-install-dir="))]
        flags += [option + value for option, value in pairs if option == "-isystem"]
        file = Path(entry["file"])
        is_unity = file.parent.name == "Unity"
        for source in re.findall(r'#include "(.*)"', file.read_text()) if is_unity else [file]:
            compilations[Path(source).resolve()] = Compilation(flags, file)
    return compilations


def compilation_of(file: Path, compilations: dict[Path, Compilation]) -> Compilation:
    if known := compilations.get(file.resolve()):
        return known
    # The file is a header, or a source that the build omits. So borrow the flags of a source in the nearest folder,
    # choosing the source with the most flags.
    for folder in file.resolve().parents:
        if near := [how for source, how in compilations.items() if source.is_relative_to(folder)]:
            break
    widest = max(near, key=lambda how: len(how.flags))
    return Compilation(widest.flags, None if file.suffix == ".cpp" else widest.unit)


def join(files: list[Path], compilations: dict[Path, Compilation]) -> list[Unit]:
    """Joins the files that the build compiles together. The largest unit comes first."""
    units: dict[Path, Unit] = {}
    for file in files:
        how = compilation_of(file, compilations)
        units.setdefault(how.unit or file, Unit(how)).files.append(file)
    return sorted(units.values(), key=lambda unit: -len(unit.files))
