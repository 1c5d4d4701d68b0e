tern_library(tern_retained
  SOURCES floor_reader.cc page_merger.cc retained_budget.cc retained_scanner.cc retained_store.cc
    retained_usage_exchange.cc retained_view.cc
  DEPS tern_store_protocol)
