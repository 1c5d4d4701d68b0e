# cmake -DSOURCE=DIR -DOUTPUT=FILE -P write_commit.cmake
#
# Writes the definition of tern::GetCommit(). Runs in every build, and touches OUTPUT only when the commit has changed.
cmake_minimum_required(VERSION 4.4)

set(changes "")
# Without its own .git, git would answer for whatever repository encloses the source.
if(EXISTS ${SOURCE}/.git)
  execute_process(COMMAND git -C ${SOURCE} rev-parse HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
  execute_process(COMMAND git -C ${SOURCE} --no-optional-locks status --porcelain --untracked-files=no
    OUTPUT_VARIABLE changes ERROR_QUIET)
endif()
if("${commit}" STREQUAL "")
  set(commit "$ENV{TERN_COMMIT}")
endif()
if(commit STREQUAL "")
  # git archive fills this in (.gitattributes).
  file(READ ${SOURCE}/deploy/package/archive_commit.txt commit)
endif()

string(STRIP "${commit}" commit)
if(commit MATCHES "^([0-9a-f]+)(-dirty)?$")
  string(SUBSTRING ${CMAKE_MATCH_1} 0 12 commit)
  if(CMAKE_MATCH_2 OR NOT changes STREQUAL "")
    string(APPEND commit -dirty)
  endif()
else()
  set(commit unknown)
endif()

file(CONFIGURE OUTPUT ${OUTPUT} @ONLY CONTENT [[
#include "storage/base/commit.h"

std::string_view tern::GetCommit() {
  return "@commit@";
}
]])
