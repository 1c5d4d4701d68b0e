tern_library(tern_office
  SOURCES body_pool.cc body_receiver.cc body_sender.cc body_table.cc
          control_loop.cc floor_reader.cc local_set.cc standalone_store.cc
          cluster_store.cc cluster_store_sets.cc request_router.cc events.cc neighbours.cc old_routes.cc requests.cc route_link.cc
          message_forwarder.cc peer_records.cc route_advertiser.cc route_table.cc
          section.cc store_proxy.cc store_proxy_events.cc store_proxy_requests.cc
          leader_request.cc request_gate.cc store_request.cc
          section_events.cc serial_events.cc shard_executor.cc shard_observer.cc store_event.cc
          page_merger.cc retained_scanner.cc retained_usage_exchange.cc
  DEPS tern_base tern_auth tern_mqtt tern_net tern_raft tern_routing tern_session tern_shard tern_leader tern_stream
       tern_group tern_peer tern_wire tern_directory tern_life tern_snapshot tern_upgrade)
