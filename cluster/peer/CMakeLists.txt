find_package(OpenSSL REQUIRED)
find_package(gRPC CONFIG REQUIRED)

tern_library(tern_peer
  SOURCES batch.cc channel.cc channel_splitter.cc doorkeeper.cc frame.cc grpc_credentials.cc grpc_listener.cc grpc_meeting.cc grpc_rpc.cc
          grpc_setup.cc handshake_pacer.cc hello.cc incoming.cc lane_queue.cc outgoing.cc socket_cork.cc types.cc
  DEPS tern_base
  LIBS tern_proto gRPC::grpc++ OpenSSL::Crypto Threads::Threads)
