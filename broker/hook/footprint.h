// Estimates of the heap memory behind requests, answers and events, for the bounds in bytes.
#pragma once

#include <cstddef>
#include <vector>

#include "broker/hook/backend.h"

namespace tern::hook {

[[nodiscard]] inline std::size_t CountBytes(const Attributes& pairs) noexcept {
  std::size_t bytes = pairs.size() * sizeof(Attributes::value_type);
  for (const auto& [name, value] : pairs) bytes += name.size() + value.size();
  return bytes;
}

[[nodiscard]] inline std::size_t CountBytes(const ClientInfo& client) noexcept {
  return client.client_id.size() + (client.user_name ? client.user_name->size() : 0) +
         client.address.size() + client.tenant.size() + CountBytes(client.attributes);
}

[[nodiscard]] inline std::size_t CountBytes(const Message& message) noexcept {
  return message.topic.size() + message.payload.size() + message.properties.size();
}

[[nodiscard]] inline std::size_t CountBytes(const std::vector<TopicAccess>& topics) noexcept {
  std::size_t bytes = topics.size() * sizeof(TopicAccess);
  for (const TopicAccess& access : topics) bytes += access.topic.size();
  return bytes;
}

[[nodiscard]] inline std::size_t CountBytes(const AccessRequest& request) noexcept {
  return CountBytes(*request.client) + CountBytes(request.topics) +
         CountBytes(request.properties.user_properties);
}

[[nodiscard]] inline std::size_t CountBytes(const Login& login) noexcept {
  return CountBytes(login.client) + (login.password ? login.password->size() : 0) +
         login.transport_user.size() + CountBytes(login.user_properties) +
         login.details.server_name.size();
}

[[nodiscard]] inline std::size_t CountBytes(const LoginResult& result) noexcept {
  std::size_t bytes = (result.user_name ? result.user_name->size() : 0);
  if (result.overrides.client_id) bytes += result.overrides.client_id->size();
  if (result.tenant) bytes += result.tenant->size();
  if (result.rules) {
    for (const auth::AccessRule& rule : *result.rules) bytes += sizeof(rule) + rule.filter.size();
  }
  return bytes + CountBytes(result.attributes);
}

[[nodiscard]] inline std::size_t CountBytes(const AccessResult& result) noexcept {
  std::size_t bytes = result.topics.size() * sizeof(TopicDecision);
  for (const TopicDecision& decision : result.topics) {
    if (decision.replacement) bytes += decision.replacement->topic.size();
  }
  return bytes;
}

[[nodiscard]] inline std::size_t CountBytes(const Event& event) noexcept {
  return (event.client != nullptr ? CountBytes(*event.client) : 0) + event.reason.size() +
         CountBytes(event.topics) + CountBytes(event.message) + CountBytes(event.refused) +
         CountBytes(event.properties.user_properties);
}

}  // namespace tern::hook
