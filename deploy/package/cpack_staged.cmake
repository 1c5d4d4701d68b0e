# Runs before cpack archives the staged files.
# CPACK_STRIP_FILES covers only the programs.
file(GLOB_RECURSE libraries "${CPACK_TEMPORARY_DIRECTORY}/*.so.*")
execute_process(COMMAND "${CPACK_TERN_STRIP}" --strip-unneeded ${libraries} COMMAND_ERROR_IS_FATAL ANY)
if(NOT CPACK_GENERATOR STREQUAL "DEB")
  execute_process(COMMAND "${CMAKE_CURRENT_LIST_DIR}/bundle-libraries" "${CPACK_TEMPORARY_DIRECTORY}" "${CPACK_TERN_TRIPLET}"
    COMMAND_ERROR_IS_FATAL ANY)
endif()
# The folders were created with the builder's umask.
execute_process(COMMAND chmod -R u=rwX,go=rX "${CPACK_TEMPORARY_DIRECTORY}" COMMAND_ERROR_IS_FATAL ANY)
