// Included before every source of an AddressSanitizer build.
//
// Under that sanitizer, Abseil's hash tables have another layout and poison their free slots. The
// system's library, which does part of their work, is built without it, so its headers must not
// notice the sanitizer either.
#pragma once

#include <absl/base/config.h>

#undef ABSL_HAVE_ADDRESS_SANITIZER
