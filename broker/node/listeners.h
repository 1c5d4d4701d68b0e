// The configured listeners as the network layer takes them: what their keys mean for sockets, and
// the layers (TLS, WebSocket) that their connections pass, from the bottom up.
//
// Life: made by the node before its acceptor; owns the layers, so it outlives reactors and
// handshakers.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/metrics.h"
#include "broker/config/settings.h"
#include "broker/net/handler.h"
#include "broker/net/listener_state.h"
#include "broker/net/tls/tls_layer.h"
#include "broker/net/websocket/websocket_pipe.h"
#include "broker/node/certificate_files.h"

namespace tern::node {

class Listeners {
 public:
  // `settings` must outlive this. Throws std::runtime_error that names listener and key.
  explicit Listeners(const std::vector<config::Listener>& settings);
  ~Listeners();
  Listeners(const Listeners&) = delete;
  Listeners& operator=(const Listeners&) = delete;

  // What to listen on, in the order of the configuration; one factory for each listener.
  [[nodiscard]] std::vector<net::ListenerOptions> Options(
      std::span<net::HandlerFactory* const> factories) const;

  void RegisterMetrics(admin::Metrics& metrics) const;
  // Null without TLS.
  [[nodiscard]] const tls::TlsLayer* tls_layer(std::size_t listener) const {
    return tls_[listener] ? tls_[listener]->layer() : nullptr;
  }
  // Whether it requires a client certificate, and none of its CRLs or none of its CAs is valid.
  [[nodiscard]] bool RejectsAllCertificates(std::size_t listener) const;

  [[nodiscard]] std::vector<WatchedFiles*> ListWatchedFiles();
  // Whether a listener has reloaded its CRLs since the last call.
  [[nodiscard]] bool PollCrlReloads();

 private:
  [[nodiscard]] std::vector<net::PipeLayer*> LayersOf(std::size_t listener) const;

  const std::vector<config::Listener>& settings_;
  std::vector<std::unique_ptr<CertificateFiles>> tls_;  // By listener; null without TLS.
  std::vector<std::unique_ptr<net::websocket::Layer>>
      websocket_layers_;  // By listener; null without.
  std::uint64_t crl_reloads_ = 0;
};

// "mqtts".
[[nodiscard]] std::string_view TypeText(config::ListenerType type) noexcept;
[[nodiscard]] std::vector<net::Network> NetworksOf(const std::vector<std::string>& texts);

}  // namespace tern::node
