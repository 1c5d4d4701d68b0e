# How hard g++ optimises each folder of a release build. The others get -O2.

# A message passes hundreds of small functions in these libraries, so inlining them is worth the build time.
# Their loops are short, and vectorising them only adds code.
tern_find_targets(hot_libraries storage/journal "cluster/(raft|group|wire)" "broker/(mqtt|net|streams|session|store.*)")
list(REMOVE_ITEM hot_libraries tern_raft_planted tern_upgrade)
foreach(library IN LISTS hot_libraries)
  target_compile_options(${library} PRIVATE -O3 -fno-tree-vectorize -fPIE -fno-plt
    --param=inline-unit-growth=300 --param=max-inline-insns-auto=100 --param=large-function-growth=400)
endforeach()

# Of an inline function that several objects define, the linker keeps the first. That must be a fast one, so the
# objects of the message path are passed as options, which come before all others.
tern_find_targets(warm_libraries "storage/(base|table)" "cluster/(stream|peer)"
  "broker/(routing|net/tls|net/websocket|admission|hook|bridge)")
foreach(library IN LISTS hot_libraries warm_libraries ITEMS tern_auth)
  target_link_options(ternmq PRIVATE $<TARGET_OBJECTS:${library}>)
endforeach()

# For tools/package --profile. Code that the training did not reach is optimised as if there were no profile.
if(TERN_PROFILE)
  set(profile_generate -fprofile-generate -fprofile-update=atomic)
  # The counts of a few functions do not add up, which is an error without the correction.
  # At link time, g++ finds overflows that cannot happen.
  set(profile_use -fprofile-use -fprofile-correction -fprofile-partial-training -flto=auto -Wno-stringop-overflow -Wno-stringop-overread)
  foreach(library IN LISTS hot_libraries warm_libraries ITEMS tern_auth)
    target_compile_options(${library} PRIVATE ${profile_${TERN_PROFILE}})
    target_link_options(${library} INTERFACE ${profile_${TERN_PROFILE}})
  endforeach()
endif()

function(tern_optimise_less level)
  foreach(target IN LISTS ARGN)
    # At these levels, g++ finds overflows in std::string that cannot happen.
    target_compile_options(${target} PRIVATE ${level}
      -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-maybe-uninitialized)
  endforeach()
endfunction()

# These run in every turn or work through large amounts of data, or their time goes to a hash or a call over the network.
tern_find_targets(targets storage/disk "cluster/(directory|life)" "broker/(accounts|auth|hook/.*)" "tools/(ternctl|raftread)")
tern_optimise_less(-O1 ${targets} tern_hook_proto)

# Startup, configuration and the admin API. -Og compiles faster than any other level, even -O0.
tern_find_targets(targets storage/home "cluster/(bootstrap|question|snapshot)"
  "broker/(admin.*|config|metrics|net/dial|node|reconcile|recovery|store/upgrade|streams/definitions)")
tern_optimise_less(-Og ${targets} tern_proto)

# g++ takes the move of an empty absl::InlinedVector, as in a request::Publish, and the reset of an empty std::optional
# for reads of uninitialized memory.
foreach(target tern_shard tern_store_protocol tern_leader tern_body tern_forward tern_store)
  target_compile_options(${target} PRIVATE -Wno-maybe-uninitialized)
endforeach()
