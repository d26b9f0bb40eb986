# Benchmarks. Those that use Google Benchmark are built only if it is installed.
add_executable(bench_failover failover_bench.cpp)
target_compile_definitions(bench_failover PRIVATE HOLDFAST_BINARY="$<TARGET_FILE:holdfast>")
target_link_libraries(bench_failover PRIVATE holdfast::cli holdfast_flags)
add_dependencies(bench_failover holdfast)
set_target_properties(bench_failover PROPERTIES EXCLUDE_FROM_ALL ON)

add_executable(bench_script script_bench.cpp)
target_link_libraries(bench_script PRIVATE holdfast::script holdfast_flags)
set_target_properties(bench_script PROPERTIES EXCLUDE_FROM_ALL ON)

# The load generator of scripts/bench and bench/train. Its test is tests/bench/load_test.py.
add_executable(bench_load load/main.cpp load/load.cpp load/client.cpp load/resp_dialogue.cpp
                          load/command_dialogue.cpp)
target_include_directories(bench_load PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
# It takes only a header from the server, so it can be built without the server.
target_link_libraries(bench_load PRIVATE holdfast::resp holdfast_flags Boost::boost Threads::Threads
                                         fmt::fmt CLI11::CLI11)
set_target_properties(bench_load PROPERTIES UNITY_BUILD ON)
pkg_check_modules(nghttp2 QUIET IMPORTED_TARGET libnghttp2)
if(nghttp2_FOUND)
  target_sources(bench_load PRIVATE load/etcd_dialogue.cpp)
  target_compile_definitions(bench_load PRIVATE HOLDFAST_HAS_NGHTTP2)
  target_link_libraries(bench_load PRIVATE PkgConfig::nghttp2)
endif()

# The floor and the delaying relay of scripts/bench. Their test is tests/bench/run_test.py.
foreach(name floor relay)
  add_executable(bench_${name} floor/${name}.cpp)
  target_include_directories(bench_${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_link_libraries(bench_${name} PRIVATE holdfast_flags Threads::Threads)
endforeach()

# A library with which scripts/bench counts allocations and copies. Sanitizers replace the same
# functions, so it can't be used together with them.
if(NOT HOLDFAST_SANITIZE)
  add_library(bench_counts MODULE counts/counts.cpp)
  target_link_libraries(bench_counts PRIVATE holdfast_flags ${CMAKE_DL_LIBS})
  # The library defines memcpy, so the compiler must not turn loops in it into calls of memcpy.
  target_compile_options(bench_counts PRIVATE -fno-builtin)
endif()

find_package(benchmark QUIET)
if(NOT benchmark_FOUND)
  return()
endif()

# Shares the code that generates histories with the tests.
add_executable(bench_lincheck lincheck_bench.cpp
  ${CMAKE_SOURCE_DIR}/tests/lincheck/client_history.cpp)
target_include_directories(bench_lincheck PRIVATE ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(bench_lincheck PRIVATE holdfast::lincheck holdfast_flags benchmark::benchmark)
set_target_properties(bench_lincheck PROPERTIES EXCLUDE_FROM_ALL ON)

add_executable(bench_sim sim_bench.cpp)
target_link_libraries(bench_sim PRIVATE holdfast::sim holdfast_flags benchmark::benchmark)
set_target_properties(bench_sim PROPERTIES EXCLUDE_FROM_ALL ON)

add_executable(bench_collection collection_bench.cpp)
target_link_libraries(bench_collection PRIVATE holdfast::collection holdfast_flags
                                               benchmark::benchmark)
set_target_properties(bench_collection PROPERTIES EXCLUDE_FROM_ALL ON)

add_executable(bench_kv_copy kv_copy_bench.cpp)
target_link_libraries(bench_kv_copy PRIVATE holdfast::kv holdfast_flags benchmark::benchmark)
set_target_properties(bench_kv_copy PROPERTIES EXCLUDE_FROM_ALL ON)

add_executable(bench_commands commands_bench.cpp)
target_link_libraries(bench_commands PRIVATE holdfast::kv holdfast_flags benchmark::benchmark)
set_target_properties(bench_commands PROPERTIES EXCLUDE_FROM_ALL ON)

add_executable(bench_keyspace keyspace_bench.cpp)
target_link_libraries(bench_keyspace PRIVATE holdfast::kv holdfast_flags benchmark::benchmark)
set_target_properties(bench_keyspace PROPERTIES EXCLUDE_FROM_ALL ON)

add_executable(bench_stations stations_bench.cpp core_bench.cpp)
target_link_libraries(bench_stations PRIVATE holdfast::kv holdfast::raft holdfast::resp
  holdfast::storage holdfast::wire holdfast_flags benchmark::benchmark)
set_target_properties(bench_stations PROPERTIES EXCLUDE_FROM_ALL ON)

pkg_check_modules(liburing QUIET IMPORTED_TARGET liburing)
if(liburing_FOUND)
  add_executable(bench_sync sync_bench.cpp)
  target_link_libraries(bench_sync PRIVATE holdfast_flags benchmark::benchmark PkgConfig::liburing)
  set_target_properties(bench_sync PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
