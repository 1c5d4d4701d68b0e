tern_library(tern_routing
  SOURCES
    array_pool.cc
    epoch.cc
    exact_table.cc
    filter_pattern.cc
    index.cc
    keyed_hash.cc
    large_pages.cc
    node_pool.cc
    place.cc
    pointer_table.cc
    retained_tree.cc
    shapes.cc
    shared_pick.cc
    topic_block.cc
    wildcard_trie.cc
  DEPS tern_base)
# A separate object, which the simulators replace.
set_source_files_properties(keyed_hash.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
