# Whole clusters on virtual time, with the clients and the judge of tests/sim/mqtt.
add_library(cluster_sim_lib STATIC scenario_placement.cc actor.cc bridge_checker.cc bridge_rig.cc bridge_traffic.cc
  node.cc nodes.cc presence_watcher.cc remote_broker.cc run.cc scenario.cc scenario_bridges.cc scenario_presence.cc
  scenario_loops.cc scenario_ordering.cc
  scenario_upgrade.cc rewritten_log.cc scenario_limits.cc scenario_lives.cc scenario_messages.cc scenario_owners.cc scenario_stalls.cc scenario_states.cc scene.cc unrepaired.cc
  scenario_retained.cc scenario_routes.cc scenario_slow_disks.cc scenario_splits.cc)
target_sources(cluster_sim_lib PRIVATE stream_checker.cc stream_consumer.cc stream_faults.cc stream_plan.cc
  retention_checker.cc retention_run.cc stream_auditor.cc
  canary.cc lasting_faults.cc liveness_checker.cc retained_watch_link.cc tenant_checker.cc tenant_rig.cc wide_plan.cc work_count.cc)
target_link_libraries(cluster_sim_lib PUBLIC tern_options mqtt_sim_lib tern_node disk_testing peer_testing)

add_executable(cluster_sim cluster_sim.cc memory_tables.cc)
target_link_libraries(cluster_sim PRIVATE cluster_sim_lib)

tern_test(cluster_sim LIBS cluster_sim_lib
  SOURCES found_test.cc retained_watch_link_test.cc runs_test.cc scenario_test.cc stale_directory_test.cc streams_test.cc tenants_test.cc)
# Its runs do not repeat exactly, so they are left to the full sanitizer suites.
tern_test(store_workers LIBS cluster_sim_lib SOURCES workers_test.cc LABELS tsan long)

# Each schedule is noticed without its repairs. A sanitizer would see nothing here that it does not see above.
if(NOT TERN_SANITIZE)
  target_sources(cluster_sim_test PRIVATE fleet_work_test.cc)
  add_test(NAME cluster_sim.unrepaired COMMAND cluster_sim --unrepaired)
  set_tests_properties(cluster_sim.unrepaired PROPERTIES LABELS "unit;long" TIMEOUT 300)
  add_test(NAME cluster_sim.brief COMMAND cluster_sim --brief --seeds 1 100)
  set_tests_properties(cluster_sim.brief PROPERTIES LABELS "unit" TIMEOUT 600)
  add_test(NAME cluster_sim.upgrading COMMAND cluster_sim --upgrading --brief --seeds 101 30)
  add_test(NAME cluster_sim.rolling COMMAND cluster_sim --rolling --brief --seeds 501 30)
  add_test(NAME cluster_sim.workers_scenarios COMMAND cluster_sim --workers --scenario all)
  add_test(NAME cluster_sim.workers COMMAND cluster_sim --workers --brief --seeds 201 60)
  add_test(NAME cluster_sim.streams COMMAND cluster_sim --streams --brief --seeds 301 20)
  add_test(NAME cluster_sim.retention_rolling COMMAND cluster_sim --retention --rolling --brief --seeds 11 6)
  add_test(NAME cluster_sim.lasting_queues COMMAND cluster_sim --streams --lasting --seeds 1 5)
  add_test(NAME cluster_sim.excluded_joins COMMAND cluster_sim --streams --lasting --seed 104082283)
  add_test(NAME cluster_sim.room_unannounced COMMAND cluster_sim --lasting --fault room-unannounced --seed 1)
  set_tests_properties(cluster_sim.retention_rolling cluster_sim.lasting_queues cluster_sim.excluded_joins
    PROPERTIES LABELS "unit" TIMEOUT 600)
  add_test(NAME cluster_sim.tenants COMMAND cluster_sim --tenants --presence --seeds 401 10)
  set_tests_properties(cluster_sim.tenants cluster_sim.upgrading cluster_sim.streams cluster_sim.workers_scenarios cluster_sim.workers
    cluster_sim.rolling PROPERTIES LABELS "unit" TIMEOUT 600)
  add_test(NAME cluster_sim.lasting COMMAND cluster_sim --lasting --seeds 1 20)
  add_test(NAME cluster_sim.hung_at_start COMMAND cluster_sim --lasting --seed 700988)
  # Elections beside a hung disk (two), a link that flaps from the start, a slow link in a bare quorum,
  # an excluded leader whose old directory yields another serving set, and a successor that cannot win.
  foreach(seed 11001042 11001647 21002740 21009463 357719851 797175423)
    add_test(NAME cluster_sim.lasting_${seed} COMMAND cluster_sim --lasting --seed ${seed})
    set_tests_properties(cluster_sim.lasting_${seed} PROPERTIES LABELS "unit" TIMEOUT 600)
  endforeach()
  add_test(NAME cluster_sim.cut_links COMMAND cluster_sim --link-patterns --seeds 90 36)
  add_test(NAME cluster_sim.down_unreported COMMAND cluster_sim --link-patterns --fault down-unreported --seed 2)
  add_test(NAME cluster_sim.no_serving_set COMMAND cluster_sim --link-patterns --fault no-serving-set --seed 326)
  foreach(seed 1046 1110 1218)
    add_test(NAME cluster_sim.unsteady_link.${seed} COMMAND cluster_sim --link-patterns --seed ${seed})
    set_tests_properties(cluster_sim.unsteady_link.${seed} PROPERTIES LABELS "unit" TIMEOUT 600)
  endforeach()
  set_tests_properties(cluster_sim.lasting cluster_sim.hung_at_start cluster_sim.cut_links PROPERTIES LABELS "unit" TIMEOUT 600)
  set_tests_properties(cluster_sim.down_unreported cluster_sim.no_serving_set cluster_sim.room_unannounced PROPERTIES LABELS "unit" TIMEOUT 300
    PASS_REGULAR_EXPRESSION "G14 no progress")
  add_test(NAME cluster_sim.link_patterns COMMAND cluster_sim --link-patterns --seeds 0 1296)
  set_tests_properties(cluster_sim.link_patterns PROPERTIES LABELS "unit;long" TIMEOUT 1800)
  add_test(NAME cluster_sim.wide COMMAND cluster_sim --wide --brief --seeds 1 40)
  set_tests_properties(cluster_sim.wide PROPERTIES LABELS "unit;long" TIMEOUT 600)
endif()
