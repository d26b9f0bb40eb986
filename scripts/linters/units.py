"""Joins C++ files into translation units for clang-tidy, which spends most of its time in library headers."""

import json
import re
import shlex
from dataclasses import dataclass, field
from pathlib import Path


@dataclass
class Compilation:
    """How the build compiles a source file."""

    flags: list[str]
    precompiled: list[str]  # the headers that the file gets without including them
    alone: bool  # whether the file's private names may clash with those of its neighbours


@dataclass
class Unit:
    compilation: Compilation
    files: list[Path] = field(default_factory=list)

    def text(self) -> str:
        headers_first = sorted(self.files, key=lambda file: file.suffix == ".cpp")
        paths = [*self.compilation.precompiled, *(file.resolve() for file in headers_first)]
        return "".join(f'#include "{path}"  // NOLINT\n' for path in paths)


def read_compilations(build: Path) -> dict[Path, Compilation]:
    """Reads a configured build folder. The keys are absolute. Of GCC's flags, Clang needs only a few."""
    compilations = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        pairs = list(zip(words, words[1:]))
        flags = [word for word in words if word.startswith(("-I", "-D", "-std="))]
        flags += [option + value for option, value in pairs if option == "-isystem"]
        precompiled = [value for option, value in pairs if option == "-include"]
        file = Path(entry["file"])
        is_unity = file.parent.name == "Unity"
        for source in re.findall(r'#include "(.*)"', file.read_text()) if is_unity else [file]:
            compilations[Path(source).resolve()] = Compilation(flags, precompiled, alone=not is_unity)
    return compilations


def compilation_of(file: Path, compilations: dict[Path, Compilation]) -> Compilation:
    if known := compilations.get(file.resolve()):
        return known
    # A header, or a program that this build leaves out, gets the widest flags of the nearest sources.
    for folder in file.resolve().parents:
        if near := [how for source, how in compilations.items() if source.is_relative_to(folder)]:
            break
    return Compilation(max((how.flags for how in near), key=len), [], alone=True)


def module_of(file: Path) -> Path:
    """Returns the folder that is built as one library or program, such as src/kv."""
    return Path(*file.parent.parts[:2])


def join(files: list[Path], compilations: dict[Path, Compilation]) -> list[Unit]:
    """Makes one unit of a module's files, except for sources that the build compiles alone."""
    units: dict[Path, Unit] = {}
    for file in sorted(files, key=lambda file: file.suffix != ".cpp"):
        how = compilation_of(file, compilations)
        if file.suffix == ".cpp":
            key = file if how.alone else module_of(file)
        else:
            near = (key for key, unit in units.items() if module_of(unit.files[0]) == module_of(file))
            key = next(near, module_of(file))
        units.setdefault(key, Unit(how)).files.append(file)
    return list(units.values())
