tern_library(tern_upgrade
  SOURCES data_copy.cc directory_upgrade.cc shard_upgrade.cc
  DEPS tern_base tern_disk tern_home tern_directory tern_life tern_peer tern_routing tern_session tern_shard)
