tern_test(journal_format LIBS tern_journal disk_testing SOURCES crash_test.cc records_test.cc segment_maker_test.cc)
tern_test(journal LIBS tern_journal disk_testing SOURCES background_supply_test.cc journal_test.cc LABELS tsan)
