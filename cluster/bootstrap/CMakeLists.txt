tern_library(tern_bootstrap
  SOURCES bootstrap.cc cluster_file.cc discovery.cc membership_watch.cc rejoin.cc replace_data.cc
  DEPS tern_base tern_disk tern_home tern_directory tern_life tern_peer)
