tern_library(tern_admin_streams
  SOURCES
    backup_calls.cc
    dead_letters.cc
    definition_calls.cc
    definition_service.cc
    definition_warnings.cc
    durable_readers.cc
    merged_page.cc
    shard_rpc.cc
    stream_calls.cc
    stream_info.cc
    stream_problems.cc
    stream_status.cc
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net tern_streams tern_admin_api tern_admin_calls
       tern_stream_definitions tern_admin_accounts tern_admin_overview
  LIBS tern_proto)
