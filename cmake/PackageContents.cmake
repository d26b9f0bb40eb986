# CPack reads this file once for each kind of package.
set(components server client tarball)
if(CPACK_GENERATOR STREQUAL DEB)
  set(components server client deb)
endif()
set(CPACK_INSTALL_CMAKE_PROJECTS "")
foreach(component IN LISTS components)
  list(APPEND CPACK_INSTALL_CMAKE_PROJECTS ${CPACK_HOLDFAST_BUILD} holdfast ${component} /)
endforeach()
