# Read by ctest, not by CMake: see tern_python_test in tests/CMakeLists.txt.
#
# `cases` is where the list is kept until a Python file of the tests changes, `environment` a list
# of NAME=value; what follows is further properties.
function(add_cases name python file cases environment labels)
  file(GLOB_RECURSE sources ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/../*.py)
  foreach(source IN LISTS sources)
    if("${source}" IS_NEWER_THAN "${cases}")
      file(REMOVE ${cases})
      execute_process(COMMAND env ${environment} ${python} ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/list_cases.py
        ${file} ${cases} OUTPUT_QUIET ERROR_QUIET)
      break()
    endif()
  endforeach()

  if(EXISTS ${cases})
    file(STRINGS ${cases} parts)
    foreach(part IN LISTS parts)
      add_test(${name}.${part} ${python} ${file} ${part})
      list(APPEND tests ${name}.${part})
    endforeach()
  else()
    # A file that cannot be listed is run whole, which shows why.
    add_test(${name} ${python} ${file})
    set(tests ${name})
  endif()
  set_tests_properties(${tests} PROPERTIES ENVIRONMENT "${environment}" LABELS "${labels}" ${ARGN})

  file(STRINGS ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/long_cases.txt patterns REGEX "^[^#]")
  list(JOIN patterns "|" pattern)
  list(FILTER tests INCLUDE REGEX "^(${pattern})")
  if(tests)
    set_tests_properties(${tests} PROPERTIES LABELS "${labels};long")
  endif()
endfunction()
