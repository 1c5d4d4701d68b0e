// A read-only look at a data directory, which a running node may hold.
#pragma once

#include "storage/home/data_directory.h"

namespace tern::home {

// What DataDirectory::Open() would answer before it opens the journal and the tables.
Status VerifyIdentity(disk::Files& files, const Options& options);

}  // namespace tern::home
