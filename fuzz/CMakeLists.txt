# Programs for libFuzzer. They need clang and a separate build:
#
#   cmake --preset fuzz
#   ninja -C build/fuzz fuzz_commands
#   build/fuzz/fuzz/fuzz_commands -max_total_time=300 -max_len=1024 NEW_FOLDER fuzz/corpus/commands
#
# scripts/fuzz does this for all of them.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  message(FATAL_ERROR "HOLDFAST_FUZZ needs clang; see fuzz/CMakeLists.txt")
endif()

find_package(GTest REQUIRED)

function(holdfast_fuzz name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  list(TRANSFORM ARG_LINK PREPEND holdfast::)
  add_executable(fuzz_${name} ${ARG_SOURCES})
  target_include_directories(fuzz_${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests)
  target_link_libraries(fuzz_${name} PRIVATE ${ARG_LINK} holdfast_flags)
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
endfunction()

holdfast_fuzz(lincheck LINK lincheck
  SOURCES lincheck_fuzz.cpp ${CMAKE_SOURCE_DIR}/tests/lincheck/brute_force.cpp)
holdfast_fuzz(requests LINK resp SOURCES requests_fuzz.cpp)
holdfast_fuzz(frames LINK wire SOURCES frames_fuzz.cpp)
holdfast_fuzz(tls LINK tls SOURCES tls_fuzz.cpp)
holdfast_fuzz(users LINK kv SOURCES users_fuzz.cpp)
holdfast_fuzz(values LINK kv SOURCES values_fuzz.cpp)
holdfast_fuzz(json LINK json SOURCES json_fuzz.cpp)
holdfast_fuzz(queries LINK search SOURCES queries_fuzz.cpp)
holdfast_fuzz(rdb LINK tools SOURCES rdb_fuzz.cpp)
holdfast_fuzz(aof LINK tools SOURCES aof_fuzz.cpp)
holdfast_fuzz(archive LINK tools SOURCES archive_fuzz.cpp)
holdfast_fuzz(settings LINK cli SOURCES settings_fuzz.cpp)
holdfast_fuzz(http LINK server SOURCES http_fuzz.cpp)
# Uses the simulated node of the frontend tests.
holdfast_fuzz(commands LINK frontend SOURCES commands_fuzz.cpp)
target_link_libraries(fuzz_commands PRIVATE GTest::gtest)
holdfast_fuzz(channel LINK node SOURCES channel_fuzz.cpp)
target_link_libraries(fuzz_channel PRIVATE GTest::gtest)
holdfast_fuzz(scripts LINK kv SOURCES scripts_fuzz.cpp)
target_link_libraries(fuzz_scripts PRIVATE GTest::gtest)
