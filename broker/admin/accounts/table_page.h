// One page of a list of users, roles, bans or tenants.
#pragma once

#include <string>
#include <string_view>

#include "broker/admin/api/outcome.h"
#include "broker/admin/calls/page.h"
#include "broker/auth/sorted_table.h"
#include "storage/base/fields.h"

namespace tern::admin {

// `get_name` returns the name under which a row is listed, or an empty one to skip it. `add` takes
// the row and that name, and returns the bytes that it has added to the response.
template <typename Row, typename Request, typename GetName, typename Add>
Outcome ReadTablePage(const auth::SortedTable<Row>& rows, const Request& request, std::string& next,
                      const GetName& get_name, const Add& add) {
  constexpr std::size_t kTablePageBytesMax = std::size_t{1} << 20U;
  const auto after = ParseCursor(request.cursor());
  if (!after) return {Outcome::Kind::kInvalid, "invalid cursor; use `next` of the previous page"};
  Page page(request.limit());
  std::size_t bytes = 0;
  const Row* last = nullptr;
  rows.VisitAfter(AsText(*after), [&](const Row& row) {
    const std::string_view name = get_name(row);
    if (name.empty() || !name.starts_with(request.prefix())) return true;
    if (last != nullptr && (page.wanted() == 0 || bytes > kTablePageBytesMax)) {
      next = CursorText(AsBytes(last->name));
      return false;
    }
    bytes += add(row, name);
    page.Took(1);
    last = &row;
    return true;
  });
  return {};
}

}  // namespace tern::admin
