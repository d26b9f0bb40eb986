# Compares the work that requests are charged with their time. bench_script is another name for it.
add_executable(bench_work EXCLUDE_FROM_ALL work/main.cpp)
target_include_directories(bench_work PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(bench_work PRIVATE holdfast::kv holdfast_flags)
holdfast_use_jemalloc(bench_work)
add_custom_target(bench_script ${CMAKE_COMMAND} -E create_symlink bench_work bench_script)
add_dependencies(bench_script bench_work)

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

# The relay that delays the messages between nodes. Its test is tests/bench/run_test.py.
add_executable(bench_relay floor/relay.cpp)
target_include_directories(bench_relay PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(bench_relay PRIVATE holdfast_flags Threads::Threads)
