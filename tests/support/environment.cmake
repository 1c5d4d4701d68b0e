# Read by ctest, whose environment every test inherits.
# Python would otherwise iterate over sets of strings in a different order in each process.
set(ENV{PYTHONHASHSEED} 0)

# For tools/test: GNU time appends each test's wall, user and system seconds to a file.
if(DEFINED ENV{TERN_TEST_TIMES})
  set(times_folder $ENV{TERN_TEST_TIMES})
  unset(ENV{TERN_TEST_TIMES})  # A suite, which has a ctest of its own, counts as one test.
  function(add_test name)
    cmake_parse_arguments(PARSE_ARGV 1 command "" "" "")
    string(REGEX REPLACE [=[[%\]]=] [=[\0\0]=] escaped "${name}")
    _add_test("${name}" /usr/bin/time --quiet --append "--output=${times_folder}/tests" "--format=%e %U %S ${escaped}"
      ${command_UNPARSED_ARGUMENTS})
  endfunction()
endif()
