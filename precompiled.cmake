# Precompiled headers for the sanitizer builds: half of what clang did there was reading the same
# standard headers again for each of some seven hundred files.
#
# The release build has one for the cases of tests alone, so any other file that forgets an #include is found there.
set(standard_headers
  <algorithm> <array> <atomic> <chrono> <condition_variable> <cstdint> <cstring> <deque> <filesystem> <fstream>
  <functional> <map> <memory> <mutex> <optional> <random> <set> <span> <sstream> <string> <string_view> <thread>
  <unordered_map> <utility> <variant> <vector>)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled.cc CONTENT "// Has only headers.\n")

if(TERN_PRECOMPILED)
  add_library(precompiled STATIC ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_link_libraries(precompiled PRIVATE tern_options)
  target_precompile_headers(precompiled PRIVATE ${standard_headers})
endif()

# For the cases of tern_test(), which are not optimised: a precompiled header serves one level only.
set(same_for_tests -fPIC -pthread)
if(TARGET GTest::gtest)
  add_library(precompiled_for_tests STATIC ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_link_libraries(precompiled_for_tests PRIVATE tern_options GTest::gtest GTest::gmock)
  target_compile_options(precompiled_for_tests PRIVATE -O0 ${same_for_tests})
  target_precompile_headers(precompiled_for_tests PRIVATE ${standard_headers} <gmock/gmock.h> <gtest/gtest.h>)
endif()

# Gives one of the two to all targets of a folder and of those below it.
function(use_precompiled folder)
  get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    get_target_property(libraries ${target} LINK_LIBRARIES)
    get_target_property(options ${target} COMPILE_OPTIONS)
    if(NOT type MATCHES "LIBRARY|EXECUTABLE" OR type STREQUAL INTERFACE_LIBRARY OR target MATCHES "^precompiled")
      continue()
    elseif("-O0" IN_LIST options)
      target_compile_options(${target} PRIVATE ${same_for_tests})
      target_precompile_headers(${target} REUSE_FROM precompiled_for_tests)
    elseif(TERN_PRECOMPILED AND tern_options IN_LIST libraries)
      target_precompile_headers(${target} REUSE_FROM precompiled)
    endif()
  endforeach()
  get_property(below DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(folder IN LISTS below)
    use_precompiled(${folder})
  endforeach()
endfunction()
use_precompiled(${PROJECT_SOURCE_DIR})
