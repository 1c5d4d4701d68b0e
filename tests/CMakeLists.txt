# Debian's own interpreter: python3-paho-mqtt is installed for it and for no other.
set(TERN_PYTHON /usr/bin/python3)
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/support/environment.cmake)

# g++ links with GNU ld by default, which is several times slower. This applies to test programs only.
find_program(TERN_LLD ld.lld)
if(TERN_LLD AND NOT CMAKE_CROSSCOMPILING)  # A cross compiler does not find it.
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-fuse-ld=lld>)
endif()

# tern_optimise_under_sanitizers(TARGET...): sanitizer builds are otherwise unoptimised.
function(tern_optimise_under_sanitizers)
  if(TERN_SANITIZE)
    foreach(target IN LISTS ARGN)
      target_compile_options(${target} PRIVATE -O1)
    endforeach()
  endif()
endfunction()

# The test programs that run under sanitizers with TERN_SHORT_SUITES: those of code that reads what clients and hook
# services send, holds their messages, or provides threads to the rest.
set(TERN_SHORT_SUITE_TESTS
  admission auth base bridge config io_pool journal leader log mqtt net quotas routing_threads session shard sink store tls
  websocket)
# Those of them that thread sanitizer repeats.
set(TERN_SHORT_TSAN_TESTS io_pool journal log net routing_threads)

# Starting a process under a sanitizer costs more than most cases do, so a program runs as three tests, NAME.0 to NAME.2,
# each with a third of its cases.
function(tern_add_to_short_suites name)
  if(NOT name IN_LIST TERN_SHORT_SUITE_TESTS)
    return()
  endif()
  set(labels unit)
  add_dependencies(unit_tests ${name}_test)
  if(name IN_LIST TERN_SHORT_TSAN_TESTS)
    list(APPEND labels tsan)
    add_dependencies(tsan_tests ${name}_test)
  endif()
  foreach(shard RANGE 2)
    add_test(NAME ${name}.${shard} COMMAND ${name}_test --gtest_brief=1)
    set_tests_properties(${name}.${shard} PROPERTIES
      LABELS "${labels}" TIMEOUT 600 ENVIRONMENT "GTEST_TOTAL_SHARDS=3;GTEST_SHARD_INDEX=${shard}")
  endforeach()
endfunction()

# tern_test(NAME LIBS ... SOURCES ... [LABELS ...] [OPTIMISED])
#
# One program of GoogleTest cases, NAME_test. Each case is a ctest of its own, named NAME.Suite.Case.
# All of them run under address sanitizer too (tests/suites), those labelled tsan, which is for
# subjects with threads, under thread sanitizer as well. Fuzzers add themselves to fuzz_tests, label fuzz.
#
# The cases themselves are compiled without optimisation, which takes a third of the
# time; what they test is optimised as ever. OPTIMISED is for cases that compute much.
add_custom_target(unit_tests)
add_custom_target(tsan_tests)
add_custom_target(fuzz_tests)
function(tern_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "OPTIMISED" "" "LIBS;SOURCES;LABELS")
  add_executable(${name}_test ${arg_SOURCES})
  target_link_libraries(${name}_test PRIVATE tern_options ${arg_LIBS} GTest::gtest GTest::gmock GTest::gtest_main)
  if(arg_OPTIMISED)
    tern_optimise_under_sanitizers(${name}_test)
  else()
    target_compile_options(${name}_test PRIVATE -O0)
  endif()
  if(TERN_BUILD_ONCE AND (name IN_LIST TERN_SHORT_SUITE_TESTS OR "long" IN_LIST arg_LABELS))
    set_target_properties(${name}_test PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  endif()
  if(TERN_SHORT_SUITES)
    tern_add_to_short_suites(${name})
    return()
  endif()
  gtest_discover_tests(${name}_test TEST_PREFIX ${name}. DISCOVERY_TIMEOUT 60 TEST_LIST ${name}_cases
    PROPERTIES TIMEOUT 300)
  # gtest_discover_tests() cannot carry a list as a property, so the labels are set by a file of their own.
  set(labels_file ${CMAKE_CURRENT_BINARY_DIR}/${name}_labels.cmake)
  file(CONFIGURE OUTPUT ${labels_file} @ONLY CONTENT
    "set_tests_properties(\${@name@_cases} PROPERTIES LABELS \"unit;@arg_LABELS@\")\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${labels_file})
  add_dependencies(unit_tests ${name}_test)
  if("tsan" IN_LIST arg_LABELS)
    add_dependencies(tsan_tests ${name}_test)
  endif()
endfunction()

# These run with three shard threads. The others keep the default, which is one on a small node.
set(TERN_TESTS_WITH_WORKERS
  accounts.tenants accounts.users definitions.nodes
  integration.admin_api integration.bridge_queue integration.cluster_admin integration.feed
  integration.search integration.sys integration.tenant_quotas sink.http
  ternctl.backup ternctl.bridge ternctl.explain ternctl.sinks ternctl.stream_backup ternctl.streams)

# tern_python_test(NAME FILE TIMEOUT seconds LABELS ... [ENVIRONMENT NAME=value ...] [PROPERTIES ...])
#
# One file of unittest cases, which find the broker in TERNMQ. Each case is a ctest of its own, named
# NAME.Class.test_case, so that ctest's summary says which one failed; the cases of a class that share
# what setUpClass() starts are one, NAME.Class. They are listed when ctest starts.
function(tern_python_test name file)
  if(TERN_SHORT_SUITES)  # They do not run there, and listing them takes time.
    return()
  endif()
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "TIMEOUT" "LABELS;ENVIRONMENT;PROPERTIES")
  list(APPEND arg_ENVIRONMENT TERNMQ=$<TARGET_FILE:ternmq>)
  if(name IN_LIST TERN_TESTS_WITH_WORKERS)
    list(APPEND arg_ENVIRONMENT TERNMQ_TEST_WORKERS=3)
  endif()
  list(TRANSFORM arg_PROPERTIES REPLACE ".+" "[=[\\0]=]")
  list(JOIN arg_PROPERTIES " " properties)
  set(stem ${CMAKE_CURRENT_BINARY_DIR}/${name})
  file(GENERATE OUTPUT ${stem}.cmake CONTENT "include(\"${PROJECT_SOURCE_DIR}/tests/support/add_cases.cmake\")
add_cases(${name} ${TERN_PYTHON} \"${CMAKE_CURRENT_SOURCE_DIR}/${file}\" \"${stem}.cases\"
  \"${arg_ENVIRONMENT}\" \"${arg_LABELS}\" TIMEOUT ${arg_TIMEOUT} ${properties})\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${stem}.cmake)
endfunction()

add_subdirectory(accounts)
add_subdirectory(definitions)
add_subdirectory(admin)
add_subdirectory(admission)
add_subdirectory(auth)
add_subdirectory(base)
add_subdirectory(bridge)
add_subdirectory(compat)
add_subdirectory(config)
add_subdirectory(deploy)
add_subdirectory(directory)
add_subdirectory(disk)
add_subdirectory(jitter)
add_subdirectory(journal)
add_subdirectory(source)
add_subdirectory(suites)
add_subdirectory(clients)
add_subdirectory(integration)
add_subdirectory(differential)
add_subdirectory(nemesis)
add_subdirectory(conformance)
add_subdirectory(ternbench)
add_subdirectory(ternctl)
add_subdirectory(mqtt)
if(TERN_BUILD_ONCE)
  add_subdirectory(bench EXCLUDE_FROM_ALL)
else()
  add_subdirectory(bench)
endif()
add_subdirectory(group)
add_subdirectory(home)
add_subdirectory(hook)
add_subdirectory(routing)
add_subdirectory(raft)
add_subdirectory(raftread)
add_subdirectory(net)
add_subdirectory(net/websocket)
add_subdirectory(table)
add_subdirectory(model)
add_subdirectory(store)
add_subdirectory(session)
add_subdirectory(sink)
add_subdirectory(node)
add_subdirectory(tenancy)
add_subdirectory(sim)
add_subdirectory(peer)
add_subdirectory(question)
add_subdirectory(wire)
add_subdirectory(life)
add_subdirectory(snapshot)
add_subdirectory(stream)

# After all libraries that a fuzzer may link.
add_subdirectory(fuzz)

# The targets in which the simulators and the model-based tests spend their time.
tern_optimise_under_sanitizers(tern_mqtt tern_mqtt_testing)
if(NOT TERN_SHORT_SUITES)
  tern_optimise_under_sanitizers(
    tern_base tern_directory tern_disk tern_group tern_journal tern_leader tern_life tern_net tern_raft
    tern_routing tern_session tern_shard tern_stream tern_wire
    tern_body tern_forward tern_membership tern_retained tern_routes tern_store tern_store_loop tern_store_protocol
    cluster_sim_lib disk_testing life_test mqtt_sim_lib peer_testing)
endif()

# Fixtures that compute little are compiled like the cases that use them.
foreach(fixture fake_calls group_testing instant_hosting led_store model_store proxied_store raft_testing replica_rig
                session_rig tls_testing)
  target_compile_options(${fixture} PRIVATE -O0)
  set_target_properties(${fixture} PROPERTIES EXCLUDE_FROM_ALL ON)
endforeach()

if(TERN_BUILD_ONCE)
  set_target_properties(packet_seeds tern_mqtt_testing PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

# The simulators spend their time in the broker's libraries, so their own code gains little from -O2.
if(NOT TERN_SANITIZE AND NOT TERN_COVERAGE AND CMAKE_BUILD_TYPE MATCHES "^Rel")
  foreach(simulator cluster_sim cluster_sim_lib mqtt_sim_lib raft_sim_lib)
    target_compile_options(${simulator} PRIVATE -O1)
  endforeach()
endif()
if(TERN_SIMULATOR_PROFILE)
  include(${PROJECT_SOURCE_DIR}/tools/cmake/simulator.cmake)
endif()
