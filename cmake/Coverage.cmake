# The preset `coverage`. It instruments the modules that are critical for users' data, so that scripts/coverage can
# report their branch coverage.

option(HOLDFAST_COVERAGE "Count the branches of raft, replica, node and the state machine; needs GCC" OFF)
if(NOT HOLDFAST_COVERAGE)
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  message(FATAL_ERROR "HOLDFAST_COVERAGE needs GCC")
endif()

# These are the folders that scripts/coverage lists.
set(counted "/src/(raft|replica|node|kv/(machine|request|state|shards|shard_commands|compat))/")
foreach(module raft replica node kv)
  # -fno-early-inlining keeps the branches of a called function from being counted at the line of the call.
  # -fprofile-update=single uses non-atomic counters, which suffice because a simulator runs one thread at a time.
  target_compile_options(holdfast_${module} PRIVATE --coverage -fno-early-inlining
    -fprofile-update=single "-fprofile-filter-files=${counted}")
  target_link_options(holdfast_${module} INTERFACE --coverage)
endforeach()
# Simulations spend little time in these modules, so optimizing them would cost more time than it saves.
foreach(module tls client tools explore scenarios toolsim commands)
  target_compile_options(holdfast_${module} PRIVATE -Og)
endforeach()
