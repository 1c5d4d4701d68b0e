# A process to be killed.
add_executable(checkpoint_child checkpoint_child.cc)
target_link_libraries(checkpoint_child PRIVATE tern_options tern_table)

tern_test(table LIBS tern_table SOURCES engine_test.cc keys_test.cc reclaim_test.cc)
target_compile_definitions(table_test PRIVATE CHECKPOINT_CHILD="$<TARGET_FILE:checkpoint_child>")
add_dependencies(table_test checkpoint_child)
