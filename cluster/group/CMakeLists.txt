tern_library(tern_group
  SOURCES checkpoint_policy.cc checkpoints.cc host.cc host_checkpoints.cc host_seeding.cc hosted_group.cc installs.cc journal_log.cc removals.cc write_latency.cc
  DEPS tern_base tern_raft tern_journal tern_table)
