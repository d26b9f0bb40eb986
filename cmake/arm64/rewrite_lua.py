"""Patches Debian's static Lua library for arm64, so that its floating-point results equal those on x86-64.

usage: rewrite_lua.py TOOL_PREFIX ARCHIVE

Replicas on both processors must get the same results from a script. But arm64 does not round the
product in `a % b`, gives 0/0 another sign, and converts large numbers to other integers. These are
single instructions in Lua's code, so the linker can't redirect them. This program replaces each by
a jump to a macro of x86_floats.s, which it appends to the code. No other instruction moves, so the
relocations stay valid. The archive is changed in place.
"""

import contextlib
import re
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

MACROS = Path(__file__).resolve().with_name("x86_floats.s")
REPLACED = {"fadd", "fsub", "fmul", "fdiv", "fmadd", "fmsub", "frintm", "frintp", "fcvtzs", "fcvtzu"}
# These instructions need no replacement, because their results match x86-64. fsqrt would differ for a negative number,
# but in that case Lua's code calls the function sqrt() instead.
ALIKE = {"fabs", "fccmp", "fccmpe", "fcmp", "fcmpe", "fcsel", "fmov", "fneg", "fsqrt"}
# Scripts can't use Lua's io and os libraries, so these files need no rewriting.
UNUSED = {"liolib.o", "loslib.o"}
INSTRUCTION = re.compile(r"^ *([0-9a-f]+):\t(f\w+)\t([^/\n]*)", re.MULTILINE)


def tool(name: str, *arguments: str) -> str:
    return subprocess.run([sys.argv[1] + name, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def macro_call(name: str, operands: str) -> str:
    result = "[wx]" if name.startswith("fcvt") else "d"
    if name not in REPLACED or not re.fullmatch(result + r"\d+(, d\d+)+", operands):
        sys.exit(f"rewrite_lua.py: x86_floats.s has no replacement for '{name} {operands}'")
    if name.startswith("fcvt"):
        name += "32" if operands.startswith("w") else "64"
    used = re.findall(r"\d+", operands)
    free = [str(number) for number in range(8) if str(number) not in used]
    return f"x86_{name} {operands}, {', '.join(free[:3])}"


def rewritten_code(member: str) -> bytes | None:
    """Returns the new contents of the section .text, or None if it needs no change."""
    listing = tool("objdump", "--disassemble", "--no-show-raw-insn", member)
    places = [(int(offset, 16), macro_call(name, operands.strip()))
              for offset, name, operands in INSTRUCTION.findall(listing) if name not in ALIKE]
    if not places:
        return None
    if re.findall(r"Disassembly of section (.*):", listing) != [".text"]:
        sys.exit(f"rewrite_lua.py: {member} has code outside of .text")
    tool("objcopy", "--output-target=binary", "--only-section=.text", member, "old.bin")
    code, appended, copied = [f'.include "{MACROS}"'], [], 0
    for offset, call in places:
        if offset > copied:
            code.append(f'.incbin "old.bin", {copied}, {offset - copied}')
        code += [f"b .Lreplacement{offset}", f".Lafter{offset}:"]
        appended += [f".Lreplacement{offset}:", call, f"b .Lafter{offset}"]
        copied = offset + 4
    Path("new.s").write_text("\n".join([*code, f'.incbin "old.bin", {copied}', *appended, ""]))
    tool("as", "-o", "new.o", "new.s")
    tool("objcopy", "--output-target=binary", "--only-section=.text", "new.o", "new.bin")
    return Path("new.bin").read_bytes()


def replace_code(member: str, code: bytes) -> None:
    """Replaces the section .text of an ELF file, by appending `code` and pointing the section header at it. objcopy
    can't be used for this, because it would drop the relocations."""
    text = re.search(r"\[ *(\d+)\] \.text ", tool("readelf", "--sections", member))
    assert text
    elf = bytearray(Path(member).read_bytes())
    elf += bytes(-len(elf) % 64)
    (section_headers,) = struct.unpack_from("<Q", elf, 40)  # e_shoff
    header = section_headers + 64 * int(text[1])
    struct.pack_into("<QQ", elf, header + 24, len(elf), len(code))  # sh_offset, sh_size
    Path(member).write_bytes(elf + code)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    archive = str(Path(sys.argv[2]).resolve())
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        tool("ar", "x", archive)
        members = tool("ar", "t", archive).split()
        for member in members:
            if member not in UNUSED and (code := rewritten_code(member)):
                replace_code(member, code)
        # Both processors must charge a script the same steps. On x86-64, the only memcpy() in lua_cjson.o is inlined,
        # and so is never charged. So on arm64, call the plain memcpy() instead of the charging wrapper.
        if "lua_cjson.o" in members:
            tool("objcopy", "--redefine-sym=holdfast_script_memcpy=memcpy", "lua_cjson.o")
        tool("ar", "rs", archive, *members)


if __name__ == "__main__":
    main()
