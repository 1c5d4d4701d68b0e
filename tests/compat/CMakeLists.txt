# Compatibility with every release in releases/; make_fixtures.py adds one.
if(TARGET ternmq AND TARGET ternctl)
  tern_python_test(compat releases_test.py TIMEOUT 240 LABELS integration ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
  # ctest caches the list of cases until a Python file changes, but a new release only adds a folder.
  file(GLOB releases CONFIGURE_DEPENDS releases/* killed/*)
  file(REMOVE ${CMAKE_CURRENT_BINARY_DIR}/compat.cases)
endif()
