# Embeds the console's files in the program, and generates the table that page.cc searches.
file(GLOB_RECURSE files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.html *.css *.js)
set(type.html text/html)
set(type.css text/css)
set(type.js text/javascript)
set(type.md text/plain)
list(APPEND files ../../../deploy/docs/runbooks.md)

set(embedded)
set(declarations)
set(rows)
foreach(file IN LISTS files)
  string(MAKE_C_IDENTIFIER ternmq_page_${file} name)
  set(bytes ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  add_custom_command(OUTPUT ${bytes}
    COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_CURRENT_SOURCE_DIR}/${file} -DTO=${bytes} -DNAME=${name}
            -P ${PROJECT_SOURCE_DIR}/proto/embed.cmake
    DEPENDS ${file} ${PROJECT_SOURCE_DIR}/proto/embed.cmake VERBATIM)
  list(APPEND embedded ${bytes})
  cmake_path(GET file EXTENSION LAST_ONLY extension)
  string(REGEX REPLACE "^index.html$|^.*/docs/" "" path ${file})
  string(APPEND declarations "extern const unsigned char ${name}[];\nextern const unsigned long ${name}_size;\n")
  string(APPEND rows "{\"/${path}\", \"${type${extension}}; charset=utf-8\",\n"
                     " {reinterpret_cast<const char*>(${name}), ${name}_size}},\n")
endforeach()
configure_file(page_files.cc.in page_files.cc @ONLY)

tern_library(tern_admin_page SOURCES page.cc ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc ${embedded})
