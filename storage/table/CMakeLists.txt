find_package(RocksDB CONFIG REQUIRED)

tern_library(tern_table
  SOURCES chunk.cc engine.cc format.cc keys.cc reading.cc transfer.cc
  DEPS tern_base
  LIBS RocksDB::rocksdb-shared)
# The simulator links its own in the place of these, so they are objects of their own.
set_source_files_properties(engine.cc reading.cc transfer.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
