tern_test(directory LIBS tern_directory
  SOURCES directory_test.cc leader_test.cc lease_test.cc nodes_test.cc placement_test.cc
    sections_test.cc serving_set_test.cc)
