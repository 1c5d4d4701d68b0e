tern_library(tern_routes
  SOURCES message_forwarder.cc old_routes.cc peer_records.cc route_advertiser.cc route_exchange.cc route_table.cc
  DEPS tern_body)
