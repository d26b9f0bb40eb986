# find_package(holdfast) reads this file. It defines the target holdfast::client.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(OpenSSL 3)
include(${CMAKE_CURRENT_LIST_DIR}/holdfast-targets.cmake)
