tern_library(tern_store_protocol
  SOURCES event.cc request.cc
  DEPS tern_base tern_mqtt tern_net tern_routing tern_session tern_shard tern_upgrade
  LIBS absl::flat_hash_map absl::inlined_vector)
