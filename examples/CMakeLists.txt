# A replicated counter that uses only holdfast::raft.
add_executable(counter counter.cpp)
target_link_libraries(counter PRIVATE holdfast::raft holdfast_flags)
if(HOLDFAST_TESTS)
  add_test(NAME example/counter COMMAND counter)
  set_tests_properties(example/counter PROPERTIES LABELS example)
endif()

# A client of a running cluster. tests/packages/installed_test.py builds it outside this project.
add_executable(clerk EXCLUDE_FROM_ALL clerk.cpp)
target_link_libraries(clerk PRIVATE holdfast::client holdfast_flags)
