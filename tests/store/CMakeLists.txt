tern_test(upgrade LIBS tern_upgrade
  SOURCES upgrade/data_copy_test.cc upgrade/directory_upgrade_test.cc upgrade/shard_upgrade_test.cc)
