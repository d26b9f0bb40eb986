# The two stages of `scripts/build tuned`. Both must use the same folder, where the counts of a
# source file lie beside its object file.

set(HOLDFAST_TUNING "" CACHE STRING "count: the program counts its branches; use: optimize by these counts")
if(NOT HOLDFAST_TUNING)
  return()
endif()
if(NOT HOLDFAST_TUNING MATCHES "^(count|use)$" OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  message(FATAL_ERROR "HOLDFAST_TUNING must be count or use, and needs GCC")
endif()

set(tuned_modules resp raft collection storage script kv wire replica frontend node server)
foreach(module IN LISTS tuned_modules)
  if(HOLDFAST_TUNING STREQUAL count)
    target_compile_options(holdfast_${module} PRIVATE -fprofile-generate)
    # See finish_logging_and_exit() in src/cli/server_command.cpp.
    target_link_options(holdfast_${module} INTERFACE -fprofile-generate LINKER:-u,__gcov_dump)
  else()
    # Threads lose some counts. Code that bench/train does not run is optimized as usual, not for size.
    # If counts don't fit a function, GCC warns and ignores them, which must not stop an installation.
    target_compile_options(holdfast_${module} PRIVATE -fprofile-use -fprofile-correction
      -fprofile-partial-training -Wno-missing-profile -Wno-error=coverage-mismatch)
  endif()
  # Both stages need -flto, because it can change the branches of a function before they are counted.
  # The client's libraries are installed, and other compilers can't read GCC's intermediate code.
  # The linker's --wrap, which `script` needs, does not work with that code either.
  if(NOT module IN_LIST client_modules AND NOT module STREQUAL script)
    target_compile_options(holdfast_${module} PRIVATE -flto)
    # After inlining across files, GCC 12 warns of overflows on paths that can't be taken.
    target_link_options(holdfast_${module} INTERFACE -flto=auto -Wno-stringop-overflow)
  endif()
endforeach()
