// How the options of its listener apply to a client (listener_options.h).

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/listener_options.h"
#include "broker/session/sessions.h"

namespace tern::session {

ListenerOptions MakeListenerOptions(const config::Listener& listener, const config::Auth& auth) {
  ListenerOptions options;
  options.policy.allow_anonymous = listener.allow_anonymous == config::AllowAnonymous::kInherit
                                       ? auth.allow_anonymous
                                       : listener.allow_anonymous == config::AllowAnonymous::kTrue;
  options.policy.files = {auth::MakeFileId(listener.password_file),
                          auth::MakeFileId(listener.acl_file)};
  if (!listener.bind.is_unix()) options.endpoint = {listener.bind.host, listener.bind.port};
  options.endpoint.tls = listener.has_tls();
  options.endpoint.websocket = listener.has_websocket();
  if (!listener.assigned_id_prefix.empty())
    options.assigned_id_prefix = listener.assigned_id_prefix;
  options.client_id_prefix = listener.client_id_prefix;
  options.max_qos = listener.max_qos;
  options.allow_empty_client_id = listener.allow_empty_client_id;
  options.user_name_as_client_id = listener.user_name_as_client_id;
  options.certificate_tenant = listener.tls.tenant;
  options.tenant = listener.tenant;
  options.policy.is_global = listener.tenant == tenancy::kGlobal;
  options.mount_point = listener.mount_point;
  return options;
}

const ListenerOptions& Client::listener() const noexcept {
  return sessions_.listener(listener_);
}

std::uint8_t Client::max_qos() const noexcept {
  return std::min(listener().max_qos, sessions_.settings().max_qos);
}

std::optional<Refusal> Client::ChooseClientId(const mqtt::Connect& connect) {
  const ListenerOptions& options = listener();
  if (connect.client_id.empty()) {
    if (!options.allow_empty_client_id) {
      return Refusal{mqtt::Reason::kClientIdentifierNotValid,
                     "this listener requires a client identifier",
                     "listeners[].allow_empty_client_id"};
    }
    client_id_ = SharedText(sessions_.MakeClientId(options.assigned_id_prefix));
  }
  if (!client_id().starts_with(options.client_id_prefix)) {
    return Refusal{mqtt::Reason::kNotAuthorized,
                   "the client identifier lacks the prefix that this listener requires",
                   "listeners[].client_id_prefix"};
  }
  if (options.user_name_as_client_id) {
    // Providers judge the identifier that the client will have, as far as it is known yet.
    const net::TransportFacts* facts = connection_.facts();
    const std::string_view user = facts != nullptr && !facts->user_name.empty()
                                      ? std::string_view(facts->user_name)
                                      : connect.user_name.value_or(std::string_view());
    if (!user.empty()) client_id_ = SharedText(user);
  }
  return std::nullopt;
}

std::optional<Refusal> Client::UseUserNameAsClientId(const auth::Identity& identity) {
  if (!listener().user_name_as_client_id) return std::nullopt;
  constexpr const char* kRule = "listeners[].user_name_as_client_id";
  if (identity.user_name.empty()) {
    return Refusal{mqtt::Reason::kNotAuthorized, "this listener requires a user name", kRule};
  }
  if (IsReservedClientId(identity.user_name) || !auth::ValidUserName(identity.user_name)) {
    return Refusal{mqtt::Reason::kClientIdentifierNotValid,
                   "the user name is not a valid client identifier", kRule};
  }
  client_id_ = SharedText(identity.user_name);
  return std::nullopt;
}

std::shared_ptr<const auth::Identity> Client::BindToListener(
    std::shared_ptr<const auth::Identity> identity) const {
  const ListenerOptions& options = listener();
  if (identity->files == options.policy.files && !options.user_name_as_client_id &&
      tenant().empty()) {
    return identity;
  }
  auto bound = std::make_shared<auth::Identity>(*identity);
  bound->files = options.policy.files;
  bound->client_id = client_id_;
  return bound;
}

}  // namespace tern::session
