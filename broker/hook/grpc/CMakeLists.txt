find_package(gRPC CONFIG REQUIRED)

tern_library(tern_hook_grpc
  SOURCES grpc_backend.cc requests.cc responses.cc
  DEPS tern_base tern_auth tern_config tern_hook tern_mqtt tern_peer
  LIBS tern_hook_proto gRPC::grpc++ Threads::Threads)
