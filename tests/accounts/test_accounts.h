// Accounts that tests change the way a replica does: through the encoding, on a copy.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/accounts/encoding.h"
#include "broker/auth/access_set.h"

namespace tern::accounts {

struct TestAccounts {
  Result::Code Apply(std::vector<Edit> edits, std::uint64_t now_s = 0) {
    Change change;
    EXPECT_TRUE(DecodeChange(EncodeChange({now_s, std::move(edits)}), change).ok());
    auto next = std::make_shared<auth::Accounts>(*state);
    std::vector<std::string> changed;
    const Result result = ApplyChange(change, *next, changed);
    if (result.code != Result::Code::kOk) return result.code;
    keys.insert(changed.begin(), changed.end());
    state = std::move(next);
    return result.code;
  }

  [[nodiscard]] bool Allows(const std::string& user, auth::Action action,
                            const std::string& topic) const {
    auth::Identity identity;
    identity.user_name = user;
    identity.client_id = "device";
    identity.verified = true;
    identity.files = listener;
    return auth::Allowed(files, identity, action, topic, state.get());
  }
  [[nodiscard]] bool MayWrite(const std::string& user, const std::string& topic) const {
    return Allows(user, auth::Action::kPublish, topic);
  }
  [[nodiscard]] bool MayRead(const std::string& user, const std::string& topic) const {
    return Allows(user, auth::Action::kReceive, topic);
  }

  std::shared_ptr<const auth::Accounts> state = std::make_shared<auth::Accounts>();
  std::set<std::string> keys;  // of all rows that ever changed
  auth::AccessSet files;
  auth::ListenerFiles listener;
};

}  // namespace tern::accounts
