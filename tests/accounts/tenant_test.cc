#include <gtest/gtest.h>

#include "broker/accounts/deletion.h"
#include "broker/accounts/validation.h"
#include "broker/tenancy/names.h"
#include "tests/accounts/test_accounts.h"

namespace tern::accounts {
namespace {

class TenantRows : public testing::Test, public TestAccounts {
 protected:
  using Code = Result::Code;

  void SetUp() override {
    ASSERT_EQ(
        Apply({TenantEdit{.name = "a", .quotas = {1U, 2U, 3U, 4U, 5U, 6U}},
               TenantEdit{.name = "ab"}, UserEdit{.name = "u", .client_id = "id", .tenant = "a"}}),
        Code::kOk);
  }

  static TenantEdit BeginDeletion(const char* name) {
    return {Mode::kUpdate, name, {}, tenancy::State::kDeleting};
  }

  [[nodiscard]] std::shared_ptr<const auth::Accounts> Reload() const {
    RowLoader loader;
    for (const std::string& key : keys) {
      const auto value = EncodeRow(*state, key);
      EXPECT_TRUE(IsAccountKey(key) && (!value || loader.Add(key, *value).ok()));
    }
    auto loaded = std::make_shared<const auth::Accounts>();
    EXPECT_TRUE(loader.Finish(loaded).ok());
    return loaded;
  }

  // Returns the banned values.
  std::string ApplyWithBans(const UserEdit& edit, bool may_become_global) {
    const Change change = AddDeletionBans(
        {0, {edit}}, *state, [](const auto&) { return true; },
        [&](const auto&) { return may_become_global; });
    EXPECT_EQ(Apply(change.edits), Code::kOk);
    std::string values;
    state->bans.VisitAfter("", [&](const auth::Ban& ban) {
      values += ban.value + ';';
      return true;
    });
    return values;
  }
};

TEST_F(TenantRows, AUserStaysInItsTenant) {
  EXPECT_EQ(Apply({UserEdit{.name = "v", .tenant = "none"}}), Code::kNotFound);
  for (const Mode mode : {Mode::kCreate, Mode::kUpdate, Mode::kPut, Mode::kDelete}) {
    EXPECT_EQ(Apply({UserEdit{.mode = mode, .name = "u", .tenant = "ab"}}), Code::kConflict);
  }
  EXPECT_EQ(Apply({UserEdit{Mode::kPut, "u"}}), Code::kConflict);
  EXPECT_EQ(Apply({UserEdit{Mode::kUpdate, "u"}}), Code::kOk);
  EXPECT_EQ(state->users.Find("u")->tenant, "a");
  EXPECT_EQ(state->bound_client_ids.front().name, "$tenant/a/id");
}

TEST_F(TenantRows, ADeletionBlocksTheNameAndCannotHitTheNextTenant) {
  TenantEdit stale = BeginDeletion("a");
  stale.id = state->tenants.Find("a")->id;
  EXPECT_EQ(Apply({TenantEdit{Mode::kDelete, "ab"}}), Code::kConflict);
  ASSERT_EQ(
      Apply({stale, stale, BanEdit{.value = "$tenant/a/x"}, BanEdit{.value = "$tenant/ab/x"}}),
      Code::kOk);
  for (const Mode mode : {Mode::kCreate, Mode::kUpdate, Mode::kPut, Mode::kEnsure, Mode::kDelete}) {
    EXPECT_EQ(Apply({TenantEdit{mode, "a", {}, tenancy::State::kEnabled}}), Code::kConflict);
  }
  EXPECT_EQ(Apply({UserEdit{.name = "v", .tenant = "a"}}), Code::kConflict);
  ASSERT_EQ(Apply({UserEdit{Mode::kDelete, "u"}, TenantEdit{Mode::kDelete, "a"}}), Code::kOk);
  ASSERT_EQ(state->bans.size(), 1U);
  EXPECT_EQ(state->bans.front().value, "$tenant/ab/x");
  ASSERT_EQ(Apply({TenantEdit{.name = "a"}}), Code::kOk);
  EXPECT_EQ(state->tenants.Find("a")->quotas, tenancy::Quotas());
  EXPECT_EQ(Apply({stale}), Code::kNotFound);
}

TEST_F(TenantRows, RowsKeepADeletionAndTheReservation) {
  ASSERT_EQ(Apply({BeginDeletion("a"), BeginDeletion("ab")}), Code::kOk);
  ASSERT_EQ(Reload()->tenants.size(), 2U);
  EXPECT_EQ(Reload()->tenants.front(), state->tenants.front());
  EXPECT_EQ(Reload()->tenants.front().quotas, (tenancy::Quotas{1, 2, 3, 4, 5, 6}));
  EXPECT_EQ(Reload()->users.front().tenant, "a");
  ASSERT_EQ(Apply({UserEdit{Mode::kDelete, "u"}, TenantEdit{Mode::kDelete, "a"},
                   TenantEdit{Mode::kDelete, "ab"}}),
            Code::kOk);
  EXPECT_TRUE(Reload()->tenants.empty());
  EXPECT_TRUE(Reload()->reserves_tenant_prefix);
  EXPECT_EQ(EncodeRow(auth::Accounts(), "\1"), '\1' + std::string(8, '\0'));
}

TEST_F(TenantRows, ADeletedUserCannotBecomeGlobal) {
  const UserEdit create{.name = "u", .tenant = "a"};
  const UserEdit remove{Mode::kDelete, "u"};
  EXPECT_EQ(ApplyWithBans(remove, true), "$tenant/a/u;u;");
  EXPECT_EQ(ApplyWithBans(create, true), "");
  EXPECT_EQ(ApplyWithBans(remove, false), "$tenant/a/u;");
  EXPECT_EQ(ApplyWithBans(create, false), "");
  ASSERT_EQ(Apply({BeginDeletion("a")}), Code::kOk);
  EXPECT_EQ(ApplyWithBans(remove, true), "u;");
}

TEST_F(TenantRows, NamesQuotasAndTheCountAreBounded) {
  for (const char* name : {"", "a/b", "+", "#", "$global", "a:b"}) {
    EXPECT_NE(ValidateEdit(TenantEdit{.name = name}), "");
    Change change;
    EXPECT_FALSE(DecodeChange(EncodeChange({0, {TenantEdit{.name = name}}}), change).ok());
  }
  EXPECT_NE(ValidateEdit(TenantEdit{.name = "c", .quotas = {UINT64_MAX}}), "");
  std::vector<Edit> edits;
  for (std::size_t i = 2; i < tenancy::kTenantsMax; ++i) {
    edits.emplace_back(TenantEdit{.name = std::to_string(i)});
  }
  ASSERT_EQ(Apply(edits), Code::kOk);
  EXPECT_EQ(Apply({TenantEdit{Mode::kEnsure, "c"}}), Code::kConflict);
  EXPECT_EQ(Apply({TenantEdit{Mode::kEnsure, "a", {9U}}}), Code::kOk);
  EXPECT_EQ(state->tenants.Find("a")->quotas.max_connections, 1U);
}

}  // namespace
}  // namespace tern::accounts
