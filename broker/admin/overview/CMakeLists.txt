tern_library(tern_admin_overview
  SOURCES history.cc history_point.cc node_problems.cc problem_detector.cc problem_log.cc totals.cc
  DEPS tern_usage
  LIBS tern_proto)
