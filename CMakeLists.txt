cmake_minimum_required(VERSION 4.4)
project(ternmq VERSION 0.9.0 LANGUAGES C CXX)

if(NOT CMAKE_SIZEOF_VOID_P EQUAL 8)
  message(FATAL_ERROR "TernMQ needs a 64-bit system (amd64 or arm64), and this compiler builds 32-bit programs.")
endif()

include(tools/cmake/toolchain.cmake)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
# Assertions of ours (TERN_CHECK) do not depend on NDEBUG.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1 -DNDEBUG")

set(TERN_SANITIZE "" CACHE STRING "Value of -fsanitize for all targets; empty for none")
set(TERN_PROFILE "" CACHE STRING "Step of profile-guided optimisation (g++ only): generate or use; empty for none")
if(TERN_PROFILE)
  # The system's ar can read only the link-time objects of the system's GCC.
  set(CMAKE_AR ${CMAKE_CXX_COMPILER_AR})
  set(CMAKE_RANLIB ${CMAKE_CXX_COMPILER_RANLIB})
endif()
option(TERN_FUZZ "Build the libFuzzer targets (clang only)" OFF)
option(TERN_WERROR "Treat compiler warnings as errors" OFF)
option(TERN_COVERAGE "Instrument for gcov" OFF)
option(TERN_PRECOMPILE_HEADERS "Use precompiled headers" OFF)
option(TERN_SHORT_SUITES "Under sanitizers, build and run only the unit tests that CI has time for" OFF)
option(TERN_BUILD_ONCE "Leave to the asan suite the test programs that it builds too, and omit benchmarks and long tests" OFF)
option(TERN_SUITES "Have the sanitizer and fuzzing suites as tests of this build" OFF)

# Where a preset asks for a unity build, a target is one translation unit: headers are read and
# templates instantiated once, which more than halves the time.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
# No object contains the path of its clone.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
endif()
# The broker needs jemalloc anyway, and the compiler runs faster on it: g++ by 3 %, and clang with huge pages by more.
find_library(COMPILER_ALLOCATOR libjemalloc.so.2)
if(COMPILER_ALLOCATOR AND NOT CMAKE_CROSSCOMPILING)
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env LD_PRELOAD=${COMPILER_ALLOCATOR} MALLOC_CONF=thp:always)
endif()

if(TERN_SANITIZE)
  add_compile_options(-fsanitize=${TERN_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${TERN_SANITIZE})
  # These check every member access, which doubles unoptimised code. AddressSanitizer still reports
  # an access through a null or dangling pointer.
  if(TERN_SHORT_SUITES)
    add_compile_options(-fno-sanitize=null,alignment,vptr)
  endif()
  # Instrumented code takes 2.5 times as long to compile at -O1 as at -O0. Only the fuzz preset, and the
  # targets in which tests spend their time (tern_optimise_under_sanitizers), gain that back by running faster.
  if(TERN_FUZZ)
    add_compile_options(-O1)
  else()
    add_compile_options(-O0)
  endif()
endif()
find_package(absl CONFIG REQUIRED)
if(TERN_SANITIZE MATCHES address AND absl_VERSION VERSION_GREATER_EQUAL 20230125)
  add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:SHELL:-include ${PROJECT_SOURCE_DIR}/tools/cmake/abseil_without_asan.h>")
endif()
if(TERN_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(TERN_COVERAGE)
  add_compile_options(--coverage -fprofile-update=atomic)
  add_link_options(--coverage)
endif()

# What every target of ours is compiled with. Library headers come in as SYSTEM.
add_library(tern_options INTERFACE)
target_include_directories(tern_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(tern_options INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wcast-align
  -Wconversion -Wno-sign-conversion -Wnull-dereference -Wextra-semi
  -Wno-cpp  # Debian 12's Abseil includes <ciso646>, which has a #warning.
  $<$<BOOL:${TERN_WERROR}>:-Werror>)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # After inlining, g++ finds null dereferences in the standard library, and overflows in Abseil's B-tree, that cannot happen.
  target_compile_options(tern_options INTERFACE -Wno-null-dereference -Wno-array-bounds -Wduplicated-cond -Wlogical-op)
  # In a unity build it takes every source for a header.
  target_compile_options(tern_options INTERFACE $<$<BOOL:${CMAKE_UNITY_BUILD}>:-Wno-subobject-linkage>)
endif()
# A user can do nothing about warnings, and looking for them takes a twentieth of the compile time.
if(CMAKE_BUILD_TYPE STREQUAL Release AND NOT TERN_WERROR)
  set_property(TARGET tern_options PROPERTY INTERFACE_COMPILE_OPTIONS -w)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # With -fPIC it would otherwise inline no function that has external linkage.
  target_compile_options(tern_options INTERFACE -fno-semantic-interposition)
  # "rep stos" takes longer to start than memset takes to clear a small struct.
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    target_compile_options(tern_options INTERFACE -mstringop-strategy=libcall)
  endif()
  # Its garbage collector takes a tenth of the compile time. Where memory permits, it first runs at 1.2 GiB.
  cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  if(memory_mib GREATER 6000)
    target_compile_options(tern_options INTERFACE --param=ggc-min-heapsize=614400)
  endif()
endif()

find_package(Threads REQUIRED)
# gRPC's package file asks pkg-config about RE2 a dozen times. pkgconf 1.8 follows every path through the Abseil modules
# that a newer RE2 requires, which takes a minute. Shared libraries need only the first levels.
set(ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH} 3)

# tern_library(NAME DEPS [folder targets...] LIBS [foreign targets...] SOURCES ...)
#
# One library for one folder. DEPS are the only folders of ours that it may include: the test
# source.layers compares every #include with what stands here, transitively, so that
# broker -> cluster -> storage points one way.
set(TERN_LAYERS ${PROJECT_BINARY_DIR}/layers.txt)
file(WRITE ${TERN_LAYERS} "")
function(tern_library name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "DEPS;LIBS;SOURCES")
  if(arg_SOURCES)
    add_library(${name} STATIC ${arg_SOURCES})
    set(scope PUBLIC)
  else()
    add_library(${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_link_libraries(${name} ${scope} tern_options ${arg_DEPS} ${arg_LIBS})
  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  string(REPLACE ";" " " deps "${arg_DEPS}")
  file(APPEND ${TERN_LAYERS} "${name} ${folder} : ${deps}\n")
endfunction()

# tern_find_targets(RESULT PATTERN...): the libraries and programs so far whose folder, such as broker/admin/api, matches
# one of the regular expressions as a whole.
function(tern_find_targets result)
  list(JOIN ARGN "|" pattern)
  set(found "")
  get_property(directories DIRECTORY ${PROJECT_SOURCE_DIR} PROPERTY SUBDIRECTORIES)
  while(directories)
    list(POP_FRONT directories directory)
    get_property(children DIRECTORY ${directory} PROPERTY SUBDIRECTORIES)
    list(PREPEND directories ${children})
    get_property(targets DIRECTORY ${directory} PROPERTY BUILDSYSTEM_TARGETS)
    file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${directory})
    foreach(target IN LISTS targets)
      get_property(type TARGET ${target} PROPERTY TYPE)
      if(folder MATCHES "^(${pattern})$" AND type MATCHES "^(EXECUTABLE|STATIC_LIBRARY)$")
        list(APPEND found ${target})
      endif()
    endforeach()
  endwhile()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

include(CTest)
enable_testing()

add_subdirectory(storage)
add_subdirectory(proto)
add_subdirectory(cluster)
add_subdirectory(broker)
add_subdirectory(tools)
add_subdirectory(deploy/package)

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_BUILD_TYPE MATCHES "^Rel" AND NOT TERN_SANITIZE)
  include(tools/cmake/optimisation.cmake)
endif()
if(CMAKE_UNITY_BUILD)
  include(tools/cmake/unity.cmake)
endif()

if(BUILD_TESTING)
  # Who only runs the broker (tools/run) has no test libraries; tools/test installs them first.
  # Every library that the tests require is looked up here, so that none can stop the configuration.
  find_package(GTest CONFIG QUIET)
  find_package(wslay CONFIG QUIET)
  set(missing_test_libraries "")
  foreach(library GTest::gtest GTest::gmock wslay)
    if(NOT TARGET ${library})
      list(APPEND missing_test_libraries ${library})
    endif()
  endforeach()
  if(missing_test_libraries)
    list(JOIN missing_test_libraries ", " names)
    message(NOTICE "The tests are not built. Missing: ${names}. tools/test installs what they need.")
  else()
    include(GoogleTest)
    add_subdirectory(tests)
  endif()
endif()

if(TERN_PRECOMPILE_HEADERS)
  include(tools/cmake/precompiled_headers.cmake)
endif()
