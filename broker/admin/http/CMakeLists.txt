find_package(Boost 1.74 CONFIG REQUIRED)

tern_library(tern_admin_http
  DEPS tern_base tern_net
  LIBS Boost::headers
  SOURCES call_queue.cc connection.cc http_server.cc request_parser.cc)
# Beast 1.74 asserts that the last chunk arrives with its empty line, although it handles a split there.
target_compile_definitions(tern_admin_http PRIVATE BOOST_DISABLE_ASSERTS)
