# Refuses a compiler that is too old, before it fails with pages of errors.

include(CheckCXXSourceCompiles)

# Clang would take the standard library of Debian's GCC. Give it that of the default one.
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_folder}")
endif()

# The library's version counts, because Clang uses it too. The cross compiler for arm64 may be one release behind.
set(oldest_gcc 16)
if(CMAKE_CROSSCOMPILING)
  set(oldest_gcc 15)
endif()
check_cxx_source_compiles("#include <cstddef>
  static_assert(_GLIBCXX_RELEASE >= ${oldest_gcc});
  int main() {}" HOLDFAST_HAS_CURRENT_GCC)
if(NOT HOLDFAST_HAS_CURRENT_GCC)
  unset(HOLDFAST_HAS_CURRENT_GCC CACHE)
  message(FATAL_ERROR "Holdfast needs GCC ${oldest_gcc}, or Clang 22 with the standard library of that GCC. "
                      "${CMAKE_CXX_COMPILER} is neither. See docs/install.md.")
endif()
