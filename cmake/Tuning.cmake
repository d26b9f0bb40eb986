# The two stages of profile-guided optimization (`scripts/build tuned`). Both must use the same build directory, because
# each profile is stored next to its object file.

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
    # Link __gcov_dump(), which finish_logging_and_exit() calls to write the profile. That function refers to it only
    # weakly; see src/cli/server_command.cpp.
    target_link_options(holdfast_${module} INTERFACE -fprofile-generate LINKER:-u,__gcov_dump)
  else()
    # -fprofile-correction accepts counts that are inconsistent because threads raced on them.
    # -fprofile-partial-training optimizes code that bench/train never ran for speed instead of size.
    # -Wno-error=coverage-mismatch keeps a profile that does not match its function from failing the build.
    target_compile_options(holdfast_${module} PRIVATE -fprofile-use -fprofile-correction
      -fprofile-partial-training -Wno-missing-profile -Wno-error=coverage-mismatch)
  endif()
  # Both stages need -flto, because it can change a function's branches before they are instrumented. The client's
  # libraries get no LTO, because they are installed and other compilers can't read GCC's intermediate code. `script`
  # gets none because the linker's --wrap does not work with LTO.
  if(NOT module IN_LIST client_modules AND NOT module STREQUAL script)
    target_compile_options(holdfast_${module} PRIVATE -flto)
    # After inlining across files, GCC warns of overflows on paths that can't be taken.
    target_link_options(holdfast_${module} INTERFACE -flto=auto -Wno-stringop-overflow)
  endif()
endforeach()
