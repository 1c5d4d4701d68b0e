# Tests about the source itself: what may include what, what may use which tool, left-over markers.
add_test(NAME source.layers
  COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/layers_test.py
          ${PROJECT_SOURCE_DIR} ${TERN_LAYERS})

foreach(subject banned class_size folders format markers packages pages scripts seeds tools words)
  add_test(NAME source.${subject}
    COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py ${PROJECT_SOURCE_DIR})
  set_tests_properties(source.${subject} PROPERTIES
    LABELS source TIMEOUT 120 SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\]")
endforeach()

foreach(linter clang-tidy eslint flake8 mypy shellcheck)
  add_test(NAME lint.${linter} COMMAND ${PROJECT_SOURCE_DIR}/tools/lint --no-analyzer --build ${PROJECT_BINARY_DIR} ${linter})
  set_tests_properties(lint.${linter} PROPERTIES LABELS lint TIMEOUT 300)
endforeach()
# It takes minutes when nothing is cached. It comes last, because tools/test fills the cache while the other tests run.
set_tests_properties(lint.clang-tidy PROPERTIES TIMEOUT 1800 COST -1)
add_test(NAME lint.analyzer COMMAND ${PROJECT_SOURCE_DIR}/tools/lint --build ${PROJECT_BINARY_DIR} clang-tidy)
set_tests_properties(lint.analyzer PROPERTIES LABELS "lint;slow;long" TIMEOUT 1800 DEPENDS lint.clang-tidy)

foreach(tool bench lint soak times)
  add_test(NAME source.${tool} COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${tool}_test.py)
  set_tests_properties(source.${tool} PROPERTIES LABELS source TIMEOUT 300)
endforeach()
set_tests_properties(source.bench PROPERTIES LABELS "source;long")

if(TARGET ternmq)
  add_test(NAME source.reference
    COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/reference_test.py ${PROJECT_SOURCE_DIR} $<TARGET_FILE:ternmq>)
  set_tests_properties(source.reference PROPERTIES
    LABELS source TIMEOUT 60)
endif()
