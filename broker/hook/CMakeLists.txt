tern_library(tern_hook
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net)
