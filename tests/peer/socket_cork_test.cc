#include "cluster/peer/socket_cork.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

namespace tern::peer {
namespace {

class SocketCorkTest : public testing::Test {
 protected:
  ~SocketCorkTest() override { close(fd_); }

  // Returns how often the socket was corked.
  int Receive(std::size_t messages, std::size_t bytes = 100, int gap_ms = 2) {
    int corks = 0;
    for (; messages > 0; --messages) {
      now_ += std::chrono::milliseconds(gap_ms);
      if (cork_.RecordMessage(bytes, now_)) ++corks;
    }
    return corks;
  }
  [[nodiscard]] bool IsCorked() const {
    int value = 0;
    socklen_t size = sizeof value;
    EXPECT_EQ(getsockopt(fd_, IPPROTO_TCP, TCP_CORK, &value, &size), 0);
    return value != 0;
  }

  const int fd_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  SocketCork cork_{[this] { return dup(fd_); }};
  SocketCork::Clock::time_point now_;
};

TEST_F(SocketCorkTest, LeavesRareAndLargeMessagesAlone) {
  EXPECT_EQ(Receive(100, 100, 50), 0);
  EXPECT_EQ(Receive(100, SocketCork::kBytesMax / 2), 0);
  EXPECT_FALSE(IsCorked());
}

TEST_F(SocketCorkTest, OpensBeforeTheSendersWindowIsUsedUp) {
  EXPECT_EQ(Receive(SocketCork::kBytesMax / 100), 1);
  EXPECT_TRUE(IsCorked());
  Receive(1);
  EXPECT_FALSE(IsCorked());
}

TEST_F(SocketCorkTest, StaysOpenForAWhileAfterAWriteButNotAfterItsDeadline) {
  Receive(SocketCork::kMessagesMin);
  cork_.Release(/*continues=*/true);
  EXPECT_FALSE(IsCorked());
  EXPECT_EQ(Receive(1), 1);
  cork_.Release();
  EXPECT_EQ(Receive(SocketCork::kMessagesMin - 1), 0);
  EXPECT_FALSE(IsCorked());
}

}  // namespace
}  // namespace tern::peer
