#include <arpa/inet.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "broker/accounts/deletion.h"
#include "broker/accounts/validation.h"
#include "broker/auth/account_provider.h"
#include "broker/auth/account_source.h"
#include "broker/auth/gate.h"
#include "broker/auth/password_text.h"
#include "broker/net/worker_loop.h"
#include "tests/accounts/test_accounts.h"
#include "tests/support/seed.h"

namespace tern::accounts {
namespace {

using auth::Access;
using auth::BanKind;
using Code = Result::Code;

RuleEdit AddRule(Access access, const char* filter) {
  return {.add = {MakeRule(access, filter)}};
}

net::PeerAddress MakePeer(const char* host) {
  sockaddr_storage address{};
  address.ss_family = AF_INET;
  if (inet_pton(AF_INET, host, &reinterpret_cast<sockaddr_in&>(address).sin_addr) != 1) {
    address.ss_family = AF_INET6;
    EXPECT_EQ(inet_pton(AF_INET6, host, &reinterpret_cast<sockaddr_in6&>(address).sin6_addr), 1);
  }
  return net::PeerAddress(address);
}

TEST(SortedTable, AgreesWithAMapAndLeavesEarlierCopiesUnchanged) {
  struct Row {
    std::string name;
    int value;
  };
  using Table = auth::SortedTable<Row>;
  using Model = std::map<std::string, int>;
  std::mt19937 random(TestSeed());
  std::vector<std::pair<std::shared_ptr<Table>, Model>> versions{{std::make_shared<Table>(), {}}};
  for (int round = 0; round < 16; ++round) {
    auto table = std::make_shared<Table>(*versions.back().first);
    Model model = versions.back().second;
    for (int step = 0; step < 1000; ++step) {
      const std::string name = std::to_string(random() % 1500);
      if (round < 4 || (round < 8 && step % 2 == 0)) {
        table->Put({name, step});
        model[name] = step;
      } else {
        table->Erase(name);
        model.erase(name);
      }
    }
    versions.emplace_back(table, model);
  }
  for (const auto& [table, model] : versions) {
    Model rest;
    table->VisitAfter("7", [&rest](const Row& row) {
      EXPECT_TRUE(rest.empty() || rest.rbegin()->first < row.name);
      rest[row.name] = row.value;
      return true;
    });
    EXPECT_EQ(rest, Model(model.upper_bound("7"), model.end()));
    EXPECT_EQ(table->size(), model.size());
    for (const auto& [name, value] : model) ASSERT_EQ(table->Find(name)->value, value);
    EXPECT_EQ(table->Find("x"), nullptr);
  }
}

TEST(AccountChange, SharesUnchangedRowsWithThePreviousRevision) {
  TestAccounts accounts;
  ASSERT_EQ(accounts.Apply({UserEdit{.name = "a"}, UserEdit{.name = "b"}}), Code::kOk);
  const auto before = accounts.state;
  ASSERT_EQ(accounts.Apply({UserEdit{.mode = Mode::kUpdate, .name = "a", .disabled = true}}),
            Code::kOk);
  EXPECT_EQ(before->users.Find("b"), accounts.state->users.Find("b"));
  EXPECT_FALSE(before->users.Find("a")->disabled);
  EXPECT_EQ(accounts.state->revision, 2U);
}

TEST(AccountChange, ModesDecideWhatExistingRowsMean) {
  TestAccounts accounts;
  EXPECT_EQ(accounts.Apply({UserEdit{Mode::kUpdate, "a"}}), Code::kNotFound);
  EXPECT_EQ(accounts.Apply({UserEdit{Mode::kDelete, "a"}}), Code::kNotFound);
  EXPECT_EQ(accounts.Apply({UserEdit{Mode::kEnsure, "a"}}), Code::kOk);
  EXPECT_EQ(accounts.Apply({UserEdit{Mode::kEnsure, "a"}}), Code::kOk);
  EXPECT_EQ(accounts.Apply({UserEdit{Mode::kCreate, "a"}}), Code::kConflict);
  EXPECT_EQ(accounts.Apply({UserEdit{.mode = Mode::kEnsure, .name = "a", .disabled = true}}),
            Code::kConflict);
  EXPECT_EQ(accounts.Apply({UserEdit{.mode = Mode::kPut, .name = "a", .disabled = true}}),
            Code::kOk);
  EXPECT_EQ(accounts.Apply({UserEdit{Mode::kDelete, "a"}}), Code::kOk);
  EXPECT_EQ(accounts.state->bytes, 0U);
}

TEST(AccountChange, ARoleExistsAsLongAsAUserHasIt) {
  TestAccounts accounts;
  const UserEdit member{.name = "a", .add_roles = {"r"}};
  const RoleEdit remove{Mode::kDelete, "r"};
  EXPECT_EQ(accounts.Apply({member}), Code::kNotFound);
  EXPECT_EQ(accounts.Apply({RoleEdit{.name = "r"}, member, remove}), Code::kConflict);
  ASSERT_EQ(accounts.Apply({RoleEdit{.name = "r"}, member}), Code::kOk);
  EXPECT_EQ(accounts.state->roles.Find("r")->users, 1U);
  EXPECT_EQ(accounts.Apply({remove}), Code::kConflict);
  EXPECT_EQ(accounts.Apply({UserEdit{Mode::kDelete, "a"}, remove}), Code::kOk);
}

TEST(AccountChange, EnforcesLimits) {
  TestAccounts accounts;
  RoleEdit full{.name = "r"};
  for (std::size_t i = 0; i < kRulesMax; ++i) {
    full.rules.add.push_back(MakeRule(Access::kRead, std::to_string(i)));
  }
  ASSERT_EQ(accounts.Apply({full}), Code::kOk);
  EXPECT_EQ(accounts.Apply({RoleEdit{Mode::kUpdate, "r", AddRule(Access::kRead, "x")}}),
            Code::kConflict);

  std::vector<Edit> bans;
  bans.reserve(kBansMax);
  for (std::size_t i = 0; i < kBansMax; ++i) {
    bans.emplace_back(BanEdit{.value = std::to_string(i), .expires_s = 100});
  }
  ASSERT_EQ(accounts.Apply(bans), Code::kOk);
  EXPECT_EQ(accounts.Apply({BanEdit{.value = "x"}}, 99), Code::kConflict);
  EXPECT_EQ(accounts.Apply({BanEdit{.value = "x"}}, 100), Code::kOk);
  EXPECT_EQ(accounts.state->bans.size(), 1U);

  auto nearly_full = std::make_shared<auth::Accounts>();
  nearly_full->bytes = kBytesMax - 20;
  accounts.state = nearly_full;
  EXPECT_EQ(accounts.Apply({UserEdit{.name = "a"}}), Code::kOk);
  EXPECT_EQ(accounts.Apply({UserEdit{.name = "b"}}), Code::kConflict);
}

// Adds `count` rows, whose names are numbers.
template <typename Row>
void FillTable(std::size_t count, auth::SortedTable<Row>& table) {
  for (std::size_t i = 0; i < count; ++i) {
    Row row;
    row.name = std::to_string(i);
    table.Put(std::move(row));
  }
}

TEST(AccountChange, AFullTableTakesUpdatesAndReplacementsButNoFurtherRow) {
  auto nearly_full = std::make_shared<auth::Accounts>();
  FillTable(kUsersMax - 1, nearly_full->users);
  FillTable(kRolesMax - 1, nearly_full->roles);
  TestAccounts accounts;
  accounts.state = nearly_full;
  const auto check = [&accounts](auto make_edit, const std::string& limit) {
    auth::Accounts copy(*accounts.state);
    std::vector<std::string> keys;
    const Change two{0, {make_edit(Mode::kCreate, "a"), make_edit(Mode::kCreate, "b")}};
    EXPECT_EQ(ApplyChange(two, copy, keys).message,
              "the limit of " + limit + " is reached; remove some first");
    EXPECT_EQ(accounts.Apply({make_edit(Mode::kCreate, "a")}), Code::kOk);
    for (const Mode mode : {Mode::kCreate, Mode::kPut, Mode::kEnsure}) {
      EXPECT_EQ(accounts.Apply({make_edit(mode, "b")}), Code::kConflict);
    }
    for (const Mode mode : {Mode::kUpdate, Mode::kPut, Mode::kEnsure}) {
      EXPECT_EQ(accounts.Apply({make_edit(mode, "a")}), Code::kOk);
    }
    EXPECT_EQ(accounts.Apply({make_edit(Mode::kDelete, "a"), make_edit(Mode::kCreate, "b")}),
              Code::kOk);
  };
  check([](Mode mode, const char* name) { return UserEdit{mode, name}; }, "100000 users");
  check([](Mode mode, const char* name) { return RoleEdit{mode, name}; }, "10000 roles");
  EXPECT_EQ(accounts.state->users.size(), kUsersMax);
  EXPECT_EQ(accounts.state->roles.size(), kRolesMax);

  UserEdit edit{Mode::kUpdate, "b"};
  for (std::size_t i = 0; i < kRolesPerUserMax; ++i) edit.add_roles.push_back(std::to_string(i));
  EXPECT_EQ(accounts.Apply({edit}), Code::kOk);
  edit.add_roles = {"0"};
  EXPECT_EQ(accounts.Apply({edit}), Code::kOk);
  edit.add_roles = {"b"};
  EXPECT_EQ(accounts.Apply({edit}), Code::kConflict);
}

TEST(AccountRules, ADeletedUserGainsNothingUntilItIsDisconnected) {
  TestAccounts accounts;
  ASSERT_EQ(accounts.Apply({UserEdit{.name = "a", .rules = AddRule(Access::kRead, "own")}}),
            Code::kOk);
  auth::AccountSource source;
  source.Publish(accounts.state);
  net::WorkerLoop loop(0, "gate");
  auth::Gate gate({.loop = loop,
                   .chain = {},
                   .access = std::make_shared<const auth::AccessSet>(),
                   .accounts = &source});
  auto identity = std::make_shared<auth::Identity>();
  identity->user_name = "a";
  identity->verified = true;
  identity->provider = auth::kAccountProvider;
  const auto subject = gate.Enter(identity);
  const auto other = gate.Enter(std::make_shared<auth::Identity>());
  EXPECT_TRUE(gate.Authorize(*subject, auth::Action::kReceive, "own"));

  ASSERT_EQ(accounts.Apply({UserEdit{Mode::kDelete, "a"}}), Code::kOk);
  source.Publish(accounts.state);
  gate.RefreshAccounts();
  for (const auth::Action action : {auth::Action::kReceive, auth::Action::kPublish}) {
    EXPECT_FALSE(gate.Authorize(*subject, action, "secret"));
    EXPECT_TRUE(gate.Authorize(*other, action, "secret"));
  }
}

TEST(AccountRules, DenialsWinAndOtherUsersAreUnaffected) {
  TestAccounts accounts;
  ASSERT_EQ(
      accounts.Apply(
          {RoleEdit{.name = "all", .rules = AddRule(Access::kReadWrite, "%u/%c/#")},
           RoleEdit{.name = "no", .rules = AddRule(Access::kDeny, "+/+/secret")},
           UserEdit{
               .name = "a", .rules = AddRule(Access::kRead, "a/#"), .add_roles = {"no", "all"}},
           UserEdit{.name = "free"}}),
      Code::kOk);
  EXPECT_TRUE(accounts.MayWrite("a", "a/device/x"));
  EXPECT_FALSE(accounts.MayWrite("a", "a/other/x"));
  EXPECT_TRUE(accounts.MayRead("a", "a/other/x"));
  EXPECT_FALSE(accounts.MayRead("a", "a/device/secret"));
  EXPECT_TRUE(accounts.MayWrite("free", "x"));
  EXPECT_TRUE(accounts.MayWrite("unknown", "x"));
}

TEST(AccountRules, RemovingTheLastRuleGrantsNothing) {
  TestAccounts accounts;
  const RuleEdit rule = AddRule(Access::kWrite, "x");
  const UserEdit lift{.mode = Mode::kUpdate, .name = "a", .restricted = false};
  ASSERT_EQ(accounts.Apply({UserEdit{.name = "a", .rules = rule}}), Code::kOk);
  EXPECT_EQ(accounts.Apply({lift}), Code::kConflict);
  ASSERT_EQ(
      accounts.Apply({UserEdit{.mode = Mode::kUpdate, .name = "a", .rules = {.remove = rule.add}}}),
      Code::kOk);
  EXPECT_FALSE(accounts.MayWrite("a", "x"));
  ASSERT_EQ(accounts.Apply({lift}), Code::kOk);
  EXPECT_TRUE(accounts.MayWrite("a", "y"));
}

TEST(AccountRules, TheAclFileDecidesTheRestAndAListenersOwnFileIsNotExceeded) {
  TestAccounts accounts;
  const RuleEdit rules{
      .add = {MakeRule(Access::kWrite, "own"), MakeRule(Access::kDeny, "file/no")}};
  ASSERT_EQ(accounts.Apply({UserEdit{.name = "a", .rules = rules}}), Code::kOk);
  accounts.files.acl = auth::ParseAcl("user a\ntopic deny own\n").file;
  EXPECT_FALSE(accounts.MayWrite("a", "own"));
  accounts.files.acl = auth::ParseAcl("user a\ntopic write file/#\n").file;
  EXPECT_TRUE(accounts.MayWrite("a", "own"));
  EXPECT_TRUE(accounts.MayWrite("a", "file/yes"));
  EXPECT_FALSE(accounts.MayWrite("a", "file/no"));
  EXPECT_FALSE(accounts.MayWrite("a", "other"));

  accounts.listener.acl = auth::MakeFileId("listener.acl");
  accounts.files.listener_acls[accounts.listener.acl] = *accounts.files.acl;
  EXPECT_FALSE(accounts.MayWrite("a", "own"));
  EXPECT_TRUE(accounts.MayWrite("a", "file/yes"));
  EXPECT_FALSE(accounts.MayWrite("a", "file/no"));
}

TEST(AccountDeletion, ABanReplacesOnlyAUserWhoseRestrictionsWouldBeLifted) {
  TestAccounts accounts;
  const auto hash = auth::HashPassword("secret", 1);
  const auto commit = [&](std::vector<Edit> edits) {
    const auto has_other_login = [](const std::string& name) { return name == "listed"; };
    const Change change = AddDeletionBans({0, std::move(edits)}, *accounts.state, has_other_login);
    EXPECT_EQ(accounts.Apply(change.edits), Code::kOk);
  };
  commit(
      {UserEdit{.name = "free"}, UserEdit{.name = "own", .password_hash = hash, .restricted = true},
       UserEdit{.name = "listed", .password_hash = hash, .restricted = true},
       UserEdit{.name = "disabled", .disabled = true}, UserEdit{.name = "bound", .client_id = "c"},
       UserEdit{.name = "banned", .restricted = true},
       BanEdit{.kind = BanKind::kUser, .value = "banned"}});
  for (const std::string name : {"free", "own", "listed", "disabled", "bound", "banned"}) {
    commit({UserEdit{Mode::kDelete, name}});
    EXPECT_EQ(accounts.MayWrite(name, "x"), name == "free" || name == "own") << name;
    commit({UserEdit{Mode::kPut, name}, UserEdit{Mode::kPut, name}});
    EXPECT_EQ(auth::FindUserBan(*accounts.state, name) != nullptr, name == "banned") << name;
    EXPECT_EQ(accounts.state->users.Find(name)->restricted, name == "listed" || name == "banned")
        << name;
  }
}

TEST(AccountRules, ABridgeRunsOnlyWhileItsUserIsKnownAndMayDoSomething) {
  TestAccounts accounts;
  auth::Identity bridge;
  bridge.user_name = "a";
  bridge.verified = true;
  bridge.provider = auth::kBridgeProvider;
  const auto runs = [&] {
    return auth::ExplainBlockedBridge(accounts.files, accounts.state.get(), bridge) == nullptr;
  };
  EXPECT_FALSE(runs());
  accounts.files.passwords =
      auth::ParsePasswords("a:" + auth::HashPassword("secret", 1).value_or("")).file;
  EXPECT_TRUE(runs());
  for (const char* const acl : {"user a\ntopic read x", "pattern read %u/#"}) {
    accounts.files.acl = auth::ParseAcl(acl).file;
    EXPECT_TRUE(runs()) << acl;
  }
  accounts.files.acl = auth::ParseAcl("topic #\nuser a\ntopic deny x\nuser b\ntopic #").file;
  EXPECT_FALSE(runs());
  accounts.files = {};
  ASSERT_EQ(accounts.Apply({UserEdit{.name = "a", .client_id = "another"}}), Code::kOk);
  EXPECT_TRUE(runs());
  ASSERT_EQ(accounts.Apply({RoleEdit{.name = "r"},
                            UserEdit{.mode = Mode::kUpdate, .name = "a", .add_roles = {"r"}}}),
            Code::kOk);
  EXPECT_FALSE(runs());
  ASSERT_EQ(accounts.Apply({RoleEdit{Mode::kUpdate, "r", AddRule(Access::kWrite, "x")}}),
            Code::kOk);
  EXPECT_TRUE(runs());
}

TEST(AccountLogin, TakesOnlyItsOwnUsersUnlessNobodyElseWould) {
  TestAccounts accounts;
  const auto hash = auth::HashPassword("secret", 1);
  ASSERT_EQ(
      accounts.Apply({UserEdit{.name = "a", .password_hash = hash}, UserEdit{.name = "cert"}}),
      Code::kOk);
  auth::AtOnce pool;
  auth::AccountProvider first(pool, false);
  auth::AccountProvider last(pool, true);
  auth::Credentials credentials;
  credentials.accounts = accounts.state;
  credentials.password = "secret";
  const auto log_in = [&](const char* user) {
    credentials.user_name = user;
    auth::Verdict result;
    last.Ask(std::make_shared<auth::Credentials>(credentials),
             [&result](auth::Verdict verdict) { result = std::move(verdict); });
    return result.identity;
  };
  // The password of the user whose hash stands in for an unknown one admits nobody else.
  for (const char* const user : {"unknown", "cert"}) {
    EXPECT_EQ(log_in(user), nullptr);
    EXPECT_FALSE(first.Takes(credentials));
    EXPECT_TRUE(last.Takes(credentials));
  }
  credentials.listener.allow_anonymous = true;
  EXPECT_FALSE(last.Takes(credentials));

  const auto identity = log_in("a");
  ASSERT_NE(identity, nullptr);
  EXPECT_TRUE(first.Takes(credentials));
  credentials.listener.files.passwords = auth::MakeFileId("listener.passwd");
  EXPECT_FALSE(last.Takes(credentials));

  EXPECT_EQ(auth::CheckLogin(*accounts.state, *identity), std::optional(true));
  ASSERT_EQ(accounts.Apply({UserEdit{Mode::kUpdate, "a", auth::HashPassword("secret", 1)}}),
            Code::kOk);
  EXPECT_EQ(auth::CheckLogin(*accounts.state, *identity), std::optional(false));
}

TEST(AccountBans, MatchNamesAndNetworksUntilTheyExpire) {
  TestAccounts accounts;
  ASSERT_EQ(accounts.Apply({BanEdit{.kind = BanKind::kClient, .value = "c"},
                            BanEdit{.kind = BanKind::kClient, .value = "expired", .expires_s = 1},
                            BanEdit{.kind = BanKind::kUser, .value = "u"},
                            BanEdit{.kind = BanKind::kNetwork, .value = "192.0.2.64/27"},
                            BanEdit{.kind = BanKind::kNetwork, .value = "2001:db8::1"}}),
            Code::kOk);
  const auto is_banned = [&](const char* user, const char* client, const char* host) {
    return auth::FindDenial(*accounts.state, {user, client}, MakePeer(host)).has_value();
  };
  EXPECT_TRUE(is_banned("", "c", "192.0.2.1"));
  EXPECT_TRUE(is_banned("u", "x", "192.0.2.1"));
  EXPECT_FALSE(is_banned("c", "u", "192.0.2.63"));
  EXPECT_FALSE(is_banned("", "expired", "192.0.2.96"));
  EXPECT_TRUE(is_banned("", "x", "192.0.2.95"));
  EXPECT_TRUE(is_banned("", "x", "2001:db8::1"));
  EXPECT_FALSE(is_banned("", "x", "2001:db8::2"));
  ASSERT_EQ(accounts.Apply({BanEdit{Mode::kDelete, BanKind::kNetwork, "2001:DB8:0::1/128"}}),
            Code::kOk);
  EXPECT_FALSE(is_banned("", "x", "2001:db8::1"));
}

TEST(AccountEncoding, TheBytesOfAnEntryAreFixed) {
  const std::vector<std::uint8_t> bytes = {8, 13, 5, 0,  0,   0, 0, 0, 0, 0, 1, 0, 0, 0,  // head
                                           2, 1,  1, 0,  'r', 0, 0, 0, 0, 0, 1, 0, 0, 0,
                                           1, 1,  0, '#'};
  EXPECT_EQ(EncodeChange({5, {RoleEdit{.name = "r", .rules = AddRule(Access::kRead, "#")}}}),
            bytes);
  Change change;
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeChange(std::span(bytes).first(size), change).ok()) << size;
  }
}

TEST(AccountEncoding, RowsRebuildTheState) {
  TestAccounts accounts;
  ASSERT_EQ(accounts.Apply({RoleEdit{.name = "r", .rules = AddRule(Access::kWrite, "%u")},
                            UserEdit{Mode::kCreate,
                                     "a",
                                     auth::HashPassword("x", 1),
                                     "id",
                                     true,
                                     {},
                                     AddRule(Access::kDeny, "y"),
                                     {},
                                     {"r"}},
                            UserEdit{.name = "empty", .restricted = true}, UserEdit{.name = "gone"},
                            BanEdit{Mode::kPut, BanKind::kNetwork, "10.0.0.0/8", "why", 1, 2}}),
            Code::kOk);
  ASSERT_EQ(accounts.Apply({UserEdit{Mode::kDelete, "gone"}}), Code::kOk);
  RowLoader loader;
  for (const std::string& key : accounts.keys) {
    EXPECT_TRUE(IsAccountKey(key));
    if (const auto value = EncodeRow(*accounts.state, key)) {
      ASSERT_TRUE(loader.Add(key, *value).ok());
    }
  }
  std::shared_ptr<const auth::Accounts> loaded;
  ASSERT_TRUE(loader.Finish(loaded).ok());
  for (const std::string& key : accounts.keys) {
    EXPECT_EQ(EncodeRow(*loaded, key), EncodeRow(*accounts.state, key));
  }
  const auth::User& user = *loaded->users.Find("a");
  EXPECT_TRUE(user.disabled);
  EXPECT_EQ(user.client_id, "id");
  EXPECT_EQ(user.password_mark, accounts.state->users.Find("a")->password_mark);
  EXPECT_EQ(loaded->roles.Find("r")->users, 1U);
  EXPECT_EQ(loaded->restricted_users, 2U);
  EXPECT_EQ(loaded->bytes, accounts.state->bytes);
  EXPECT_EQ(loaded->network_bans, accounts.state->network_bans);
  EXPECT_FALSE(IsAccountKey("directory"));
  EXPECT_EQ(RowLoader().Add("\3a", "\2").kind(), Status::Kind::kNotSupported);
  EXPECT_EQ(RowLoader().Add("\3a", "\1\3").kind(), Status::Kind::kCorrupt);
}

TEST(AccountValidation, RejectsBadInputWithoutQuotingPasswords) {
  EXPECT_EQ(ValidateEdit(UserEdit{.name = std::string(kNameBytesMax, 'a')}), "");
  for (const Edit& edit :
       std::vector<Edit>{UserEdit{}, UserEdit{.name = std::string(kNameBytesMax + 1, 'a')},
                         UserEdit{.name = std::string("a\0b", 3)}, UserEdit{.name = "\xff"},
                         UserEdit{.name = "a", .password_hash = "hunter2"},
                         UserEdit{.name = "a", .password_hash = "$7$1$hunter2"},
                         RoleEdit{.name = "r", .rules = AddRule(Access::kRead, "a/#/b")},
                         BanEdit{.kind = BanKind::kNetwork, .value = "10.1.2.3/8"},
                         BanEdit{.kind = BanKind::kNetwork, .value = "unix"},
                         BanEdit{.value = "c", .expires_s = UINT64_MAX}}) {
    EXPECT_NE(ValidateEdit(edit), "");
    EXPECT_EQ(ValidateEdit(edit).find("hunter2"), std::string::npos);
  }
}

}  // namespace
}  // namespace tern::accounts
