# Writes the file OUTPUT, which defines holdfast::cli::commit() for the source tree SOURCE. This
# script runs in every build, but changes the file only if the commit has changed.

# `git archive` replaces this placeholder by the commit; see .gitattributes.
set(commit "$Format:%h$")
if(NOT commit MATCHES "^[0-9a-f]+$")
  set(commit unknown)
endif()

# Check for .git, so that a tree unpacked inside another repository does not report that repository's commit.
find_program(git git)
if(git AND EXISTS ${SOURCE}/.git)
  execute_process(COMMAND ${git} -C ${SOURCE} rev-parse --short HEAD
                  OUTPUT_VARIABLE head OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  execute_process(COMMAND ${git} -C ${SOURCE} --no-optional-locks status --porcelain -uno
                  OUTPUT_VARIABLE changes ERROR_QUIET)
  if(head MATCHES "^[0-9a-f]+$")
    set(commit ${head})
    if(NOT changes STREQUAL "")
      string(APPEND commit "-modified")
    endif()
  endif()
endif()

file(CONFIGURE OUTPUT ${OUTPUT} @ONLY CONTENT [[
namespace holdfast::cli {
const char* commit() { return "@commit@"; }
}
]])
