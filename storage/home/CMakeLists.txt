tern_library(tern_home
  SOURCES data_directory.cc identity.cc replacement.cc set_aside.cc stale_mark.cc
  DEPS tern_base tern_disk tern_journal tern_table)
