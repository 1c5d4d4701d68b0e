# Messages between nodes, and the admin service, as generated C++: include "ternmq/link/v1/link.pb.h".
# Since version 22, only Protobuf's own package file names the libraries that it needs. Debian ships none.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf REQUIRED)
endif()

set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})

# The admin service once more with its comments, which generated code leaves out: the description that
# the admin port gives of itself is made from them (broker/admin/api/openapi.cc).
set(admin_protos
  admin accounts backup bridges clients cluster common config explain feed hooks messages overview problems rebalance
  search sessions sinks streams stream_backup tenants topic_metrics traces)
list(TRANSFORM admin_protos REPLACE ".+" "ternmq/admin/v1/\\0.proto")
set(described ${generated}/admin_described)
add_custom_command(OUTPUT ${described}.cc
  COMMAND protobuf::protoc --include_source_info --descriptor_set_out=${described}.bin
          -I${CMAKE_CURRENT_SOURCE_DIR} ${admin_protos}
  COMMAND ${CMAKE_COMMAND} -DFROM=${described}.bin -DTO=${described}.cc -DNAME=ternmq_admin_described
          -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${admin_protos} embed.cmake VERBATIM)

include(methods.cmake)
tern_generate_methods(${generated}/ternmq/admin/v1/methods.h ${admin_protos} ternmq/admin/v1/definitions.proto)

add_library(tern_proto STATIC ${admin_protos} ternmq/admin/v1/definitions.proto ternmq/link/v1/link.proto ${described}.cc)
protobuf_generate(TARGET tern_proto LANGUAGE cpp PROTOC_OUT_DIR ${generated}
  IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
# What protoc writes has the same private names in every file.
set_target_properties(tern_proto PROPERTIES UNITY_BUILD OFF)
target_include_directories(tern_proto SYSTEM PUBLIC ${generated})
target_link_libraries(tern_proto PUBLIC protobuf::libprotobuf PRIVATE tern_options)
target_compile_options(tern_proto PRIVATE -w)

# A library of its own, so that only the gRPC hook backend waits for it.
add_library(tern_hook_proto STATIC ternmq/hook/v1/hook.proto)
protobuf_generate(TARGET tern_hook_proto LANGUAGE cpp PROTOC_OUT_DIR ${generated}
  IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
target_include_directories(tern_hook_proto SYSTEM PUBLIC ${generated})
target_link_libraries(tern_hook_proto PUBLIC protobuf::libprotobuf PRIVATE tern_options)
target_compile_options(tern_hook_proto PRIVATE -w)
