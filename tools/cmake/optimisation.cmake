# How hard g++ optimises each target of a release build. What is not named here gets -O2.

# A message passes hundreds of small functions in these libraries, so inlining them is worth the build time.
# Their loops are short, and vectorising them only adds code.
set(hot_libraries journal raft group wire mqtt net session replica shard leader office)
foreach(library IN LISTS hot_libraries)
  target_compile_options(tern_${library} PRIVATE -O3 -fno-tree-vectorize -fPIE -fno-plt
    --param=inline-unit-growth=300 --param=max-inline-insns-auto=100 --param=large-function-growth=400)
endforeach()

# Of an inline function that several objects define, the linker keeps the first. That must be a fast one, so the
# objects of the message path are passed as options, which come before all others.
foreach(library IN LISTS hot_libraries ITEMS
    base table stream peer routing tls net_websocket admission auth hook hook_grpc hook_proto hook_vernemq bridge)
  target_link_options(ternmq PRIVATE $<TARGET_OBJECTS:tern_${library}>)
endforeach()

function(tern_optimise_less level)
  foreach(target IN LISTS ARGN)
    # At these levels, g++ finds overflows in std::string that cannot happen.
    target_compile_options(${target} PRIVATE ${level}
      -Wno-array-bounds -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-maybe-uninitialized)
  endforeach()
endfunction()

# Off the message path, but these run in every turn or work through large amounts of data.
tern_optimise_less(-O1 tern_disk tern_directory tern_life tern_accounts tern_admin_search
  ternctl ternctl_account_import ternctl_mosquitto tern_raftread raftread)

# Startup, configuration and the admin API. -Og compiles faster than any other level, even -O0.
tern_optimise_less(-Og tern_home tern_proto tern_bootstrap tern_question tern_snapshot tern_config tern_net_dial
  tern_recovery tern_admin tern_admin_accounts tern_admin_api tern_admin_calls tern_admin_http tern_admin_nodes
  tern_admin_overview tern_admin_page tern_node ternmq)
