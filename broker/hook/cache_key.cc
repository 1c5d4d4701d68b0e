#include "broker/hook/cache_key.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include <cstdint>
#include <optional>

#include "storage/base/check.h"

namespace tern::hook {

namespace {

void AppendKeyNumber(std::size_t number, std::string& key) {
  for (unsigned shift = 0; shift < 32; shift += 8) key += static_cast<char>(number >> shift);
}

void AppendKeyText(std::string_view text, std::string& key) {
  AppendKeyNumber(text.size(), key);
  key += text;
}

void AppendKeyOption(const std::optional<std::string>& text, std::string& key) {
  key += text ? '1' : '0';
  if (text) AppendKeyText(*text, key);
}

void AppendKeyPairs(const Attributes& pairs, std::string& key) {
  AppendKeyNumber(pairs.size(), key);
  for (const auto& [name, value] : pairs) {
    AppendKeyText(name, key);
    AppendKeyText(value, key);
  }
}

void AppendKeyClient(const ClientInfo& client, std::string& key) {
  AppendKeyText(client.tenant, key);
  AppendKeyText(client.client_id, key);
  AppendKeyOption(client.user_name, key);
  AppendKeyText(client.address, key);
  key += static_cast<char>(client.version);
  key += client.clean_start ? '1' : '0';
  AppendKeyPairs(client.attributes, key);
}

void AppendKeyDetails(const auth::ConnectDetails& details, std::string& key) {
  AppendKeyText(details.listener.host, key);
  AppendKeyNumber(details.listener.port, key);
  AppendKeyText(details.server_name, key);
  AppendKeyNumber(details.session_expiry_s, key);
  AppendKeyNumber(details.maximum_packet_size, key);
  AppendKeyNumber(details.receive_maximum, key);
  AppendKeyNumber(details.topic_alias_maximum, key);
  for (const bool flag :
       {details.listener.tls, details.listener.websocket, details.request_response_information,
        details.request_problem_information}) {
    key += flag ? '1' : '0';
  }
}

std::string HashKey(std::string_view text) {
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const std::uint8_t*>(text.data()), text.size(),
         reinterpret_cast<std::uint8_t*>(hash.data()));
  return hash;
}

std::string MakeKeySalt() {
  std::string salt(32, '\0');
  TERN_CHECK(
      RAND_bytes(reinterpret_cast<std::uint8_t*>(salt.data()), static_cast<int>(salt.size())) == 1,
      "the system has random numbers");
  return salt;
}

}  // namespace

std::string MakeLoginKey(const Login& login) {
  static const std::string kSalt = MakeKeySalt();
  std::string text = kSalt;
  AppendKeyClient(login.client, text);
  AppendKeyText(login.transport_user, text);
  AppendKeyPairs(login.user_properties, text);
  AppendKeyDetails(login.details, text);
  AppendKeyOption(login.password, text);
  return HashKey(text);
}

std::string MakeClientKey(const ClientInfo& client) {
  std::string text;
  AppendKeyClient(client, text);
  return HashKey(text);
}

void AppendAccessKey(auth::Action action, std::string_view topic, mqtt::QoS qos, std::string& key) {
  key += static_cast<char>(action);
  key += static_cast<char>(qos);
  AppendKeyText(topic, key);
}

void AppendSubscribeKey(const AccessRequest& request, std::string& key) {
  key += static_cast<char>(auth::Action::kSubscribe);
  AppendKeyPairs(request.properties.user_properties, key);
  AppendKeyNumber(request.properties.subscription_id, key);
  for (const TopicAccess& access : request.topics) {
    AppendAccessKey(auth::Action::kSubscribe, access.topic, access.qos, key);
    key += access.options.no_local ? '1' : '0';
    key += access.options.retain_as_published ? '1' : '0';
    key += static_cast<char>(access.options.retain_handling);
  }
}

}  // namespace tern::hook
