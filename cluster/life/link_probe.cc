#include "cluster/life/link_probe.h"

#include "storage/base/fields.h"

namespace tern::life {

SharedBytes EncodeLinkProbe(const LinkProbe& probe) {
  FieldWriter out;
  out.Put(probe.sent_ms, probe.echo_ms, std::uint8_t{probe.wants_padding},
          std::uint8_t{probe.is_link_bad}, probe.ended.raw(),
          static_cast<std::uint8_t>(probe.states.size()));
  for (const LinkState& state : probe.states) {
    const NodeCondition& condition = state.condition;
    out.Put(state.node.raw(), state.version,
            static_cast<std::uint32_t>(state.good_links.to_ulong()),
            static_cast<std::uint32_t>(state.unsteady_links.to_ulong()),
            std::uint8_t{condition.has_lease}, std::uint8_t{condition.has_hung_disk},
            std::uint8_t{condition.has_hung_thread});
  }
  if (probe.has_disk_alarm) out.Put(std::uint8_t{1});
  std::vector<std::uint8_t> bytes = out.Take();
  bytes.resize(bytes.size() + probe.padding_bytes);
  return SharedBytes::Copy(bytes);
}

std::optional<LinkProbe> DecodeLinkProbe(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  const auto get_flag = [&in] {
    const auto flag = in.Get<std::uint8_t>();
    in.Demand(flag <= 1);
    return flag == 1;
  };
  LinkProbe probe;
  probe.sent_ms = in.Get<std::uint64_t>();
  probe.echo_ms = in.Get<std::uint64_t>();
  probe.wants_padding = get_flag();
  probe.is_link_bad = get_flag();
  probe.ended = directory::Incarnation(in.Get<std::uint64_t>());
  probe.states.resize(in.Get<std::uint8_t>());
  for (LinkState& state : probe.states) {
    state.node = directory::NodeId(in.Get<std::uint64_t>());
    state.version = in.Get<std::uint64_t>();
    state.good_links = in.Get<std::uint32_t>();
    state.unsteady_links = in.Get<std::uint32_t>();
    state.condition = {get_flag(), get_flag(), get_flag()};
  }
  probe.has_disk_alarm = in.left() != 0 && bytes.last(in.left()).front() == 1;
  probe.padding_bytes = in.left() - (probe.has_disk_alarm ? 1 : 0);
  if (!in.ok()) return std::nullopt;
  return probe;
}

}  // namespace tern::life
