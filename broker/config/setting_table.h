// The table of all settings: each row says key, form, range, whether it can change at run time,
// whether this version has it, and what it means. Loading, --check, the effective configuration and
// the reference in deploy/docs/configuration.md are all driven by it; a new setting is one member
// in settings.h and one row here. Defaults are those of a default-constructed Settings.
#pragma once

#include <span>
#include <string_view>

#include "broker/config/field.h"

namespace tern::config {

enum class Reload : std::uint8_t { kRestart, kRunning };

template <typename Struct>
struct Setting {
  std::string_view key;  // with its sections; below one listener for Setting<Listener>
  Field (*field)(Struct&);
  Form form = Form::kPlain;
  Range range;
  Reload reload = Reload::kRestart;
  std::string_view help;
};

// In the order of the reference; the rows of one section stand together.
[[nodiscard]] std::span<const Setting<Settings>> NodeSettings();

// The keys of each entry of `listeners`.
[[nodiscard]] std::span<const Setting<Listener>> ListenerSettings();

// The keys of each entry of `tenants`.
[[nodiscard]] std::span<const Setting<Tenant>> TenantSettings();

}  // namespace tern::config
