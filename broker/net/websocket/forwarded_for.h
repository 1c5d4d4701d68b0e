// The client's address according to the X-Forwarded-For header of trusted proxies.
#pragma once

#include <span>

#include "broker/net/address.h"
#include "broker/net/network.h"
#include "broker/net/websocket/http_head.h"

namespace tern::net::websocket {

// Each proxy appends the address of its own peer, so the entries are read from the right, starting
// at `peer`, for as long as they are `trusted`. Returns the first address that is not. Whatever is
// to its left may be forged. If the entries run out, or one is not an address, returns the last
// trusted one. The port is 0 unless the entry has one.
[[nodiscard]] PeerAddress FindForwardedClient(std::span<const HttpField> fields,
                                              const PeerAddress& peer,
                                              std::span<const Network> trusted);

}  // namespace tern::net::websocket
