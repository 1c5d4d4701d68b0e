tern_library(tern_forward
  SOURCES event_codec.cc open_calls.cc remote_leader.cc request_codec.cc shard_proxy.cc shard_proxy_events.cc shard_proxy_split.cc shard_server.cc
  DEPS tern_auth tern_body tern_leader)
