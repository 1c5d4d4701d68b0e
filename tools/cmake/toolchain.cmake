# Refuses an old compiler, and finds the C++ library of GCC, which is newer than Debian's.
# Sets TERN_RUNTIME_LIBRARIES to the shared libraries of GCC that the programs need.

function(tern_require_compiler command name version minimum)
  if(version VERSION_LESS minimum)
    message(FATAL_ERROR "TernMQ needs ${name} ${minimum} or later, and ${command} is ${name} ${version}. "
      "If CXX names it, unset CXX. Then use tools/run, or follow \"Toolchain\" in deploy/docs/development.md.")
  endif()
endfunction()

function(tern_ask_gcc result option)
  execute_process(COMMAND ${gcc} ${option} OUTPUT_VARIABLE answer OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(${result} ${answer} PARENT_SCOPE)
endfunction()

# CMake cannot tell Debian's multiarch folder from the output of a compiler whose path has a space.
if(NOT CMAKE_LIBRARY_ARCHITECTURE)
  set(CMAKE_LIBRARY_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR}-linux-gnu)
endif()

block(PROPAGATE TERN_RUNTIME_LIBRARIES CMAKE_BUILD_RPATH)
  # CXX may have several words, as in "ccache g++".
  separate_arguments(arguments UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1}")
  set(gcc ${CMAKE_CXX_COMPILER} ${arguments})
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
    tern_require_compiler(${CMAKE_CXX_COMPILER} clang ${CMAKE_CXX_COMPILER_VERSION} 22)
    # Otherwise clang takes the C++ library of the system's GCC.
    set(gcc g++)
    tern_ask_gcc(libgcc -print-libgcc-file-name)
    cmake_path(GET libgcc PARENT_PATH gcc_folder)
    add_compile_options(--gcc-install-dir=${gcc_folder})
    add_link_options(--gcc-install-dir=${gcc_folder})
  endif()

  tern_ask_gcc(gcc_version -dumpfullversion)
  # tools/install-toolchain may find no cross compiler that is newer than GCC 15.
  if(CMAKE_CROSSCOMPILING)
    tern_require_compiler("${gcc}" GCC ${gcc_version} 15)
  else()
    tern_require_compiler("${gcc}" GCC ${gcc_version} 16)
  endif()

  # This is the file that the linker takes. Asked for libstdc++.so.6, GCC may name the system's.
  tern_ask_gcc(library -print-file-name=libstdc++.so)
  file(REAL_PATH ${library} library)
  cmake_path(GET library PARENT_PATH folder)
  set(TERN_RUNTIME_LIBRARIES ${folder}/libstdc++.so.6 ${folder}/libgcc_s.so.1)
  list(APPEND CMAKE_BUILD_RPATH ${folder})
endblock()
