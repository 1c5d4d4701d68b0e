// A Sparkplug Aware server (Sparkplug 3.0, section 10.1.4) retains a copy of each birth message.
#pragma once

#include "broker/session/client.h"

namespace tern::session {

// Does nothing for any other message.
void RetainSparkplugBirth(Client& client, mqtt::MessageView message,
                          const SharedBytes& shared_payload);

}  // namespace tern::session
