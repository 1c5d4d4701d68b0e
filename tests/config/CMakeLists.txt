tern_test(config LIBS tern_config
  SOURCES bridge_address_test.cc bridge_load_test.cc bridge_problems_test.cc hook_config_test.cc
          command_line_test.cc field_test.cc load_test.cc mosquitto_test.cc nearest_key_test.cc problems_test.cc
          tenant_config_test.cc)
