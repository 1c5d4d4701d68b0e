#include "broker/bridge/definition_hash.h"

#include <initializer_list>
#include <string>

#include "broker/routing/keyed_hash.h"
#include "storage/base/fields.h"

namespace tern::bridge {

std::uint64_t HashDefinition(const config::Bridge& definition) {
  FieldWriter out;
  const auto put_numbers = [&out](auto... numbers) {
    (out.Put(static_cast<std::uint64_t>(numbers)), ...);
  };
  const auto put_texts = [&out](const auto&... texts) { (out.PutBytes(AsBytes(texts)), ...); };
  const config::BridgeQueue& queue = definition.queue;
  const config::BridgeRemote& remote = definition.remote;
  put_numbers(definition.addresses.size(), definition.topics.size(), definition.round_robin,
              definition.version, definition.try_private, definition.loop_guard,
              definition.session_expiry.count(), definition.keepalive.count(),
              definition.reconnect.min.count(), definition.reconnect.max.count(),
              definition.state.remote, definition.tls.min_version);
  put_numbers(queue.messages, queue.bytes, queue.full, queue.keep_qos0);
  put_numbers(remote.max_qos, remote.retain, remote.max_packet_size, remote.max_inflight,
              remote.rate);
  put_texts(definition.client_id, definition.user_name, definition.local_user,
            definition.state.topic, definition.tls.server_name);
  for (const config::BridgeAddress& address : definition.addresses) put_texts(address.url);
  for (const config::BridgeTopic& rule : definition.topics) {
    put_texts(rule.filter, rule.local_prefix, rule.remote_prefix);
    put_numbers(rule.direction, rule.qos);
  }
  for (const std::string& protocol : definition.tls.alpn) put_texts(protocol);
  // The number tells it from a protocol.
  if (!definition.tenant.empty()) {
    put_texts(definition.tenant);
    put_numbers(definition.tls.alpn.size());
  }
  return routing::SipHash(routing::HashKey{}, out.text()) | 1U;
}

}  // namespace tern::bridge
