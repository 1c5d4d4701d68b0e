tern_library(tern_admin_overview
  SOURCES history.cc history_point.cc totals.cc
  LIBS tern_proto)
