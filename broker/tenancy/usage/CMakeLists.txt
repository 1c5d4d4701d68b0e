tern_library(tern_usage
  SOURCES tally.cc ledger.cc rate_bucket.cc report.cc
  DEPS tern_base tern_tenancy)
