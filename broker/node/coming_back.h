// The disk of a node that has left its cluster is started again, and becomes a new node.
//
//   told to leave -> others keep all that it kept -> the card says so, synced -> its life ends ->
//   the directory says that it has left
//   started again -> card and directory agree -> what is there is set aside -> it joins, empty
//
// One of the two is not enough. A node that was dead when it was told to leave has not said itself
// that nobody lacks its disk; and a card may lie on a disk that was put back in time.
#pragma once

#include <functional>

#include "broker/config/settings.h"
#include "cluster/life/record.h"
#include "storage/disk/files.h"

namespace tern::node {

// This node, run by `instance`, may go: nobody lacks what is here. Durable when it returns. Throws
// disk::DataDirError.
void KeepThatItLeft(disk::Files& files, const std::string& instance);

// `card` says that its node has left: waits until the cluster says so, too, and leaves a folder in
// which a new node can begin. The instance that has left with it only waits. Throws Stopped when
// `stopped` says so, disk::DataDirError for a disk that was replaced.
void BeginAnew(const config::Settings& settings, disk::Files& files, const life::Card& card,
               const std::function<bool()>& stopped);

}  // namespace tern::node
