"""Generates a C++ program that uses every public name in a release's installed headers.

Compiling it against the current headers shows whether they are still compatible.
"""

import json
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness import ROOT

Declaration = dict[str, Any]  # a node of Clang's syntax tree
TYPES = ("CXXRecordDecl", "EnumDecl", "TypeAliasDecl")


def install(source: Path, target: Path) -> list[str]:
    """Copies the headers as `cmake --install` does, and returns their names."""
    (modules,) = re.findall(r"set\(client_modules (.*)\)", (source / "cmake/Client.cmake").read_text())
    for module in modules.split():
        shutil.copytree(source / "src" / module, target / module, ignore=shutil.ignore_patterns("*.cpp"))
    return sorted(str(path.relative_to(target)) for path in target.rglob("*.hpp"))


def public_parts(scope: Declaration) -> Iterator[Declaration]:
    is_public = scope.get("tagUsed") != "class"
    for part in scope.get("inner", []):
        if part["kind"] == "AccessSpecDecl":
            is_public = part["access"] == "public"
        elif is_public and "name" in part and not (
                part.keys() & {"isImplicit", "explicitlyDeleted", "explicitlyDefaulted", "parentDeclContextId"}):
            yield part


def calls(callee: str, function: Declaration) -> Iterator[str]:
    """Yields up to two C++ calls of the function: one with only the required arguments, and one with all arguments."""
    parameters = [part for part in function.get("inner", []) if part["kind"] == "ParmVarDecl"]
    for count in sorted({len(parameters), sum("init" not in parameter for parameter in parameters)}):
        arguments = ", ".join(f"any<{parameter['type']['qualType']}>()" for parameter in parameters[:count])
        yield f"(void){callee}({arguments});"


def uses(part: Declaration, scope: str) -> Iterator[str]:
    """Yields C++ statements that use the declaration `part`. A template is only named, not instantiated."""
    kind, name = part["kind"], f"{scope}::{part['name']}"
    if kind in TYPES:
        yield f"(void)sizeof({name}*);"
        members = [member for member in public_parts(part) if "Template" not in member["kind"]]
        if part.get("definitionData", {}).get("isAbstract"):
            members = [member for member in members if member["kind"] != "CXXConstructorDecl"]
        if members:
            yield "{"
            yield from (f"using {one['name']} = {name}::{one['name']};" for one in members if one["kind"] in TYPES)
            yield from (line for member in members for line in uses(member, name))
            yield "}"
    elif kind in ("VarDecl", "FieldDecl", "EnumConstantDecl"):
        yield f"(void)sizeof({name});"
    elif kind in ("FunctionDecl", "CXXConstructorDecl"):
        yield from calls(name if kind == "FunctionDecl" else scope, part)
    elif kind in ("CXXMethodDecl", "CXXConversionDecl"):
        qualifiers = part["type"]["qualType"].rpartition(")")[2].replace("noexcept", "").rstrip()
        yield from calls(f"any<{scope}{qualifiers}>().{part['name']}", part)
    elif kind.endswith("TemplateDecl") and not part["name"].startswith("<"):
        yield f"{{ using {name}; }}"


def collect(namespace: Declaration, name: str, statements: dict[str, list[str]]) -> None:
    for part in public_parts(namespace):
        if part["kind"] == "NamespaceDecl":
            collect(part, f"{name}::{part['name']}", statements)
        else:
            statements.setdefault(name, []).extend(uses(part, name.rpartition("::")[2]))


def program_for(commit: str) -> str:
    """Returns C++ source that uses each public name of this commit. It is meant to be compiled, but not linked."""
    with tempfile.TemporaryDirectory() as folder:
        archive = subprocess.check_output(["git", "-C", ROOT, "archive", commit, "src", "cmake"])
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        includes = "".join(f'#include "{name}"\n' for name in install(Path(folder), Path(folder, "include")))
        trees = subprocess.check_output(
            ["clang++-22", "-std=c++23", f"-I{folder}/include", "-fsyntax-only", "-Xclang", "-ast-dump=json",
             "-Xclang", "-ast-dump-filter=holdfast", "-xc++", "-"], input=includes, text=True)
    statements: dict[str, list[str]] = {}
    for tree in map(json.loads, re.findall(r"(?ms)^\{$.*?^\}", trees)):
        if tree["kind"] == "NamespaceDecl":
            collect(tree, tree["name"], statements)
    return includes + "template <class T> T&& any();\n" + "".join(
        "\n".join([f"namespace {name} {{ void use_all() {{", *lines, "}}\n"]) for name, lines in statements.items())
