tern_library(tern_shard
  SOURCES
    bridge_record.cc
    entry.cc
    message_fields.cc
    message_page.cc
    presence_event.cc
    retained_values.cc
    rows.cc
    session_queue.cc
    session_queue_rows.cc
    session_records.cc
    session_records_rows.cc
    shard.cc
    shard_hash.cc
    shard_rows.cc
    will_owner.cc
  DEPS tern_base tern_table tern_auth tern_config tern_mqtt tern_session)
