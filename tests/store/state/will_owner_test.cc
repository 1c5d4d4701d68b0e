// The owner of a will comes back as auth::Gate needs him, and nothing else is accepted.

#include "broker/store/state/will_owner.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

namespace tern::replica {
namespace {

auth::Identity Owner() {
  auto rules = std::make_shared<auth::RuleList>();
  rules->Add({auth::Access::kReadWrite, "a/%u", true});
  rules->Add({auth::Access::kDeny, "a/b", false});
  auth::Identity identity;
  identity.user_name = "ann";
  identity.client_id = "c";
  identity.verified = true;
  identity.provider = "password_file";
  identity.rules = std::move(rules);
  identity.credential_mark = 77;
  return identity;
}

TEST(WillOwner, ComesBackAsItWas) {
  const auth::Identity owner = Owner();
  std::shared_ptr<const auth::Identity> back;
  ASSERT_TRUE(DecodeOwner(EncodeOwner(owner), "c", back).ok());
  EXPECT_EQ(back->user_name, "ann");
  EXPECT_EQ(back->client_id, "c");
  EXPECT_TRUE(back->verified);
  EXPECT_EQ(back->provider, "password_file");
  EXPECT_EQ(back->credential_mark, 77u);
  ASSERT_NE(back->rules, nullptr);
  ASSERT_EQ(back->rules->rules().size(), 2u);
  EXPECT_EQ(back->rules->rules()[0].filter, "a/b") << "denials are asked first";
  EXPECT_EQ(back->rules->rules()[0].access, auth::Access::kDeny);
  EXPECT_TRUE(back->rules->rules()[1].pattern);
  EXPECT_EQ(back->rules->Ask(auth::Action::kPublish, "a/ann", back->names()),
            auth::Opinion::kAllowed);
}

TEST(WillOwner, WithoutRulesAndOfAnUnknownProvider) {
  auth::Identity owner = Owner();
  owner.rules = nullptr;
  owner.provider = "something newer";
  std::shared_ptr<const auth::Identity> back;
  ASSERT_TRUE(DecodeOwner(EncodeOwner(owner), "c", back).ok());
  EXPECT_EQ(back->rules, nullptr);
  EXPECT_EQ(back->provider, "");
}

TEST(WillOwner, ThatEndsEarlyGoesOnOrIsNewerIsRefused) {
  std::vector<std::uint8_t> whole = EncodeOwner(Owner());
  std::shared_ptr<const auth::Identity> back;
  for (std::size_t size = 0; size < whole.size(); ++size) {
    const std::vector<std::uint8_t> part(whole.begin(),
                                         whole.begin() + static_cast<std::ptrdiff_t>(size));
    ASSERT_EQ(DecodeOwner(part, "c", back).kind(), Status::Kind::kCorrupt) << size;
  }
  whole.push_back(0);
  EXPECT_EQ(DecodeOwner(whole, "c", back).kind(), Status::Kind::kCorrupt);
  whole[0] = 2;
  EXPECT_EQ(DecodeOwner(whole, "c", back).kind(), Status::Kind::kNotSupported);
  EXPECT_EQ(back, nullptr);
}

}  // namespace
}  // namespace tern::replica
