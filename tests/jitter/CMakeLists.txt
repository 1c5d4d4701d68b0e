# What tools/jitter preloads. It brings its own C++ library: some programs of the tests have another.
add_library(jitter SHARED jitter.cc)
target_link_libraries(jitter PRIVATE tern_options ${CMAKE_DL_LIBS})
target_link_options(jitter PRIVATE -static-libstdc++ LINKER:--exclude-libs,ALL)
