#include "broker/node/hook_setup.h"

#include "broker/hook/grpc/grpc_backend.h"
#include "broker/hook/vernemq/vernemq_backend.h"

namespace tern::node {

std::vector<hook::Definition> MakeHookDefinitions(const config::Settings& settings,
                                                  const std::string& node_name) {
  std::vector<hook::Definition> definitions;
  definitions.reserve(settings.hooks.size());
  for (const config::Hook& entry : settings.hooks) {
    definitions.push_back(
        {entry, entry.grpc.empty()
                    ? hook::MakeVernemqBackend(entry)
                    : hook::MakeGrpcBackend(entry, node_name, settings.mqtt.max_packet_size)});
  }
  return definitions;
}

}  // namespace tern::node
