cmake_minimum_required(VERSION 4.4)

# Clang compiles in half the time of GCC. A folder keeps the compiler with which it was configured.
if(HOLDFAST_PREFER_CLANG AND NOT CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  find_program(HOLDFAST_CLANG clang++-22)
  if(HOLDFAST_CLANG)
    set(CMAKE_CXX_COMPILER ${HOLDFAST_CLANG})
  endif()
endif()
project(holdfast VERSION 0.8.0 LANGUAGES CXX)

include(cmake/Compiler.cmake)
include(cmake/Holdfast.cmake)

find_package(Threads REQUIRED)
find_package(OpenSSL 3 REQUIRED)

# The database, in src/. Each folder is a library and may include only the folders that it DEPENDS
# on: scripts/check-layers fails on any other include.
#
# The first four are the C++ client, which needs no other libraries than those above.
holdfast_module(base)
holdfast_module(resp     DEPENDS base)
holdfast_module(tls      DEPENDS base LINK OpenSSL::SSL)
holdfast_module(client   DEPENDS base resp tls LINK Threads::Threads)
holdfast_not_in_client(base/checksum.cpp base/extended.cpp base/rounded.cpp)
target_compile_definitions(holdfast_base PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
include(cmake/Client.cmake)
# Other projects can also embed Raft; see src/raft/README.md.
holdfast_module(raft     DEPENDS base)
if(HOLDFAST_CLIENT_ONLY)
  set_target_properties(holdfast_raft PROPERTIES EXCLUDE_FROM_ALL ON POSITION_INDEPENDENT_CODE ON)
  return()
endif()

find_package(absl REQUIRED)
set(Boost_USE_STATIC_LIBS ON)
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json url)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(codecs REQUIRED IMPORTED_TARGET zlib liblzma liblz4)
find_package(BZip2 REQUIRED)
pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET jemalloc)
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
pkg_check_modules(mpfr REQUIRED IMPORTED_TARGET mpfr)
pkg_check_modules(tomlplusplus REQUIRED IMPORTED_TARGET tomlplusplus)
# These are compiled in, so that a package finds the same words on every system.
find_library(HOLDFAST_STEMMER libstemmer.a REQUIRED)
find_library(HOLDFAST_UTF8PROC libutf8proc.a REQUIRED)

target_link_libraries(holdfast_base PUBLIC "$<BUILD_INTERFACE:PkgConfig::xxhash;PkgConfig::mpfr>")
holdfast_module(collection DEPENDS base)
holdfast_module(json     DEPENDS base collection LINK Boost::boost Boost::json PkgConfig::re2)
holdfast_module(search   DEPENDS base resp collection json LINK ${HOLDFAST_STEMMER} ${HOLDFAST_UTF8PROC})
holdfast_module(storage  DEPENDS base raft LINK PkgConfig::zstd fmt::fmt Threads::Threads)
holdfast_lua_library(lua   liblua5.1.a)
holdfast_lua_library(bitop liblua5.1-bitop.a)
holdfast_lua_library(cjson liblua5.1-cjson.a ${PROJECT_SOURCE_DIR}/src/script/cjson_symbols.txt)
holdfast_module(script   DEPENDS base resp
                         LINK lua::cjson lua::bitop lua::lua Boost::boost OpenSSL::Crypto fmt::fmt)
holdfast_module(kv       DEPENDS base resp script collection json search
                         LINK Boost::boost absl::btree absl::int128 fmt::fmt APART commands)
holdfast_module(health   DEPENDS base LINK Boost::boost fmt::fmt)
holdfast_module(wire     DEPENDS base raft)
holdfast_module(replica  DEPENDS base raft kv search storage resp wire LINK fmt::fmt)
holdfast_module(config   DEPENDS base kv replica tls LINK fmt::fmt)
holdfast_module(frontend DEPENDS base script kv resp replica config health search
                         LINK OpenSSL::Crypto fmt::fmt)
holdfast_module(node     DEPENDS base raft kv storage resp wire replica config frontend client tls health
                         LINK Boost::json absl::strings fmt::fmt)
holdfast_module(server   DEPENDS base raft kv storage resp wire replica frontend node client tls
                                 config health
                         LINK Boost::boost Boost::json fmt::fmt spdlog::spdlog Threads::Threads)
holdfast_page(server monitoring/page/page.html kStatusPage)
holdfast_module(tools    DEPENDS base raft kv storage resp replica client tls script collection health
                                 frontend json search
                         LINK Boost::boost Boost::json Boost::url fmt::fmt Threads::Threads PkgConfig::zstd
                              PkgConfig::codecs BZip2::BZip2 absl::strings absl::time OpenSSL::Crypto)
holdfast_module(cli      DEPENDS base raft kv storage resp wire replica frontend node client server
                                 tls script collection config health tools
                         LINK Boost::boost Boost::json Boost::url fmt::fmt spdlog::spdlog CLI11::CLI11
                              PkgConfig::tomlplusplus absl::strings Threads::Threads)
# See traversal.cpp, string_table.cpp, table_costs.cpp and inner_costs.cpp in src/script.
foreach(function luaH_next luaS_newlstr luaH_getnum luaH_setnum luaH_set luaH_getn luaT_gettm
                 luaC_step luaC_fullgc luaD_call lua_pcall lua_lessthan luaL_addlstring luaX_next
                 luaH_get luaK_concat luaK_infix luaF_findupval luaO_chunkid lua_getstack
                 luaH_getstr luaH_setstr luaF_getlocalname)
  target_link_options(holdfast_script INTERFACE LINKER:--wrap=${function})
endforeach()
# LLD would also wrap the calls within one of Lua's files. Scripts would then be charged differently,
# and those calls don't follow the calling convention.
target_link_options(holdfast_script INTERFACE -fuse-ld=bfd)
# With -O2, GCC uses vector instructions only in loops whose length it knows.
target_compile_options(holdfast_collection PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fvect-cost-model=dynamic>)
# Each command passes through these folders. GCC's budget for inlining is too small for their many
# short functions.
foreach(module collection kv resp replica frontend)
  target_compile_options(holdfast_${module} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=150>)
endforeach()
# The tests of these modules compute little, and optimizing code with sanitizers takes long.
if(HOLDFAST_SANITIZE MATCHES address AND NOT HOLDFAST_FUZZ)
  foreach(module health tls server tools cli)
    target_compile_options(holdfast_${module} PRIVATE -O0)
  endforeach()
endif()
# Asio's own code is compiled once, in server/net/asio.cpp.
target_compile_definitions(holdfast_server PUBLIC BOOST_ASIO_SEPARATE_COMPILATION
                                                  BOOST_ASIO_NO_DEPRECATED)
if(HOLDFAST_PLANTED_BUGS)
  target_compile_definitions(holdfast_base PUBLIC HOLDFAST_PLANTED_BUGS)
endif()
include(CheckLibraryExists)
check_library_exists("${xxhash_LINK_LIBRARIES}" XXH3_64bits_withSeed_dispatch "" XXHASH_HAS_DISPATCH)
find_file(XXHASH_DISPATCH_HEADER xxh_x86dispatch.h HINTS ${xxhash_INCLUDE_DIRS})
if(XXHASH_HAS_DISPATCH AND XXHASH_DISPATCH_HEADER)
  target_compile_definitions(holdfast_base PRIVATE HOLDFAST_XXHASH_DISPATCH)
endif()
add_custom_target(holdfast_commit BYPRODUCTS ${PROJECT_BINARY_DIR}/commit.cpp VERBATIM
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUTPUT=${PROJECT_BINARY_DIR}/commit.cpp
          -P ${PROJECT_SOURCE_DIR}/cmake/Commit.cmake)
target_sources(holdfast_cli PRIVATE ${PROJECT_BINARY_DIR}/commit.cpp)

add_executable(holdfast ${HOLDFAST_SRC}/main.cpp)
target_link_libraries(holdfast PRIVATE holdfast::cli)
holdfast_use_jemalloc(holdfast)

# The lab, in lab/: tools that try to break the database, in a program of their own.
holdfast_module(lincheck LAB DEPENDS base LINK Boost::boost Boost::json fmt::fmt)
holdfast_page(lincheck page/page.html kPage)
holdfast_module(explore  LAB DEPENDS base raft LINK Boost::boost)
holdfast_module(sim      LAB DEPENDS base raft kv storage resp wire replica health frontend node client tools lincheck
                         LINK Boost::boost Boost::json fmt::fmt)
holdfast_page(sim page/page.html kTimelinePage)
holdfast_module(toolsim  LAB DEPENDS base raft kv storage resp client tools lincheck sim
                         LINK fmt::fmt)
holdfast_module(scenarios LAB DEPENDS base raft kv storage resp client tools lincheck sim toolsim)
holdfast_module(commands LAB DEPENDS base lincheck explore sim scenarios toolsim
                         LINK fmt::fmt CLI11::CLI11)
target_compile_definitions(holdfast_commands PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")

add_executable(holdfast-lab lab/main.cpp)
target_link_libraries(holdfast-lab PRIVATE holdfast::commands)

set_target_properties(holdfast holdfast-lab PROPERTIES
                      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

holdfast_join_modules()
include(cmake/Tuning.cmake)
include(cmake/Coverage.cmake)
include(cmake/Install.cmake)

add_subdirectory(bench)
if(HOLDFAST_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(HOLDFAST_FUZZ)
  add_subdirectory(fuzz)
endif()
add_subdirectory(examples)
