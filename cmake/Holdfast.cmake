# Compiler settings, and the functions with which CMakeLists.txt defines its targets: a library for
# each folder of src/ and lab/.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)

include(CMakeDependentOption)
cmake_dependent_option(HOLDFAST_CLIENT_ONLY "Build only the C++ client" OFF PROJECT_IS_TOP_LEVEL ON)
option(HOLDFAST_WERROR "Treat the compiler's warnings as errors" OFF)
option(HOLDFAST_PREFER_CLANG "Compile with Clang 22 if it is installed" OFF)
option(HOLDFAST_TESTS "Build the tests" ON)
option(HOLDFAST_PLANTED_BUGS "Compile in bugs that can be switched on, to test the tests" OFF)
option(HOLDFAST_FUZZ "Build the programs of fuzz/; needs clang" OFF)
set(HOLDFAST_OPTIMIZED "^$" CACHE STRING "A regular expression for the modules that are compiled with -O1")
set(HOLDFAST_SANITIZE "" CACHE STRING "Sanitizers for -fsanitize=, e.g. address,undefined or thread")

# A project that includes Holdfast makes these choices itself.
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo)
  endif()
  # The linker stays the compiler's own. mold saves a second for each program, but before 2.4 it now
  # and then writes one that the loader refuses, depending on the size of the code (its issue 1151).
endif()

include(${CMAKE_CURRENT_LIST_DIR}/Mutants.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/Units.cmake)

add_library(holdfast_flags INTERFACE)
target_compile_options(holdfast_flags INTERFACE
  # Replicas must compute alike on all processors.
  -ffp-contract=off -fsigned-char
  -Wall -Wextra -Wconversion -Wshadow $<$<BOOL:${HOLDFAST_WERROR}>:-Werror> -fno-omit-frame-pointer
  # Without optimization, libstdc++ would add its assertions, which slow down both the compiler and the program.
  -D_GLIBCXX_NO_ASSERTIONS
  # A libstdc++ that was built for an old glibc, as conda-forge's is, times the waits of condition variables by the wall
  # clock. If that clock were set back, they would last that much longer.
  -D_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1
  # Debian's Boost and Abseil include <ciso646>, which has a #warning.
  -Wno-cpp
  # GCC warns of the destructors of alternatives that a std::variant does not hold.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>
  # Fields that an initializer leaves out have defaults. GCC warns only of those without one.
  $<$<CXX_COMPILER_ID:Clang>:-Wno-missing-designated-field-initializers>
  # Clang's -Wconversion includes this warning, GCC's does not.
  $<$<CXX_COMPILER_ID:Clang>:-Wno-sign-conversion>)
# GCC would copy and clear memory with `rep` instructions, which are slow to start, or with plain loops.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  target_compile_options(holdfast_flags INTERFACE -mstringop-strategy=libcall)
endif()
if(HOLDFAST_SANITIZE)
  add_compile_options(-fsanitize=${HOLDFAST_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${HOLDFAST_SANITIZE})
  if(HOLDFAST_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC's ThreadSanitizer does not support std::atomic_thread_fence, which Asio uses, and GCC
    # warns of that. No race can be missed by it. A false one could be reported where only a fence
    # orders two accesses, but the mutex of Asio's queue orders its handlers as well.
    target_compile_options(holdfast_flags INTERFACE -Wno-tsan)
  endif()
endif()

# holdfast_module(NAME [LAB] DEPENDS folders… LINK libraries… [APART rooms…])
#
# Defines the library holdfast::NAME with the files in and below src/NAME, or lab/NAME with LAB. A
# folder with headers only becomes an interface library.
#
# The files are one unit (see Units.cmake), except for the rooms that are APART, which change often.
function(holdfast_module name)
  cmake_parse_arguments(ARG "LAB" "" "DEPENDS;LINK;APART" ${ARGN})
  list(TRANSFORM ARG_DEPENDS PREPEND holdfast::)
  set(root ${HOLDFAST_SRC})
  if(ARG_LAB)
    set(root ${PROJECT_SOURCE_DIR}/lab)
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${root}/${name}/*.cpp)
  if(sources)
    add_library(holdfast_${name} STATIC ${sources})
    set_target_properties(holdfast_${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
    holdfast_unit(${name} ${sources})
    foreach(room IN LISTS ARG_APART)
      file(GLOB_RECURSE sources ${root}/${name}/${room}/*.cpp)
      holdfast_unit(${room} ${sources})
    endforeach()
    set(scope PUBLIC)
    target_link_libraries(holdfast_${name} PRIVATE $<BUILD_INTERFACE:holdfast_flags>)
    if(name MATCHES ${HOLDFAST_OPTIMIZED})
      # These checks are cheap only in optimized code.
      target_compile_options(holdfast_${name} PRIVATE -O1 -D_GLIBCXX_ASSERTIONS)
    endif()
  else()
    add_library(holdfast_${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  add_library(holdfast::${name} ALIAS holdfast_${name})
  target_include_directories(holdfast_${name} ${scope} $<BUILD_INTERFACE:${root}>)
  target_link_libraries(holdfast_${name} ${scope} ${ARG_DEPENDS} ${ARG_LINK})
endfunction()

# holdfast_not_in_client(FILE…)
#
# Names files that need libraries which the C++ client does not need. They get an object file of
# their own, so that the linker leaves them out of a program that only uses the client.
function(holdfast_not_in_client)
  list(TRANSFORM ARGN PREPEND ${HOLDFAST_SRC}/)
  set_source_files_properties(${ARGN} PROPERTIES
    UNITY_GROUP not_in_client HEADER_FILE_ONLY ${HOLDFAST_CLIENT_ONLY})
endfunction()

# holdfast_lua_library(NAME FILE [further lists of symbols…])
#
# Defines the library lua::NAME: a copy of the installed static library FILE that calls the functions
# of src/script/libc.cpp instead of some of the C library. On arm64, the copy also computes with
# floating-point numbers as on x86-64.
function(holdfast_lua_library name file)
  set(symbols ${PROJECT_SOURCE_DIR}/src/script/libc_symbols.txt ${ARGN})
  list(TRANSFORM symbols PREPEND --redefine-syms= OUTPUT_VARIABLE options)
  set(copy ${CMAKE_BINARY_DIR}/lua/${file})
  set(draft ${CMAKE_BINARY_DIR}/lua/draft.a)
  find_library(HOLDFAST_LUA_${name} ${file} REQUIRED)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lua)
  execute_process(COMMAND ${CMAKE_OBJCOPY} ${options} ${HOLDFAST_LUA_${name}} ${draft}
                  COMMAND_ERROR_IS_FATAL ANY)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
    set(rewriter ${PROJECT_SOURCE_DIR}/cmake/arm64/rewrite_lua.py)
    find_program(HOLDFAST_PYTHON python3 REQUIRED)
    execute_process(COMMAND ${HOLDFAST_PYTHON} ${rewriter} aarch64-linux-gnu- ${draft}
                    COMMAND_ERROR_IS_FATAL ANY)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
                 ${rewriter} ${PROJECT_SOURCE_DIR}/cmake/arm64/x86_floats.s)
  endif()
  # A newer time of the file would link all programs again.
  file(COPY_FILE ${draft} ${copy} ONLY_IF_DIFFERENT)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${symbols})
  add_library(lua::${name} STATIC IMPORTED)
  set_target_properties(lua::${name} PROPERTIES
    IMPORTED_LOCATION ${copy} INTERFACE_LINK_LIBRARIES holdfast_script)
endfunction()

# holdfast_use_jemalloc(PROGRAM)
#
# Makes jemalloc the allocator of the program, unless a sanitizer brings its own. It is linked as a
# shared library, so that LD_PRELOAD can replace it. See src/server/heap.hpp.
function(holdfast_use_jemalloc program)
  if(NOT HOLDFAST_SANITIZE)
    target_link_libraries(${program} PRIVATE PkgConfig::jemalloc)
    target_link_options(${program} PRIVATE LINKER:--export-dynamic-symbol=malloc_conf)
  endif()
endfunction()

# holdfast_page(MODULE PAGE NAME)
#
# Embeds the HTML page PAGE in the folder of MODULE, with its scripts and styles, as the constant
# holdfast::MODULE::NAME.
function(holdfast_page module page name)
  file(GLOB source ${PROJECT_SOURCE_DIR}/src/${module}/${page} ${PROJECT_SOURCE_DIR}/lab/${module}/${page})
  set(output ${CMAKE_BINARY_DIR}/pages/${module}_${name}.cpp)
  get_filename_component(folder ${source} DIRECTORY)
  file(GLOB parts CONFIGURE_DEPENDS ${folder}/*.html ${folder}/*.js ${folder}/*.css
    ${PROJECT_SOURCE_DIR}/lab/page/*)
  add_custom_command(OUTPUT ${output}
    COMMAND ${CMAKE_COMMAND} -DPAGE=${source} -DNAMESPACE=holdfast::${module} -DNAME=${name}
            -DOUTPUT=${output} -P ${PROJECT_SOURCE_DIR}/cmake/EmbedPage.cmake
    DEPENDS ${parts} ${PROJECT_SOURCE_DIR}/cmake/EmbedPage.cmake)
  target_sources(holdfast_${module} PRIVATE ${output})
endfunction()
