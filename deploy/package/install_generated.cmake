# Runs during installation, when the prefix is known: the unit, man pages, ternctl's completion and the manual.
# sudo resets PATH, so the CMake that installs may be Debian 12's.
cmake_policy(VERSION 3.25...4.4)

get_filename_component(tern_prefix "${CMAKE_INSTALL_PREFIX}/" ABSOLUTE)

# Installs the standard output of a command as PREFIX/path.
function(tern_install_output path)
  set(target "$ENV{DESTDIR}${tern_prefix}/${path}")
  get_filename_component(folder "${tern_prefix}/${path}" DIRECTORY)
  file(INSTALL DESTINATION "${folder}" TYPE DIRECTORY FILES "")
  message(STATUS "Installing: ${target}")
  execute_process(COMMAND ${ARGN} OUTPUT_FILE "${target}" COMMAND_ERROR_IS_FATAL ANY)
  file(CHMOD "${target}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} "${tern_prefix}/${path}" PARENT_SCOPE)
endfunction()

set(tern_final_prefix "${tern_prefix}")
if(DEFINED ENV{TERN_FINAL_PREFIX})
  set(tern_final_prefix "$ENV{TERN_FINAL_PREFIX}")
endif()
tern_install_output(lib/systemd/system/ternmq.service
  sed "s|/usr/|${tern_final_prefix}/|g" "${tern_source}/deploy/systemd/ternmq.service")

tern_install_output(share/man/man1/ternctl.1.gz gzip -9nc "${tern_source}/tools/ternctl/ternctl.1")
tern_install_output(share/man/man1/ternmq.1.gz gzip -9nc "${tern_source}/broker/node/ternmq.1")
tern_install_output(share/man/man8/ternmq-replace-mosquitto.8.gz
  gzip -9nc "${tern_source}/deploy/systemd/ternmq-replace-mosquitto.8")
tern_install_output(share/bash-completion/completions/ternctl ${tern_emulator} "${tern_ternctl}" completion bash)
tern_install_output(share/doc/ternmq/changelog.gz gzip -9nc "${tern_source}/deploy/docs/changelog.md")

# The manual is README.md and every file that links lead to from there, in the layout of the source, so that all links work.
set(tern_pending README.md)
set(tern_installed "")
while(tern_pending)
  list(POP_FRONT tern_pending page)
  if(page IN_LIST tern_installed)
    continue()
  endif()
  list(APPEND tern_installed "${page}")
  get_filename_component(folder "${page}" DIRECTORY)
  file(INSTALL "${tern_source}/${page}" DESTINATION "${tern_prefix}/share/doc/ternmq/${folder}" NO_SOURCE_PERMISSIONS
    PATTERN __pycache__ EXCLUDE)
  if(NOT page MATCHES "\\.md$")
    continue()
  endif()
  file(READ "${tern_source}/${page}" text)
  # An unbalanced bracket would keep CMake from splitting the list of matches.
  string(REPLACE "](" "<link>" text "${text}")
  string(REGEX MATCHALL "<link>[A-Za-z0-9_./-]+" links "${text}")
  foreach(link IN LISTS links)
    string(REPLACE "<link>" "" link "${link}")
    get_filename_component(linked "${link}" ABSOLUTE BASE_DIR "${tern_source}/${folder}")
    if(EXISTS "${linked}")
      file(RELATIVE_PATH linked "${tern_source}" "${linked}")
      list(APPEND tern_pending "${linked}")
    endif()
  endforeach()
endwhile()
