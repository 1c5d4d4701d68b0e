# The libraries that a unity build compiles together.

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

tern_compile_together(tern_store_protocol tern_retained tern_leader)
tern_compile_together(tern_body tern_forward tern_routes tern_store tern_membership tern_store_loop)
tern_compile_together(tern_admin_calls tern_admin_accounts tern_admin_search)
tern_compile_together(tern_admin_streams tern_admin_explain tern_admin_sinks tern_admin_tenants tern_reconcile)
tern_compile_together(tern_admin_handlers tern_metrics tern_node)
