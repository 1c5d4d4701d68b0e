// What a node can be asked to do: to serve no clients for a while, or to leave for good.
#pragma once

#include <string>

#include "cluster/directory/directory.h"

namespace tern::life {

// Why `node` cannot get that duty now, as a sentence that names who is in the way. Empty: it can.
[[nodiscard]] std::string WhyNot(const directory::Directory& directory, directory::NodeId node,
                                 directory::Node::Duty duty);

// It has given away all that it kept, so nobody lacks it. `votes`: it does in the directory's
// group.
[[nodiscard]] bool MayGo(const directory::Directory& directory, directory::NodeId node, bool votes);

}  // namespace tern::life
