# Sets HOLDFAST_SRC to the folder from which the product is compiled. That is src/, except with
# HOLDFAST_PLANTED_BUGS: then it is a copy of src/ to which the mutants of lab/mutants are applied.

set(HOLDFAST_SRC ${PROJECT_SOURCE_DIR}/src)
if(HOLDFAST_PLANTED_BUGS)
  set(mutator ${PROJECT_SOURCE_DIR}/scripts/mutants)
  execute_process(COMMAND ${mutator} apply ${PROJECT_BINARY_DIR} COMMAND_ERROR_IS_FATAL ANY)
  # After a change of any of these files, the next build runs CMake again, which updates the copy.
  file(GLOB_RECURSE originals CONFIGURE_DEPENDS ${HOLDFAST_SRC}/* ${PROJECT_SOURCE_DIR}/lab/mutants/*)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${mutator} ${originals})
  set(HOLDFAST_SRC ${PROJECT_BINARY_DIR}/mutated/src)
  # The mutated files include the lab's list of bugs.
  include_directories(${PROJECT_SOURCE_DIR}/lab)
endif()
