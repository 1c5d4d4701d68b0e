#include "broker/bridge/remote_values.h"

#include <gtest/gtest.h>

#include <string_view>

namespace tern::bridge {
namespace {

class RemoteValuesTest : public ::testing::Test {
 protected:
  void Send(std::string_view payload) { values_.RecordSent("t", AsBytes(payload)); }
  void Confirm() {
    values_.RecordPing();
    values_.RecordPingresp();
  }
  // Whether another value of the remote broker would lose against ours.
  bool IsUnconfirmed() { return values_.RecordReceived("t", AsBytes("other")).unconfirmed; }

  RemoteValues values_;
};

TEST_F(RemoteValuesTest, APingConfirmsOnlyWhatWasSentBeforeIt) {
  values_.RecordPing();
  Send("a");
  values_.RecordPingresp();
  EXPECT_TRUE(IsUnconfirmed());
  Send("b");
  Confirm();
  EXPECT_FALSE(IsUnconfirmed());
}

TEST_F(RemoteValuesTest, ALaterConnectionConfirmsNothingOfAnEarlierOne) {
  Send("a");
  values_.BeginConnection();
  Confirm();
  EXPECT_TRUE(IsUnconfirmed());
}

TEST_F(RemoteValuesTest, AMergeEndsTheDoubtAboutADeletion) {
  Send("");
  values_.BeginConnection();
  values_.EndMerge();
  values_.BeginConnection();
  EXPECT_FALSE(IsUnconfirmed());
}

TEST_F(RemoteValuesTest, RepeatingAConfirmedValueIsNoChange) {
  Send("a");
  Confirm();
  Send("a");
  values_.BeginConnection();
  EXPECT_FALSE(IsUnconfirmed());
}

}  // namespace
}  // namespace tern::bridge
