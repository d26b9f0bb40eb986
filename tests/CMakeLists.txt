find_package(GTest REQUIRED)
include(GoogleTest)

# Only this library knows where the clone is, so ccache can share all other objects between clones.
add_library(holdfast_test_main STATIC main.cpp paths.cpp)
set_source_files_properties(paths.cpp PROPERTIES COMPILE_DEFINITIONS
  "HOLDFAST_TESTS_DIR=\"${CMAKE_CURRENT_SOURCE_DIR}\";HOLDFAST_BINARY=\"$<TARGET_FILE:holdfast>\"")
target_include_directories(holdfast_test_main PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(holdfast_test_main PUBLIC holdfast_flags GTest::gtest GTest::gmock)
target_compile_options(holdfast_test_main PUBLIC
  # GCC can wrongly warn that std::string overruns its own buffer (GCC bug 105651).
  $<$<CXX_COMPILER_ID:GNU>:-Wno-array-bounds;-Wno-stringop-overflow>)
if(HOLDFAST_SANITIZE)
  target_compile_definitions(holdfast_test_main PUBLIC HOLDFAST_HAS_SANITIZER)
elseif(CMAKE_BUILD_TYPE STREQUAL RelWithDebInfo)
  target_compile_options(holdfast_test_main PUBLIC -g0)
endif()
# These checks of UBSan double the time that it takes to compile a test. They stay on in the
# modules; in the tests' own code, AddressSanitizer finds most of the same errors.
if(HOLDFAST_SANITIZE MATCHES undefined)
  target_compile_options(holdfast_test_main PUBLIC -fno-sanitize=null,alignment,object-size,vptr)
endif()

# holdfast_tests(NAME [OPTIMIZED] FOLDERS folders… MODULES modules…)
#
# Defines the program NAME_tests with the files in and below these folders, and registers each test
# with CTest, with its folder as its label. test_FOLDER is a link that runs one folder's tests.
# OPTIMIZED is for tests that compute much in their own code.
function(holdfast_tests name)
  cmake_parse_arguments(ARG "OPTIMIZED" "" "FOLDERS;MODULES" ${ARGN})
  set(program ${name}_tests)
  add_executable(${program})
  set_target_properties(${program} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  target_link_libraries(${program} PRIVATE holdfast_test_main)
  # The linker keeps the first copy of each inline function. Options come before the tests' object, so
  # the modules keep their optimized copies, with which they run more than twice as fast.
  foreach(module IN LISTS ARG_MODULES)
    target_link_libraries(${program} PRIVATE holdfast::${module})
    holdfast_library_of(${module} library)
    target_link_options(${program} PRIVATE
      "SHELL:-Wl,--whole-archive '$<TARGET_FILE:${library}>' -Wl,--no-whole-archive")
  endforeach()
  # The own code of most tests takes much longer to optimize than to run.
  if(ARG_OPTIMIZED AND name MATCHES ${HOLDFAST_OPTIMIZED})
    target_compile_options(${program} PRIVATE -O1)
  elseif(NOT CMAKE_CXX_FLAGS_DEBUG MATCHES -O0)
    target_compile_options(${program} PRIVATE -O$<BOOL:${ARG_OPTIMIZED}>)
  endif()
  foreach(folder IN LISTS ARG_FOLDERS)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp)
    target_sources(${program} PRIVATE ${sources})
    holdfast_unit(${name} ${sources})
    file(CREATE_LINK ${program} ${CMAKE_CURRENT_BINARY_DIR}/test_${folder} SYMBOLIC)
    add_custom_target(test_${folder})
    add_dependencies(test_${folder} ${program})
    gtest_discover_tests(${program} TEST_FILTER test_${folder} TEST_PREFIX "${folder}/"
      DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 300 PROPERTIES TIMEOUT 3600 LABELS ${folder})
  endforeach()
endfunction()

set(simulated kv collection script raft storage wire replica frontend node client lincheck sim toolsim)
# The tests of `base` come last, because their private names are visible in all other namespaces.
holdfast_tests(parts     FOLDERS json collection resp script wire health tls client explore search base
                         MODULES json collection script raft explore wire health client search)
holdfast_tests(kv        FOLDERS kv MODULES kv collection script)
holdfast_tests(raft      FOLDERS raft MODULES raft OPTIMIZED)
holdfast_tests(replica   FOLDERS replica lincheck MODULES kv raft replica lincheck OPTIMIZED)
holdfast_tests(node      FOLDERS storage frontend node sim toolsim tools server
                         MODULES ${simulated} server)
holdfast_tests(programs  FOLDERS scenarios commands cli bench
                         MODULES ${simulated} scenarios cli commands)
holdfast_use_jemalloc(node_tests)
# Raft's scripts show messages as the explorer does. Its whole library may need the simulator.
target_sources(raft_tests PRIVATE ${CMAKE_SOURCE_DIR}/lab/explore/message_text.cpp)
target_include_directories(raft_tests PRIVATE ${CMAKE_SOURCE_DIR}/lab)
target_include_directories(kv_tests PRIVATE ${CMAKE_SOURCE_DIR}/bench ${CMAKE_SOURCE_DIR}/lab)
target_include_directories(programs_tests PRIVATE ${CMAKE_SOURCE_DIR}/bench)

# The tests in Python. scripts/test does not use these entries, but runs all suites side by side.
file(GLOB suites CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*_test.py)
list(TRANSFORM suites REPLACE /.* "")
list(REMOVE_DUPLICATES suites)
list(REMOVE_ITEM suites machines)
foreach(suite IN LISTS suites)
  add_test(NAME ${suite}/all
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run $<TARGET_FILE:holdfast> ${CMAKE_CURRENT_SOURCE_DIR}/${suite})
  set_tests_properties(${suite}/all PROPERTIES LABELS "${suite};python" TIMEOUT 3600 RUN_SERIAL TRUE
    SKIP_REGULAR_EXPRESSION "tests: 0 passed, 0 failed, [1-9]")
endforeach()

# tests/failover runs the C++ client through this program.
add_executable(clerk_driver failover/clerk_driver.cpp)
target_link_libraries(clerk_driver PRIVATE holdfast::client holdfast_flags)

# Tests of the HTML pages that holdfast-lab writes, in a headless Chromium.
add_executable(make_timeline pages/make_timeline.cpp)
target_include_directories(make_timeline PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(make_timeline PRIVATE holdfast::sim holdfast_flags)
target_compile_options(make_timeline PRIVATE -O0)
find_program(HOLDFAST_NODE node)
find_program(HOLDFAST_CHROMIUM NAMES chromium)
foreach(page timeline check)
  add_test(NAME pages/${page}
    COMMAND ${HOLDFAST_NODE} --test ${CMAKE_CURRENT_SOURCE_DIR}/pages/${page}_test.mjs)
  set_tests_properties(pages/${page} PROPERTIES LABELS pages COST 1 TIMEOUT 900
    ENVIRONMENT "MAKE_TIMELINE=$<TARGET_FILE:make_timeline>;HOLDFAST_LAB=$<TARGET_FILE:holdfast-lab>;CHROMIUM=${HOLDFAST_CHROMIUM}")
  if(NOT HOLDFAST_NODE OR NOT HOLDFAST_CHROMIUM)
    set_tests_properties(pages/${page} PROPERTIES DISABLED TRUE)
  endif()
endforeach()

# Tests with bugs that are compiled in on purpose. Each bug must be found.
if(HOLDFAST_PLANTED_BUGS)
  holdfast_tests(planted FOLDERS planted MODULES ${simulated} explore scenarios OPTIMIZED)
  target_sources(planted_tests PRIVATE raft/storm.cpp raft/storm_checks.cpp raft/script.cpp
                                       raft/script_messages.cpp kv/snapshots.cpp)
endif()
