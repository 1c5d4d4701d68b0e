# Read by ctest, whose environment every test inherits.
# Python would otherwise iterate over sets of strings in a different order in each process.
set(ENV{PYTHONHASHSEED} 0)
