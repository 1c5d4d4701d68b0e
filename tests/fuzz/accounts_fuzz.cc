// Log entries and rows of run-time users, and the files that ternctl imports. What decodes is
// encoded to the same bytes, and what it changes can be checkpointed and loaded.
#include <algorithm>
#include <set>
#include <stdexcept>

#include "broker/accounts/encoding.h"
#include "broker/accounts/validation.h"
#include "storage/base/fields.h"
#include "tests/fuzz/expect.h"
#include "tools/ternctl/account_import.h"

namespace {

namespace accounts = tern::accounts;
using tern::fuzz::Expect;

void CheckEntry(std::span<const std::uint8_t> bytes) {
  accounts::Change change;
  if (!accounts::DecodeChange(bytes, change).ok()) return;
  Expect(std::ranges::equal(accounts::EncodeChange(change), bytes), "an entry has one encoding");
  for (const accounts::Edit& edit : change.edits) static_cast<void>(accounts::ValidateEdit(edit));
  tern::auth::Accounts state;
  std::vector<std::string> keys;
  if (accounts::ApplyChange(change, state, keys).code != accounts::Result::Code::kOk) return;
  accounts::RowLoader loader;
  for (const std::string& key : std::set(keys.begin(), keys.end())) {
    if (const auto value = accounts::EncodeRow(state, key)) {
      Expect(loader.Add(key, *value).ok(), "a written row can be read");
    }
  }
  std::shared_ptr<const tern::auth::Accounts> loaded;
  Expect(loader.Finish(loaded).ok(), "written rows can be loaded");
  Expect(loaded->bytes == state.bytes && loaded->restricted_users == state.restricted_users &&
             loaded->network_bans == state.network_bans &&
             loaded->tenants.size() == state.tenants.size() &&
             loaded->reserves_tenant_prefix == state.reserves_tenant_prefix,
         "loading derives what applying did");
}

void CheckRow(std::string_view value) {
  accounts::RowLoader loader;
  std::shared_ptr<const tern::auth::Accounts> loaded;
  if (loader.Add("\3", value).ok()) static_cast<void>(loader.Finish(loaded));
}

void CheckImport(std::string_view text) {
  try {
    accounts::ValidatePlan(
        text.starts_with('{') ? accounts::ConvertDynamicSecurity("file", text, text.size() % 2 == 0)
                              : tern::ctl::ConvertAccessFiles({}, std::string(text)));
  } catch (const std::runtime_error& error) {
    Expect(*error.what() != '\0', "a refusal has a reason");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  CheckEntry({data, size});
  CheckRow(tern::AsText({data, size}));
  CheckImport(tern::AsText({data, size}));
  return 0;
}
