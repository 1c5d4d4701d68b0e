tern_test(base LIBS tern_base
  SOURCES check_test.cc crc32c_test.cc histogram_test.cc line_limit_test.cc log_line_test.cc named_type_test.cc
          shared_bytes_test.cc shared_text_test.cc text_file_test.cc)
tern_test(log LIBS tern_base SOURCES log_test.cc LABELS tsan)
