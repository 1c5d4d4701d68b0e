#include "broker/session/handshake/listener_options.h"

#include "broker/tenancy/names.h"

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

}  // namespace tern::session
