// Files of certificates, keys and revocation lists, read whole and bounded. Every failure is a
// sentence that names the file. Blocking file I/O: start-up and the reloading thread only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/net/tls/openssl_ptr.h"

namespace tern::tls {

// The bytes of a file of at most 64 MiB; nothing, and a sentence in `problem`, when it cannot be.
[[nodiscard]] std::optional<std::string> ReadFile(const std::string& path, std::string& problem);

// At least one certificate, in the order of the file; empty with a sentence in `problem`.
[[nodiscard]] std::vector<X509Ptr> ReadCertificates(const std::string& path, std::string& problem);
// The same, but `path` may also be a directory. As in OpenSSL, only its entries that `openssl
// rehash` has named HASH.N count.
[[nodiscard]] std::vector<X509Ptr> ReadCaCertificates(const std::string& path,
                                                      std::string& problem);
// Null with a sentence in `problem`; also for a key that needs a passphrase.
[[nodiscard]] KeyPtr ReadKey(const std::string& path, std::string& problem);
[[nodiscard]] std::vector<CrlPtr> ReadRevocationLists(const std::string& path,
                                                      std::string& problem);

// A warning for each PEM block that the functions above, and OpenSSL's own, skip without an error.
// Empty if `path` is not a readable file.
[[nodiscard]] std::vector<std::string> ListSkippedBlocks(const std::string& path);

}  // namespace tern::tls
