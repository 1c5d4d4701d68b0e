tern_library(tern_admin_accounts
  SOURCES
    account_calls.cc
    account_service.cc
    file_calls.cc
    messages.cc
    user_deletion.cc
  DEPS tern_base tern_auth tern_accounts tern_net tern_session tern_store_loop tern_life tern_admin tern_admin_api
       tern_admin_calls tern_admin_nodes tern_admission tern_config tern_mqtt
  LIBS tern_proto)
