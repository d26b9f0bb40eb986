# Makes the C++ client, holdfast::client, usable by other projects: through FetchContent or
# add_subdirectory(), and through find_package(holdfast) after it was installed.

include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set(client_modules base resp tls client)
target_compile_features(holdfast_base PUBLIC cxx_std_23)
foreach(module IN LISTS client_modules)
  # Build with -fPIC for use in shared libraries. That alone would keep GCC from inlining exported functions, so also
  # pass -fno-semantic-interposition.
  set_target_properties(holdfast_${module} PROPERTIES
    POSITION_INDEPENDENT_CODE ON EXPORT_NAME ${module})
  target_compile_options(holdfast_${module} PRIVATE -fno-semantic-interposition)
endforeach()

if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

set(headers_folder ${CMAKE_INSTALL_INCLUDEDIR}/holdfast)
foreach(module IN LISTS client_modules)
  install(TARGETS holdfast_${module} EXPORT holdfast-targets
          ARCHIVE COMPONENT client INCLUDES DESTINATION ${headers_folder})
endforeach()

# Installs HEADER and, recursively, the headers of src/ that it includes.
function(holdfast_install_header header)
  get_property(installed GLOBAL PROPERTY HOLDFAST_INSTALLED_HEADERS)
  if(header IN_LIST installed)
    return()
  endif()
  set_property(GLOBAL APPEND PROPERTY HOLDFAST_INSTALLED_HEADERS ${header})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS src/${header})
  cmake_path(GET header PARENT_PATH module)
  install(FILES src/${header} DESTINATION ${headers_folder}/${module} COMPONENT client)
  file(STRINGS src/${header} includes REGEX "^#include \"")
  list(TRANSFORM includes REPLACE "^#include \"([^\"]+)\".*" "\\1")
  foreach(included IN LISTS includes)
    holdfast_install_header(${included})
  endforeach()
endfunction()
holdfast_install_header(client/clerk.hpp)

set(config_folder ${CMAKE_INSTALL_LIBDIR}/cmake/holdfast)
install(EXPORT holdfast-targets NAMESPACE holdfast:: DESTINATION ${config_folder} COMPONENT client)
# A program that follows the manual of one release works with the next, so accept a newer version.
write_basic_package_version_file(holdfast-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES cmake/holdfast-config.cmake ${PROJECT_BINARY_DIR}/holdfast-config-version.cmake
        DESTINATION ${config_folder} COMPONENT client)
