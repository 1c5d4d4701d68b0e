// Checks a node's certificate as the other nodes of its cluster will.
#pragma once

#include <string>

namespace tern::tls {

// Returns why the chain in `cert_file` is not valid for `host`, as a server and as a client, under
// the CAs of `ca_file`; empty if it is. Blocking file I/O.
[[nodiscard]] std::string VerifyNodeCertificate(const std::string& cert_file,
                                                const std::string& ca_file,
                                                const std::string& host);

}  // namespace tern::tls
