# What `cmake --install` and `cpack` install. Nothing leaves the prefix, except in the .deb.

set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/commit.cc)
add_custom_target(tern_write_commit BYPRODUCTS ${commit_source}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUTPUT=${commit_source}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/write_commit.cmake
  COMMENT "Checking the commit" VERBATIM)
add_library(tern_commit STATIC ${commit_source})
set_target_properties(tern_commit PROPERTIES UNITY_BUILD OFF)
target_link_libraries(tern_commit PRIVATE tern_options)
add_dependencies(tern_commit tern_write_commit)

set(programs ternmq ternctl ternbench)
foreach(program IN LISTS programs)
  target_link_libraries(${program} PRIVATE tern_commit)
endforeach()

# The C++ library of the compiler is newer than the system's. It is compatible with older ones, so Debian's libraries use it too.
set_target_properties(${programs} PROPERTIES INSTALL_RPATH $ORIGIN/../lib/ternmq)
foreach(library IN LISTS TERN_RUNTIME_LIBRARIES)
  cmake_path(GET library FILENAME name)
  file(REAL_PATH ${library} library)
  install(FILES ${library} DESTINATION lib/ternmq RENAME ${name})
  # conda-forge's libraries have a run path, which would lead out of the installation.
  install(CODE "file(RPATH_REMOVE FILE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/ternmq/${name}\")")
endforeach()

install(TARGETS ${programs} RUNTIME DESTINATION bin)
install(PROGRAMS ../systemd/ternmq-replace-mosquitto DESTINATION sbin)
install(FILES ../systemd/ternmq.yaml ../systemd/ternmq.default ../systemd/replace-mosquitto.conf DESTINATION share/ternmq)
install(FILES ternmq.bash DESTINATION share/bash-completion/completions RENAME ternmq)
install(FILES debian/copyright DESTINATION share/doc/ternmq)
install(DIRECTORY ../grafana/dashboards DESTINATION share/ternmq/grafana)
install(DIRECTORY ../prometheus DESTINATION share/ternmq FILES_MATCHING PATTERN "*.rules.yml")
install(DIRECTORY ${PROJECT_SOURCE_DIR}/proto DESTINATION share/ternmq FILES_MATCHING PATTERN "*.proto")
install(CODE "set(tern_source [[${PROJECT_SOURCE_DIR}]])\nset(tern_ternctl [[$<TARGET_FILE:ternctl>]])")
list(JOIN CMAKE_CROSSCOMPILING_EMULATOR " " emulator)
install(CODE "set(tern_emulator ${emulator})")
install(SCRIPT install_generated.cmake)

set(only_in_deb COMPONENT debian EXCLUDE_FROM_ALL)
install(FILES ../systemd/ternmq.yaml DESTINATION /etc/ternmq ${only_in_deb})
install(FILES ../systemd/ternmq.default DESTINATION /etc/default RENAME ternmq ${only_in_deb})
install(FILES debian/lintian-overrides DESTINATION share/lintian/overrides RENAME ternmq ${only_in_deb})

set(CPACK_GENERATOR DEB TGZ)
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/cpack_options.cmake)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_MONOLITHIC_INSTALL ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_SOURCE_DIR}/cpack_staged.cmake)
set(CPACK_TERN_STRIP ${CMAKE_STRIP})
set(CPACK_TERN_TRIPLET ${CMAKE_LIBRARY_ARCHITECTURE})
set(CPACK_PACKAGE_FILE_NAME ternmq-${PROJECT_VERSION}-linux-${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_PACKAGE_CONTACT "TernMQ maintainers")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "clustered MQTT broker")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "TernMQ serves MQTT 3.1, 3.1.1 and 5.0 over TCP, TLS and WebSocket, on one node
or on several that replicate sessions and retained messages with Raft.

This package has the broker and its systemd service, the administration tool
ternctl, the load generator ternbench, the manual, Grafana dashboards and
Prometheus rules.")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  # In a cross build, cpack would name the architecture of the machine.
  set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE arm64)
endif()
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, ca-certificates")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "mosquitto-clients")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA conffiles postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/debian/)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)
