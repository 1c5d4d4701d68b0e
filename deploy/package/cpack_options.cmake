# cpack reads this once for each generator.
if(CPACK_GENERATOR STREQUAL "DEB")
  list(GET CPACK_INSTALL_CMAKE_PROJECTS 0 build)
  list(APPEND CPACK_INSTALL_CMAKE_PROJECTS "${build}" ternmq debian /)
  set(ENV{TERN_FINAL_PREFIX} /usr)
  # Makes dpkg-shlibdeps use the tools and libraries of a cross build.
  set(ENV{DEB_HOST_ARCH} "${CPACK_DEBIAN_PACKAGE_ARCHITECTURE}")
else()
  # The tarball is installed into a staging folder, which its unit must not name.
  set(ENV{TERN_FINAL_PREFIX} /usr/local)
endif()
