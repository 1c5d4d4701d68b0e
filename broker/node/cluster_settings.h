// Translates the `cluster` settings into what the libraries in cluster/ take.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "broker/config/settings.h"
#include "cluster/bootstrap/bootstrap.h"

namespace tern::node {

using bootstrap::Membership;
using bootstrap::Stopped;

[[nodiscard]] bootstrap::Options MakeBootstrapOptions(const config::Settings& settings);

// bootstrap::FindCluster(), with a warning about settings that the cluster overrides.
[[nodiscard]] std::optional<Membership> JoinCluster(
    const config::Settings& settings, disk::Files& files, const std::function<bool()>& stopped,
    const bootstrap::ReportPhase& report = [](const std::string&) {});

// The highest cluster format that this node accepts.
[[nodiscard]] directory::FormatVersion FormatsOf(const config::Cluster& cluster);

[[nodiscard]] peer::TlsFiles TlsFilesOf(const config::Cluster& cluster);

}  // namespace tern::node
