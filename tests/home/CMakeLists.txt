tern_test(home LIBS tern_home disk_testing SOURCES data_directory_test.cc identity_test.cc replacement_test.cc set_aside_test.cc)
