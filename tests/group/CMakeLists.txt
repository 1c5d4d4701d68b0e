# Several hosts in one thread, on journals that forget.
add_library(group_testing STATIC nodes.cc rows_machine.cc)
target_link_libraries(group_testing PUBLIC tern_snapshot disk_testing peer_testing GTest::gtest)

tern_test(group LIBS tern_group disk_testing SOURCES checkpoint_policy_test.cc journal_log_test.cc)
tern_test(group_host LIBS tern_group disk_testing SOURCES host_test.cc LABELS tsan)
tern_test(several_voters LIBS group_testing SOURCES clear_test.cc several_voters_test.cc)
