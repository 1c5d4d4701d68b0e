# Fuzzers, one for each decoder of foreign bytes.

# Adds libFuzzer's coverage counters to a target and to every library of ours that it links, so that the asan
# preset needs no second build of them. Comparisons are not traced: that would slow down the unit tests, and
# fuzz.NAME does not use them (-use_cmp=0). The fuzz preset traces them.
function(tern_add_fuzz_coverage target)
  if(NOT TARGET ${target})
    return()
  endif()
  get_target_property(imported ${target} IMPORTED)
  get_target_property(visited ${target} TERN_FUZZ_COVERAGE)
  if(imported OR visited)
    return()
  endif()
  set_target_properties(${target} PROPERTIES TERN_FUZZ_COVERAGE ON)
  get_target_property(type ${target} TYPE)
  if(type STREQUAL INTERFACE_LIBRARY)
    get_property(libraries TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES)
  else()
    get_property(libraries TARGET ${target} PROPERTY LINK_LIBRARIES)
    # What -fsanitize=fuzzer-no-link enables, without trace-cmp.
    target_compile_options(${target} PRIVATE -fsanitize-coverage=inline-8bit-counters,indirect-calls,pc-table,stack-depth)
  endif()
  foreach(library IN LISTS libraries)
    tern_add_fuzz_coverage(${library})
  endforeach()
endfunction()

# tern_fuzz(NAME LIBS ... SOURCES ... [RUNS 5000])
#
# In the asan and fuzz presets (libFuzzer) NAME_fuzz is the fuzzer, and the test fuzz.NAME runs it a little
# over the kept corpus in corpus/NAME, each time the same way (a gate must be repeatable). Without
# sanitizers NAME_replay runs the corpus once, so that what was found stays found with any compiler:
# the test fuzz_corpus.NAME, which TERN_BUILD_ONCE omits.
# `tools/soak fuzz` searches for longer, with a new seed each time.
# What crashes becomes a file of the corpus and, where it shows a rule, a case of the unit tests.
function(tern_fuzz name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "RUNS" "LIBS;SOURCES")
  if(NOT arg_RUNS)
    set(arg_RUNS 5000)
  endif()
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  if(TERN_FUZZ OR (TERN_SANITIZE MATCHES address AND CMAKE_CXX_COMPILER_ID STREQUAL Clang))
    add_executable(${name}_fuzz ${arg_SOURCES})
    target_link_libraries(${name}_fuzz PRIVATE tern_options ${arg_LIBS})
    if(NOT TERN_FUZZ)
      tern_add_fuzz_coverage(${name}_fuzz)
    endif()
    target_compile_definitions(${name}_fuzz PRIVATE TERN_FUZZ)
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
    # For a repeatable run the inputs come as a sorted list, not in the order of a directory; new inputs
    # are not saved; and compared values, which include addresses, do not guide the mutations.
    file(GLOB inputs CONFIGURE_DEPENDS ${corpus}/*)
    list(JOIN inputs "," inputs)
    set(stem ${CMAKE_CURRENT_BINARY_DIR}/${name})
    file(WRITE ${stem}.inputs "${inputs}")
    # The entropic schedule would take most of so short a run: at first every feature is rare, and it searches them linearly.
    add_test(NAME fuzz.${name} COMMAND ${name}_fuzz
      -seed=1 -runs=${arg_RUNS} -use_cmp=0 -entropic=0 -timeout=20 -artifact_prefix=${stem}- -seed_inputs=@${stem}.inputs)
    set_tests_properties(fuzz.${name} PROPERTIES LABELS fuzz TIMEOUT 600)
    add_dependencies(fuzz_tests ${name}_fuzz)
  elseif(NOT TERN_SANITIZE AND NOT TERN_BUILD_ONCE)
    add_executable(${name}_replay ${arg_SOURCES} replay_main.cc)
    target_link_libraries(${name}_replay PRIVATE tern_options ${arg_LIBS})
    target_compile_options(${name}_replay PRIVATE -O0)
    add_test(NAME fuzz_corpus.${name} COMMAND ${name}_replay ${corpus})
    set_tests_properties(fuzz_corpus.${name} PROPERTIES LABELS unit TIMEOUT 120)
    add_dependencies(unit_tests ${name}_replay)
  endif()
endfunction()

tern_fuzz(journal_records LIBS tern_journal SOURCES journal_records_fuzz.cc)
tern_fuzz(directory_entries LIBS tern_directory SOURCES directory_entries_fuzz.cc)
tern_fuzz(cluster_words LIBS tern_store_loop SOURCES cluster_words_fuzz.cc)
tern_fuzz(admin_request LIBS tern_admin_api SOURCES admin_request_fuzz.cc RUNS 2000)
tern_fuzz(accounts LIBS ternctl_account_import SOURCES accounts_fuzz.cc RUNS 2000)
tern_fuzz(streams LIBS tern_stream_definitions SOURCES streams_fuzz.cc)
tern_fuzz(sink_templates LIBS tern_sink SOURCES sink_templates_fuzz.cc)
tern_fuzz(ban_file LIBS tern_admission SOURCES ban_file_fuzz.cc)
tern_fuzz(decode_packets LIBS tern_mqtt tern_mqtt_testing SOURCES decode_packets_fuzz.cc)
# One run reads a whole configuration twice: some ten thousand times as much work as a packet.
tern_fuzz(config_values LIBS tern_config SOURCES config_values_fuzz.cc RUNS 100)
tern_fuzz(mosquitto_conf LIBS tern_config SOURCES mosquitto_conf_fuzz.cc RUNS 100)
tern_fuzz(access_files LIBS tern_auth SOURCES access_files_fuzz.cc RUNS 2000)
# One run may try every key format that OpenSSL knows.
tern_fuzz(credentials LIBS tern_auth SOURCES credentials_fuzz.cc RUNS 1000)
tern_fuzz(hook_grpc_responses LIBS tern_hook_grpc SOURCES hook_grpc_responses_fuzz.cc)
tern_fuzz(shard_records LIBS tern_shard SOURCES shard_records_fuzz.cc)
tern_fuzz(topic_filter LIBS tern_mqtt tern_tenancy tern_mqtt_testing SOURCES topic_filter_fuzz.cc)
tern_fuzz(near_miss LIBS tern_base tern_mqtt
  SOURCES near_miss_fuzz.cc ${PROJECT_SOURCE_DIR}/broker/admin/explain/near_miss.cc)
tern_fuzz(websocket_frames LIBS tern_net_websocket SOURCES websocket_frames_fuzz.cc)
tern_fuzz(websocket_handshake LIBS tern_net_websocket SOURCES websocket_handshake_fuzz.cc)
tern_fuzz(forwarded_for LIBS tern_net_websocket SOURCES forwarded_for_fuzz.cc)
tern_fuzz(admin_http LIBS tern_admin_api tern_admin_http SOURCES admin_http_fuzz.cc)
tern_fuzz(proxy_header LIBS tern_net SOURCES proxy_header_fuzz.cc)
tern_fuzz(mosquitto_db LIBS ternctl_mosquitto SOURCES mosquitto_db_fuzz.cc)
tern_fuzz(psk_file LIBS tern_tls SOURCES psk_file_fuzz.cc)
tern_fuzz(vernemq_response LIBS tern_hook_vernemq SOURCES vernemq_response_fuzz.cc RUNS 2000)
tern_fuzz(tls_server LIBS tern_tls SOURCES tls_server_fuzz.cc)
tern_fuzz(client_certificate LIBS tern_tls SOURCES client_certificate_fuzz.cc)
# One run starts a broker and a bridge.
tern_fuzz(bridge_remote LIBS tern_bridge session_rig SOURCES bridge_remote_fuzz.cc RUNS 50)

tern_fuzz(link_frames LIBS tern_peer tern_stream tern_wire SOURCES link_frames_fuzz.cc)
tern_fuzz(snapshot_frames LIBS tern_snapshot tern_table SOURCES snapshot_frames_fuzz.cc)

# Writes inputs for decode_packets from the packets of the unit tests: the start of a corpus.
add_executable(packet_seeds packet_seeds.cc)
target_link_libraries(packet_seeds PRIVATE tern_options tern_mqtt tern_mqtt_testing)
