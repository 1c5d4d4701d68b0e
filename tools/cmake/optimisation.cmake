# How hard g++ optimises each target of a release build. What is not named here gets -O2.

# A message passes hundreds of small functions in these libraries, so inlining them is worth the build time.
# Their loops are short, and vectorising them only adds code.
foreach(library journal raft group wire mqtt net session replica shard leader office)
  target_compile_options(tern_${library} PRIVATE -O3 -fno-tree-vectorize -fPIE -fno-plt
    --param=inline-unit-growth=300 --param=max-inline-insns-auto=100 --param=large-function-growth=400)
  # Of an inline function that several objects define, the linker keeps the first. That must be the fast one.
  target_link_libraries(ternmq PRIVATE $<TARGET_OBJECTS:tern_${library}>)
endforeach()

# No message passes through these, or only on its way into a system call.
foreach(target
    tern_disk tern_home tern_proto tern_bootstrap tern_directory tern_life tern_question tern_snapshot
    tern_accounts tern_config tern_net_dial tern_recovery tern_node ternmq
    tern_admin tern_admin_accounts tern_admin_api tern_admin_calls tern_admin_http tern_admin_nodes
    tern_admin_overview tern_admin_page tern_admin_search
    ternctl ternctl_account_import ternctl_mosquitto tern_raftread raftread)
  # At -O1, g++ finds overflows in std::string that cannot happen.
  target_compile_options(${target} PRIVATE -O1
    -Wno-array-bounds -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-maybe-uninitialized)
endforeach()
