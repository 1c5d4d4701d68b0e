#include "broker/admin/page/page.h"

#include <algorithm>

namespace tern::admin {

const PageFile* FindPageFile(std::string_view path) {
  const std::span<const PageFile> files = ListPageFiles();
  const auto found = std::ranges::find(files, path, &PageFile::path);
  return found == files.end() ? nullptr : &*found;
}

}  // namespace tern::admin
