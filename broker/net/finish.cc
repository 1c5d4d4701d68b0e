#include "broker/net/finish.h"

#include "broker/net/connection.h"
#include "broker/net/reactor.h"

namespace tern::net {

Finish::Finish(Connection& connection, std::uint32_t linger_ms)
    : connection_(connection), deadline_(*this) {
  Restart(linger_ms);
}

void Finish::Restart(std::uint32_t linger_ms) {
  connection_.reactor().ArmDeadline(deadline_, connection_.reactor().now_ms() + linger_ms);
}

void Finish::OnTimer(Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  (void)now_ms;
  connection_.OnDeadline();
}

}  // namespace tern::net
