# Precompiled headers. Parsing the standard library, GoogleTest and the generated admin API would otherwise take a third
# of the compile time.
#
# A precompiled header fits only the flags that it was built with, so there is one per optimisation level, and every
# target that uses one gets -pthread. Set DISABLE_PRECOMPILE_HEADERS on a target with other language flags.

set(tern_standard_headers
  <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <deque> <filesystem> <fstream> <functional>
  <future> <map> <memory> <mutex> <optional> <random> <set> <span> <string> <string_view> <thread> <unordered_map>
  <utility> <variant> <vector>)
tern_find_targets(tern_admin_api_users "broker/(admin/.*|metrics|node|reconcile)")
list(REMOVE_ITEM tern_admin_api_users tern_admin_http tern_admin_page)

# Makes `target` compile the headers, for itself and for others.
function(tern_own_precompiled_header target)
  target_precompile_headers(${target} PRIVATE ${tern_standard_headers} ${ARGN})
  target_compile_options(${target} PRIVATE -pthread "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
  # It contains absolute paths, so ccache must not hand it to another clone.
  if(CCACHE)
    set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "env;-u;CCACHE_BASEDIR;${CCACHE}")
  endif()
endfunction()

# Defines the target that owns one precompiled header, unless it exists. `kind` is std, gtest or store.
function(tern_add_precompiled_header name kind flags)
  if(TARGET ${name})
    return()
  endif()
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  file(CONFIGURE OUTPUT ${source} CONTENT "")
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${source})
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  target_link_libraries(${name} PRIVATE tern_options)
  target_compile_options(${name} PRIVATE ${flags})
  if(kind STREQUAL gtest)
    target_link_libraries(${name} PRIVATE GTest::gtest GTest::gmock)
    tern_own_precompiled_header(${name} <gmock/gmock.h> <gtest/gtest.h>)
  elseif(kind STREQUAL store)
    target_link_libraries(${name} PRIVATE GTest::gtest GTest::gmock)
    tern_own_precompiled_header(${name} <gmock/gmock.h> <gtest/gtest.h>
      <broker/session/sessions.h> <broker/store/loop/shard_loops.h> <broker/store/loop/store_link.h>)
  else()
    tern_own_precompiled_header(${name})
  endif()
endfunction()

# Returns the -O option that `target` is compiled with, if it has one of its own.
function(tern_get_level target result)
  get_property(levels TARGET ${target} PROPERTY COMPILE_OPTIONS)
  list(FILTER levels INCLUDE REGEX "^-O")
  # CMake drops repeated options, and the compiler obeys the last one that remains.
  list(REMOVE_DUPLICATES levels)
  list(POP_BACK levels level)
  set(${result} "${level}" PARENT_SCOPE)
endfunction()

# Whether `target` links the session store, directly or not. Its headers take as long to compile as most tests do.
function(tern_links_store target result)
  set(pending ${target})
  set(linked "")
  while(pending)
    list(POP_FRONT pending library)
    if(TARGET ${library} AND NOT library IN_LIST linked)
      list(APPEND linked ${library})
      get_property(libraries TARGET ${library} PROPERTY LINK_LIBRARIES)
      list(APPEND pending ${libraries})
    endif()
  endwhile()
  list(FILTER linked INCLUDE REGEX "^tern_store$")
  set(${result} "${linked}" PARENT_SCOPE)
endfunction()

function(tern_use_precompiled_headers)
  tern_find_targets(test_targets "tests/.*")
  tern_get_level(tern_proto proto_level)
  tern_find_targets(targets ".*")
  foreach(target IN LISTS targets)
    get_property(type TARGET ${target} PROPERTY TYPE)
    get_property(sources TARGET ${target} PROPERTY SOURCES)
    get_property(libraries TARGET ${target} PROPERTY LINK_LIBRARIES)
    if(sources MATCHES "\\.c(;|$)" OR target MATCHES "^(tern_proto|tern_commit)$")
      continue()
    endif()
    tern_get_level(${target} level)
    set(flags ${level})
    if(level STREQUAL -O3)
      get_property(flags TARGET ${target} PROPERTY COMPILE_OPTIONS)
    endif()
    tern_links_store(${target} links_store)
    if(target IN_LIST tern_admin_api_users AND "${level}" STREQUAL "${proto_level}")
      set(owner tern_proto)
    elseif(target IN_LIST test_targets AND links_store AND level STREQUAL -O0 AND CMAKE_CXX_COMPILER_ID STREQUAL Clang)
      # g++ would gain nothing, because it instantiates the templates of a precompiled header again for each user.
      set(owner precompiled_store)
      tern_add_precompiled_header(${owner} store "${flags}")
    elseif("GTest::gtest" IN_LIST libraries)
      set(owner precompiled_gtest${level})
      tern_add_precompiled_header(${owner} gtest "${flags}")
    else()
      set(owner precompiled_std${level})
      tern_add_precompiled_header(${owner} std "${flags}")
    endif()
    target_precompile_headers(${target} REUSE_FROM ${owner})
    # g++ falls back to the plain headers if it cannot use the precompiled one.
    target_compile_options(${target} PRIVATE -pthread $<$<CXX_COMPILER_ID:GNU>:-Wno-error=invalid-pch>)
    if(type STREQUAL EXECUTABLE)
      target_compile_options(${target} PRIVATE -fPIC)
    endif()
  endforeach()
endfunction()

tern_own_precompiled_header(tern_proto <ternmq/admin/v1/admin.pb.h>)
tern_use_precompiled_headers()
