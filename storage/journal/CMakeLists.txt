tern_library(tern_journal
  SOURCES background_supply.cc end_mark.cc frame.cc group_log.cc journal.cc record.cc recovery.cc replay.cc segment.cc
          segment_maker.cc segment_uses.cc submission.cc writer.cc
  DEPS tern_base tern_disk)
