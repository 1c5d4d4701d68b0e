// Mutual TLS of the cluster port, for whoever speaks gRPC there.
#pragma once

#include <memory>

#include "cluster/peer/channel.h"
#include "storage/base/status.h"

namespace grpc {
class ChannelCredentials;
class ServerCredentials;
namespace experimental {
class FileWatcherCertificateProvider;
}  // namespace experimental
}  // namespace grpc

namespace tern::peer {

class Credentials {
 public:
  // Without files: none, and connections are not encrypted. kNotFound names a file that cannot be
  // read.
  static Status Load(const TlsFiles& tls, Credentials& credentials);

  [[nodiscard]] std::shared_ptr<grpc::ChannelCredentials> Client() const;
  [[nodiscard]] std::shared_ptr<grpc::ServerCredentials> Server() const;

 private:
  // Looks at the files now and then; null: no TLS.
  std::shared_ptr<grpc::experimental::FileWatcherCertificateProvider> provider_;
};

}  // namespace tern::peer
