// Finds the system's CA certificates. OpenSSL and libcurl look only where the distribution that
// built them stores these, and the tarball takes Debian's builds to other distributions.
#pragma once

#include <unistd.h>

#include <initializer_list>

namespace tern {

// Returns the path of the CA bundle, or null if there is none. gRPC searches these paths itself.
inline const char* FindSystemCaFile() {
  for (const char* path : {"/etc/ssl/certs/ca-certificates.crt",                 // Debian, Arch
                           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL
                           "/etc/ssl/ca-bundle.pem"}) {                          // SUSE
    if (::access(path, R_OK) == 0) return path;
  }
  return nullptr;
}

}  // namespace tern
