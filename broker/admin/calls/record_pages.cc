#include "broker/admin/calls/record_pages.h"

#include "broker/admin/calls/page.h"

namespace tern::admin {

std::optional<RecordPlace> ParseRecordPlace(const std::string& cursor) {
  RecordPlace place;
  if (!DecodeCursor(cursor, place.shard, place.client_id)) return std::nullopt;
  return place;
}

std::string TextOf(const RecordPlace& place) {
  return EncodeCursor(place.shard, place.client_id);
}

}  // namespace tern::admin
