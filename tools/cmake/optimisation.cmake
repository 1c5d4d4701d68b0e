# How hard g++ optimises each target of a release build. What is not named here gets -O2.

# A message passes hundreds of small functions in these libraries, so inlining them is worth the build time.
# Their loops are short, and vectorising them only adds code.
set(hot_libraries journal raft group wire mqtt net streams session shard
  store_protocol retained leader body forward routes store membership store_loop)
foreach(library IN LISTS hot_libraries)
  target_compile_options(tern_${library} PRIVATE -O3 -fno-tree-vectorize -fPIE -fno-plt
    --param=inline-unit-growth=300 --param=max-inline-insns-auto=100 --param=large-function-growth=400)
endforeach()

# Of an inline function that several objects define, the linker keeps the first. That must be a fast one, so the
# objects of the message path are passed as options, which come before all others.
foreach(library IN LISTS hot_libraries ITEMS
    base table stream peer routing tls net_websocket admission hook bridge auth)
  target_link_options(ternmq PRIVATE $<TARGET_OBJECTS:tern_${library}>)
endforeach()

function(tern_optimise_less level)
  foreach(target IN LISTS ARGN)
    # At these levels, g++ finds overflows in std::string that cannot happen.
    target_compile_options(${target} PRIVATE ${level}
      -Wno-array-bounds -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-maybe-uninitialized)
  endforeach()
endfunction()

# These run in every turn or work through large amounts of data, or their time goes to a hash or a call over the network.
tern_optimise_less(-O1 tern_disk tern_directory tern_life tern_accounts tern_auth
  tern_hook_grpc tern_hook_proto tern_hook_vernemq
  ternctl ternctl_account_import ternctl_mosquitto tern_raftread raftread)

# Startup, configuration and the admin API. -Og compiles faster than any other level, even -O0.
tern_optimise_less(-Og tern_home tern_proto tern_bootstrap tern_question tern_snapshot tern_config tern_net_dial
  tern_recovery tern_upgrade tern_admin tern_admin_accounts tern_admin_api tern_admin_calls tern_admin_http tern_admin_nodes
  tern_admin_overview tern_admin_page tern_admin_search tern_admin_handlers tern_metrics tern_node ternmq)

# g++ takes the move of an empty absl::InlinedVector, as in a request::Publish, for a read of uninitialized memory.
foreach(target tern_store_protocol tern_leader tern_body tern_forward tern_store)
  target_compile_options(${target} PRIVATE -Wno-maybe-uninitialized)
endforeach()

# Moves the sources of the further libraries, which depend on `host`, into its translation unit. They include the same
# large headers and instantiate the same templates, which takes longer than compiling their own code.
function(tern_compile_together host)
  set(empty ${PROJECT_BINARY_DIR}/empty.cc)
  file(CONFIGURE OUTPUT ${empty} CONTENT "")
  foreach(guest IN LISTS ARGN)
    get_target_property(folder ${guest} SOURCE_DIR)
    get_target_property(sources ${guest} SOURCES)
    get_target_property(libraries ${guest} LINK_LIBRARIES)
    list(TRANSFORM sources PREPEND ${folder}/)
    list(REMOVE_ITEM libraries ${host} ${ARGN})
    target_sources(${host} PRIVATE ${sources})
    target_link_libraries(${host} PRIVATE ${libraries})
    set_target_properties(${guest} PROPERTIES SOURCES ${empty} DISABLE_PRECOMPILE_HEADERS ON UNITY_BUILD OFF)
  endforeach()
endfunction()

if(CMAKE_UNITY_BUILD)
  tern_compile_together(tern_store_protocol tern_retained tern_leader)
  tern_compile_together(tern_body tern_forward tern_routes tern_store tern_membership tern_store_loop)
  tern_compile_together(tern_admin_calls tern_admin_nodes tern_admin_accounts tern_admin_search)
  tern_compile_together(tern_admin_handlers tern_metrics tern_node)
endif()
