find_package(RocksDB CONFIG REQUIRED)

tern_library(tern_table
  SOURCES chunk.cc engine.cc format.cc keys.cc reading.cc reclaim.cc space.cc transfer.cc
  DEPS tern_base
  LIBS RocksDB::rocksdb-shared)
# The simulator links its own in the place of these, so they are an object of their own.
set_target_properties(tern_table PROPERTIES UNITY_BUILD_MODE GROUP)
set_source_files_properties(engine.cc reading.cc reclaim.cc space.cc transfer.cc PROPERTIES UNITY_GROUP rocksdb)
set_source_files_properties(chunk.cc format.cc keys.cc PROPERTIES UNITY_GROUP formats)
