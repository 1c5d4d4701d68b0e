#include "broker/tenancy/usage/report.h"

#include "broker/tenancy/names.h"
#include "storage/base/fields.h"

namespace tern::tenancy {
namespace {

constexpr std::uint8_t kTenantReportKind = 2;
constexpr std::size_t kReportRowBytesMin = 3 + 3 * 8 + 4;
constexpr std::uint32_t kWantsReplyBit = 1U << 31U;
static_assert(figure::kCount == 31, "each other bit stands for a figure");

}  // namespace

std::vector<std::uint8_t> EncodeReport(const Report& report) {
  FieldWriter out;
  out.Put(kTenantReportKind);
  out.Put(report.from);
  out.Put(report.to);
  out.Put(static_cast<std::uint32_t>(report.rows.size()));
  for (const Report::Row& row : report.rows) {
    out.PutText(row.tenant);
    out.Put(row.tenant_id);
    out.Put(row.version);
    out.Put(row.acknowledged);
    std::uint32_t bits = row.wants_reply ? kWantsReplyBit : 0;
    for (std::size_t i = 0; i < figure::kCount; ++i) bits |= row.figures[i] != 0 ? 1U << i : 0;
    out.Put(bits);
    for (const std::uint64_t value : row.figures) {
      if (value != 0) out.Put(value);
    }
  }
  return out.Take();
}

std::optional<Report> DecodeReport(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  in.Demand(in.Get<std::uint8_t>() == kTenantReportKind);
  Report report{in.Get<std::uint64_t>(), in.Get<std::uint64_t>()};
  report.rows.resize(in.GetCount(kReportRowBytesMin));
  for (Report::Row& row : report.rows) {
    row = {in.GetText(), in.Get<std::uint64_t>(), in.Get<std::uint64_t>(), in.Get<std::uint64_t>()};
    const auto bits = in.Get<std::uint32_t>();
    in.Demand(IsValidName(row.tenant));
    row.wants_reply = (bits & kWantsReplyBit) != 0;
    for (std::size_t i = 0; i < figure::kCount; ++i) {
      if ((bits >> i & 1U) != 0) row.figures[i] = in.Get<std::uint64_t>();
    }
  }
  if (!in.Complete()) return std::nullopt;
  return report;
}

}  // namespace tern::tenancy
