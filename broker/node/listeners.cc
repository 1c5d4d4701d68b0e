#include "broker/node/listeners.h"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <optional>
#include <stdexcept>
#include <utility>

#include "broker/config/field.h"
#include "broker/metrics/node_metrics.h"
#include "broker/node/tls_of.h"

namespace tern::node {
namespace {

std::uint32_t ModeOf(const std::string& octal) {
  std::uint32_t mode = 0;
  std::from_chars(octal.data(), octal.data() + octal.size(), mode, 8);
  return mode;
}

std::unique_ptr<net::websocket::Layer> WebSocketOf(const config::Listener& listener) {
  if (!listener.has_websocket()) return nullptr;
  net::websocket::Options options;
  options.upgrade.path = listener.path;
  options.upgrade.allowed_origins = listener.allowed_origins;
  options.message_bytes_max = listener.max_message_size;
  options.forwarded_for_from = NetworksOf(listener.forwarded_for_from);
  return std::make_unique<net::websocket::Layer>(std::move(options));
}

}  // namespace

std::vector<net::Network> NetworksOf(const std::vector<std::string>& texts) {
  std::vector<net::Network> networks;
  for (const std::string& text : texts) {
    const std::optional<net::Network> network = net::Network::Parse(text);
    if (network) networks.push_back(*network);
  }
  return networks;
}

std::string_view TypeText(config::ListenerType type) noexcept {
  switch (type) {
    case config::ListenerType::kMqtt:
      return "mqtt";
    case config::ListenerType::kMqtts:
      return "mqtts";
    case config::ListenerType::kWs:
      return "ws";
    case config::ListenerType::kWss:
      return "wss";
  }
  return "unknown";
}

Listeners::Listeners(const std::vector<config::Listener>& settings) : settings_(settings) {
  for (const config::Listener& listener : settings) {
    websocket_layers_.push_back(WebSocketOf(listener));
    std::unique_ptr<CertificateFiles>& files = tls_.emplace_back();
    if (!listener.has_tls()) continue;
    const std::string bind = config::FormatHostPort(listener.bind);
    tls::Complaints complaints;
    files = std::make_unique<CertificateFiles>(bind, TlsOptionsOf(listener.tls), complaints);
    for (const tls::Complaint& problem : complaints.problems) {
      throw std::runtime_error("listener " + bind + ": tls." + problem.key + ": " +
                               problem.sentence);
    }
  }
}

Listeners::~Listeners() = default;

std::vector<net::ListenerOptions> Listeners::Options(
    std::span<net::HandlerFactory* const> factories) const {
  std::vector<net::ListenerOptions> all;
  for (std::size_t i = 0; i < settings_.size(); ++i) {
    const config::Listener& listener = settings_[i];
    net::ListenerOptions& options = all.emplace_back();
    options.bind = config::FormatHostPort(listener.bind);
    options.max_connections = listener.max_connections;
    options.connect_rate = listener.connect_rate;
    options.factory = factories[i];
    options.layers = LayersOf(i);
    options.proxy_protocol = listener.proxy_protocol;
    options.proxy_from = NetworksOf(listener.proxy_from);
    if (!listener.has_tls()) {
      options.proxy_certificate.is_required = listener.tls.require_client_cert;
      options.proxy_certificate.names_user = listener.tls.user_name != config::TlsUserName::kNone;
    }
    options.forwarded_for_from = NetworksOf(listener.forwarded_for_from);
    options.handshake_timeout_ms = static_cast<std::uint32_t>(listener.handshake_timeout.count());
    options.unix_mode = ModeOf(listener.unix_mode);
    options.type = TypeText(listener.type);
  }
  return all;
}

std::vector<net::PipeLayer*> Listeners::LayersOf(std::size_t listener) const {
  std::vector<net::PipeLayer*> layers;
  if (tls_[listener] != nullptr) layers.push_back(tls_[listener]->layer());
  if (websocket_layers_[listener] != nullptr) layers.push_back(websocket_layers_[listener].get());
  return layers;
}

bool Listeners::RejectsAllCertificates(std::size_t listener) const {
  const config::ListenerTls& keys = settings_[listener].tls;
  if (tls_[listener] == nullptr || !keys.require_client_cert || !keys.psk_file.empty())
    return false;
  const auto are_invalid = [](const std::vector<tls::Validity>& all) {
    const auto is_valid = [](const tls::Validity& each) {
      return each.IsValid(std::time(nullptr));
    };
    return !all.empty() && std::ranges::none_of(all, is_valid);
  };
  tls::ValiditiesBySetting validities = tls_layer(listener)->validities();
  return are_invalid(validities["tls.crl"]) || are_invalid(validities["tls.client_ca"]);
}

std::vector<WatchedFiles*> Listeners::ListWatchedFiles() {
  std::vector<WatchedFiles*> all;
  for (const auto& each : tls_) {
    if (each != nullptr) all.push_back(&each->files());
  }
  return all;
}

bool Listeners::PollCrlReloads() {
  std::uint64_t reloads = 0;
  for (std::size_t i = 0; i < settings_.size(); ++i) {
    if (tls_[i] != nullptr && !settings_[i].tls.crl.empty()) reloads += tls_layer(i)->reloads();
  }
  return std::exchange(crl_reloads_, reloads) != reloads;
}

void Listeners::RegisterMetrics(admin::Metrics& metrics) const {
  for (std::size_t i = 0; i < settings_.size(); ++i) {
    if (tls_[i] != nullptr)
      metrics::AddTlsMetrics(metrics, config::FormatHostPort(settings_[i].bind), tls_layer(i));
  }
}

}  // namespace tern::node
