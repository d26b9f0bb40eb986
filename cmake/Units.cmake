# Groups source files into unity builds, and lets clones of the repository share ccache's results.
#
# Most compile time goes into headers and templates, which each translation unit compiles again. So a few large units
# take much less CPU time than many small ones. In exchange, fewer cores can work at once, and a change recompiles more.

option(HOLDFAST_LARGE_UNITS "Compile each module and each test program as one unit, instead of each room" ON)
set(HOLDFAST_JOINED "" CACHE STRING "Modules that share a unit, such as server+cli;replica+node")

if(PROJECT_IS_TOP_LEVEL)
  # Huge pages make Clang faster.
  set(CMAKE_CXX_COMPILER_LAUNCHER env GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
  find_program(HOLDFAST_CCACHE ccache)
  if(HOLDFAST_CCACHE AND NOT HOLDFAST_COVERAGE AND NOT HOLDFAST_TUNING)
    # For cache hits across clones, no object file or compile definition may contain the clone's path.
    list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
         ${HOLDFAST_CCACHE})
    add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)
  endif()
  # Limit the number of parallel compilers by memory, because a large unit needs up to 3 GB.
  cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  math(EXPR compilers "1 + (${memory_mib} - 1024) / 3072")
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${compilers})
  set(CMAKE_JOB_POOL_COMPILE compilers)
endif()

# holdfast_unit(NAME FILE…)
#
# Puts the files into the unity group NAME or, without HOLDFAST_LARGE_UNITS, into one group per directory. No two files
# of a group may define the same file-local name in one namespace.
function(holdfast_unit name)
  foreach(source IN LISTS ARGN)
    if(NOT HOLDFAST_LARGE_UNITS)
      cmake_path(GET source PARENT_PATH room)
      cmake_path(RELATIVE_PATH room)
      string(MAKE_C_IDENTIFIER ${room} name)
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${name})
  endforeach()
endfunction()

# Merges the modules of each group in HOLDFAST_JOINED. The group's last module compiles all of its sources, with that
# module's options. The other modules become empty libraries.
function(holdfast_join_modules)
  set(nothing ${PROJECT_BINARY_DIR}/nothing.cpp)
  file(CONFIGURE OUTPUT ${nothing} CONTENT "")
  foreach(group IN LISTS HOLDFAST_JOINED)
    string(REPLACE + ";" modules ${group})
    list(TRANSFORM modules PREPEND holdfast_)
    set(joined "")
    foreach(module IN LISTS modules)
      get_target_property(sources ${module} SOURCES)
      list(APPEND joined ${sources})
    endforeach()
    list(POP_BACK modules last)
    foreach(module IN LISTS modules)
      set_target_properties(${module} PROPERTIES SOURCES ${nothing})
      target_link_libraries(${module} INTERFACE $<LINK_ONLY:${last}>)
    endforeach()
    target_link_libraries(${last} PRIVATE ${modules})
    set_target_properties(${last} PROPERTIES SOURCES "${joined}")
    # Keep generated files, such as commit.cpp, out of the joined unit. They change often, and each change would
    # recompile the whole unit.
    list(FILTER joined EXCLUDE REGEX "/(commit|pages/[^/]+)\\.cpp$")
    holdfast_unit(joined ${joined})
  endforeach()
endfunction()

# Sets the variable RESULT to the target that has the code of MODULE.
function(holdfast_library_of module result)
  foreach(group IN LISTS HOLDFAST_JOINED)
    string(REPLACE + ";" modules ${group})
    if(module IN_LIST modules)
      list(GET modules -1 module)
    endif()
  endforeach()
  set(${result} holdfast_${module} PARENT_SCOPE)
endfunction()
