# Install rules for everything but the C++ client, and the CPack settings for the packages.
#
# The components are `server`, `client` and `lab`. Two more, `deb` and `tarball`, have the files that
# only these packages get.

# The packages bundle some shared libraries. Use RPATH, because unlike RUNPATH it also applies to the dependencies of
# those libraries.
set(bundle_folder ${CMAKE_INSTALL_LIBDIR}/holdfast)
file(RELATIVE_PATH to_bundle /${CMAKE_INSTALL_BINDIR} /${bundle_folder})
set_target_properties(holdfast PROPERTIES
  INSTALL_RPATH $ORIGIN/${to_bundle} INSTALL_RPATH_USE_LINK_PATH ON BUILD_WITH_INSTALL_RPATH ON)
target_link_options(holdfast PRIVATE LINKER:--disable-new-dtags,-z,relro,-z,now)

# One file of each library that is compiled into the program, used to find its license notice for the packages.
set(compiled_in ${HOLDFAST_LUA_lua} ${HOLDFAST_LUA_bitop} ${HOLDFAST_LUA_cjson}
                ${Boost_CONFIG} ${absl_CONFIG} ${CLI11_CONFIG} ${HOLDFAST_STEMMER} ${HOLDFAST_UTF8PROC})
configure_file(cmake/InstallSteps.cmake.in InstallSteps.cmake @ONLY)

# holdfast_install_step(COMPONENT CALL [EXCLUDE_FROM_ALL]) calls a function of InstallSteps.cmake.in.
function(holdfast_install_step component call)
  install(CODE "include(\"${PROJECT_BINARY_DIR}/InstallSteps.cmake\")\n${call}"
          COMPONENT ${component} ${ARGN})
endfunction()

install(TARGETS holdfast COMPONENT server)
install(TARGETS holdfast-lab COMPONENT lab OPTIONAL)
holdfast_install_step(server "install_output(manual ${CMAKE_INSTALL_MANDIR}/man1/holdfast.1)")
holdfast_install_step(server
  "install_output(completion ${CMAKE_INSTALL_DATADIR}/bash-completion/completions/holdfast)")
# Derive the systemd template unit for additional shards from holdfast.service, with a directory per instance.
file(READ packaging/holdfast.service unit)
string(REPLACE "holdfast.toml\n" "holdfast.toml --instance %i\n" unit "${unit}")
string(REPLACE "key/value store\n" "key/value store, shard %i\n" unit "${unit}")
string(REPLACE "StateDirectory=holdfast\n" "StateDirectory=holdfast-%i\n" unit "${unit}")
string(REPLACE "/var/lib/holdfast." "/var/lib/holdfast-%i." unit "${unit}")
file(WRITE ${CMAKE_BINARY_DIR}/holdfast@.service "${unit}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS packaging/holdfast.service)
install(FILES packaging/holdfast.service ${CMAKE_BINARY_DIR}/holdfast@.service
              packaging/holdfast-archive.service packaging/holdfast-clock.service
              packaging/holdfast-backup.service packaging/holdfast-backup.timer
        DESTINATION lib/systemd/system COMPONENT server)
install(FILES packaging/holdfast.toml packaging/kubernetes.yaml packaging/monitoring/alerts.yml
              packaging/monitoring/dashboard.json packaging/holdfast.logrotate
        DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast COMPONENT server)
# The chart's alerts.yml is a symbolic link in the source tree, so install the real file in its place.
install(DIRECTORY packaging/chart DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast COMPONENT server
        PATTERN alerts.yml EXCLUDE)
install(FILES packaging/monitoring/alerts.yml DESTINATION ${CMAKE_INSTALL_DATADIR}/holdfast/chart
        COMPONENT server)
install(FILES README.md CHANGELOG.md DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT server OPTIONAL)
install(DIRECTORY docs examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT server
        PATTERN CMakeLists.txt EXCLUDE)
holdfast_install_step(server "mend_links()")

# The .deb uses Debian's libraries, but bundles those whose names change with each Debian release, so that it also
# installs on later releases. It also bundles GCC's runtime, because Debian's is too old.
holdfast_install_step(deb "bundle_libraries(ONLY \"^lib(fmt|spdlog|tomlplusplus|absl|re2|stdc|gcc_s)\")"
                      EXCLUDE_FROM_ALL)
holdfast_install_step(deb "compress_manual()" EXCLUDE_FROM_ALL)
# Install an empty /etc/holdfast, in which postinst creates the configuration file.
install(DIRECTORY DESTINATION /etc/holdfast COMPONENT deb EXCLUDE_FROM_ALL)
install(FILES packaging/holdfast.logrotate DESTINATION /etc/logrotate.d RENAME holdfast
        COMPONENT deb EXCLUDE_FROM_ALL)
holdfast_install_step(tarball "bundle_libraries()" EXCLUDE_FROM_ALL)

set(CPACK_GENERATOR DEB TGZ)
set(CPACK_PROJECT_CONFIG_FILE ${PROJECT_SOURCE_DIR}/cmake/PackageContents.cmake)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_HOLDFAST_BUILD ${PROJECT_BINARY_DIR})
set(CPACK_PACKAGE_FILE_NAME holdfast-${PROJECT_VERSION}-linux-${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_PACKAGE_CONTACT "The Holdfast project" CACHE STRING "The maintainer of the .deb")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "replicated key/value store that speaks the Redis protocol")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
"Three or more servers hold the same data, and agree on every write with the
Raft algorithm. If one of three fails, the others go on, and nothing is lost.

This package has the server, its command line, and the C++ client.")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS /usr/${bundle_folder})
set(CPACK_DEBIAN_PACKAGE_DEPENDS passwd)
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS ca-certificates)  # for S3
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "redis-tools, libssl-dev, logrotate")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA PREPEND ${PROJECT_SOURCE_DIR}/packaging/deb/)
file(WRITE ${PROJECT_BINARY_DIR}/conffiles "/etc/logrotate.d/holdfast\n")
list(APPEND CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${PROJECT_BINARY_DIR}/conffiles)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE arm64)
endif()
include(CPack)
