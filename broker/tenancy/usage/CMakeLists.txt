tern_library(tern_usage
  SOURCES account.cc ledger.cc rate_bucket.cc report.cc
  DEPS tern_base tern_tenancy)
