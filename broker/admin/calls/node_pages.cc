#include "broker/admin/calls/node_pages.h"

#include "storage/base/fields.h"

namespace tern::admin {

std::string FormatListPosition(const ListPosition& position) {
  FieldWriter writer;
  writer.PutText(position.part);
  writer.PutBytes(AsBytes(position.cursor));
  return CursorText(writer.Take());
}

std::optional<ListPosition> ParseListPosition(const std::string& cursor) {
  if (cursor.empty()) return ListPosition();
  const auto bytes = ParseCursor(cursor);
  if (!bytes) return std::nullopt;
  FieldReader reader(*bytes);
  ListPosition position;
  position.part = reader.GetText();
  position.cursor = AsText(reader.GetBytes());
  if (!reader.Complete()) return std::nullopt;
  return position;
}

}  // namespace tern::admin
