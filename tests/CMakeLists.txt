find_package(GTest REQUIRED)
include(GoogleTest)

holdfast_test(base     base)
holdfast_test(raft     OPTIMIZED raft)
holdfast_test(storage  storage sim APART snapshot/snapshot_damage_test.cpp)
holdfast_test(collection ALONE collection)
holdfast_test(kv       kv APART acl/users_test.cpp commands/waiting_commands_test.cpp core/value_test.cpp
                                snapshots.cpp)
holdfast_test(resp     ALONE resp)
holdfast_test(script   script)
holdfast_test(wire     wire)
holdfast_test(health   health)
holdfast_test(replica  OPTIMIZED replica)
holdfast_test(frontend frontend APART statistics_test.cpp)
holdfast_test(tls      tls)
holdfast_test(client   client)
holdfast_test(lincheck OPTIMIZED lincheck)
holdfast_test(explore  explore)
holdfast_test(sim      sim)
holdfast_test(scenarios scenarios)
holdfast_test(toolsim  toolsim)
holdfast_test(commands commands)
holdfast_test(node     node)
holdfast_test(server   server)
holdfast_test(tools    tools sim)
holdfast_test(cli      cli sim)
holdfast_test(e2e      cli lincheck)
holdfast_use_jemalloc(test_server)
target_compile_definitions(test_resp PRIVATE HOLDFAST_DOCS="${CMAKE_SOURCE_DIR}/docs")

# Tests of the tools that scripts/bench uses.
holdfast_test(bench base)
target_include_directories(test_bench PRIVATE ${CMAKE_SOURCE_DIR}/bench)
add_test(NAME bench/report COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bench/report_test.py)
set_tests_properties(bench/report PROPERTIES LABELS bench)
add_test(NAME bench/load COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bench/load_test.py
  $<TARGET_FILE:holdfast> $<TARGET_FILE:bench_load>)
set_tests_properties(bench/load PROPERTIES LABELS bench TIMEOUT 120)
add_test(NAME bench/run COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bench/run_test.py
  $<TARGET_FILE:holdfast> $<TARGET_FILE_DIR:bench_load>)
set_tests_properties(bench/run PROPERTIES LABELS bench TIMEOUT 600)

# Tests of what `cmake --install` installs. Other projects can't link a client with sanitizers.
if(NOT HOLDFAST_SANITIZE)
  add_test(NAME packages/installed
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/packages/installed_test.py --build ${CMAKE_BINARY_DIR})
  set_tests_properties(packages/installed PROPERTIES LABELS cli TIMEOUT 300)
endif()

add_test(NAME packages/check_release COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/packages/check_release_test.py)
set_tests_properties(packages/check_release PROPERTIES LABELS packages TIMEOUT 300)

add_test(NAME lint/selection COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint/selection_test.py)
set_tests_properties(lint/selection PROPERTIES LABELS lint)

# Tests with Redis clients, comparisons with redis-server, and the commands that the documentation
# shows. Each uses the whole machine.
foreach(program clients differential docs)
  add_test(NAME ${program}/all
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${program}/run $<TARGET_FILE:holdfast>)
  set_tests_properties(${program}/all PROPERTIES LABELS ${program} TIMEOUT 600 RUN_SERIAL TRUE)
endforeach()

add_test(NAME moving_in/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/moving_in/run $<TARGET_FILE:holdfast>)
set_tests_properties(moving_in/all PROPERTIES LABELS moving_in TIMEOUT 1200)

# Tests with the folders, backups and names that the releases have stored.
add_test(NAME releases/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/releases/run $<TARGET_FILE:holdfast>)
set_tests_properties(releases/all PROPERTIES LABELS releases TIMEOUT 600)

# Tests of backups in pipes, of exports, and of archives.
add_test(NAME backup/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/backup/run $<TARGET_FILE:holdfast>)
set_tests_properties(backup/all PROPERTIES LABELS backup TIMEOUT 600)

# Tests of the administrative commands: beside another cluster or a node that hangs, and run twice.
add_test(NAME admin/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/admin/run $<TARGET_FILE:holdfast>)
set_tests_properties(admin/all PROPERTIES LABELS e2e TIMEOUT 600)

# Tests of stores with several shards: their clients, and all tools.
add_test(NAME shards/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/shards/run $<TARGET_FILE:holdfast>)
set_tests_properties(shards/all PROPERTIES LABELS shards TIMEOUT 900)

# Tests of settings: their sources, CONFIG, --check, the Unix socket, and the package's file.
add_test(NAME settings/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/settings/run $<TARGET_FILE:holdfast>)
set_tests_properties(settings/all PROPERTIES LABELS e2e TIMEOUT 600)

# Tests of the HTTP port and the doctor, also with Prometheus and Chromium.
add_test(NAME monitoring/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/monitoring/run $<TARGET_FILE:holdfast>)
set_tests_properties(monitoring/all PROPERTIES LABELS monitoring TIMEOUT 600)

# The Helm chart in a real control plane. It is skipped unless Helm and Kubernetes are installed.
add_test(NAME kubernetes/all COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/run $<TARGET_FILE:holdfast>)
set_tests_properties(kubernetes/all PROPERTIES LABELS kubernetes TIMEOUT 1800 SKIP_RETURN_CODE 77)

# Tests with an earlier version, which is built first.
add_test(NAME upgrade/all
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/upgrade/run $<TARGET_FILE:holdfast>)
set_tests_properties(upgrade/all PROPERTIES LABELS upgrade TIMEOUT 3600 RUN_SERIAL TRUE
  SKIP_REGULAR_EXPRESSION "upgrade: 0 passed, 0 failed")

# Tests of the HTML pages that holdfast-lab writes, in a headless Chromium.
add_executable(make_timeline pages/make_timeline.cpp)
target_include_directories(make_timeline PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(make_timeline PRIVATE holdfast::sim holdfast_flags)
find_program(HOLDFAST_NODE NAMES node nodejs)
find_program(HOLDFAST_CHROMIUM NAMES chromium)
foreach(page timeline check)
  add_test(NAME pages/${page}
    COMMAND ${HOLDFAST_NODE} --test ${CMAKE_CURRENT_SOURCE_DIR}/pages/${page}_test.mjs)
  set_tests_properties(pages/${page} PROPERTIES LABELS pages TIMEOUT 900
    ENVIRONMENT "MAKE_TIMELINE=$<TARGET_FILE:make_timeline>;HOLDFAST_LAB=$<TARGET_FILE:holdfast-lab>;CHROMIUM=${HOLDFAST_CHROMIUM}")
  if(NOT HOLDFAST_NODE OR NOT HOLDFAST_CHROMIUM)
    set_tests_properties(pages/${page} PROPERTIES DISABLED TRUE)
  endif()
endforeach()

# These are the tests of add_test(), each of which is a whole suite. CTest starts tests with a COST
# first, so that no long one runs alone at the end.
get_property(suites DIRECTORY PROPERTY TESTS)
set_tests_properties(${suites} PROPERTIES COST 1)

# Tests with bugs that are compiled in on purpose. Each bug must be found.
if(HOLDFAST_PLANTED_BUGS)
  holdfast_test(planted OPTIMIZED sim explore scenarios toolsim)
  target_sources(test_planted PRIVATE raft/storm.cpp raft/storm_checks.cpp raft/script.cpp
                                      raft/script_messages.cpp kv/snapshots.cpp)
endif()
