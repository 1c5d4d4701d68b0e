tern_library(tern_membership
  SOURCES cluster_membership.cc control_loop.cc route_link.cc standalone_membership.cc
  DEPS tern_directory tern_life tern_peer tern_snapshot tern_store tern_upgrade tern_wire)
