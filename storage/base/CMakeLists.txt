find_package(spdlog CONFIG REQUIRED)

tern_library(tern_base SOURCES check.cc crc32c.cc damage.cc log.cc log_line.cc text_file.cc LIBS Threads::Threads spdlog::spdlog)
