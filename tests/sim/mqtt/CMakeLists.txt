# The MQTT state machines and their leader on virtual time, with random clients.
add_library(mqtt_sim_lib STATIC ../apart.cc cast.cc client.cc fixed_hash_key.cc judge.cc ledger.cc node.cc play.cc
  run.cc search.cc shard_log.cc sockets.cc story.cc tables.cc tampering.cc virtual_time.cc wire.cc)
target_link_libraries(mqtt_sim_lib PUBLIC tern_options tern_store_loop)

add_executable(mqtt_sim mqtt_sim.cc)
target_link_libraries(mqtt_sim PRIVATE mqtt_sim_lib)

tern_test(mqtt_sim LIBS mqtt_sim_lib SOURCES judge_test.cc runs_test.cc)

# Each planted fault is caught within a few runs. A sanitizer would see nothing here that it does not see above.
if(NOT TERN_SANITIZE)
  add_test(NAME mqtt_sim.planted COMMAND mqtt_sim --planted 1 60)
  set_tests_properties(mqtt_sim.planted PROPERTIES LABELS "unit" TIMEOUT 300)
endif()
