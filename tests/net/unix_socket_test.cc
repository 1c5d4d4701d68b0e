// Listening on a Unix domain socket: its file, its permissions, its left-overs.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>

#include "broker/net/listener.h"
#include "tests/net/harness.h"

namespace tern::net {
namespace {

namespace fs = std::filesystem;

class NoHandlers final : public HandlerFactory {
 public:
  Handler* MakeHandler(Connection&) override { return nullptr; }
};

class UnixSocket : public ::testing::Test {
 protected:
  UnixSocket() {
    std::string name = fs::temp_directory_path() / "ternmq-unix-XXXXXX";
    folder_ = ::mkdtemp(name.data());
    path_ = folder_ / "mqtt.sock";
  }
  ~UnixSocket() override { fs::remove_all(folder_); }

  std::unique_ptr<Listener> Listen(std::uint32_t mode = 0660) {
    ListenerOptions options;
    options.bind = "unix:" + path_.string();
    options.factory = &handlers_;
    options.unix_mode = mode;
    return std::make_unique<Listener>(options);
  }
  // What Listen() says that it cannot do.
  std::string Refusal() {
    try {
      Listen();
    } catch (const std::system_error& error) {
      return error.what();
    }
    return "";
  }
  int Connect() const {
    const int fd = ::socket(AF_UNIX, SOCK_STREAM, 0);
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path_.string().copy(address.sun_path, sizeof(address.sun_path) - 1);
    const int result = ::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address));
    const int error = errno;
    ::close(fd);
    return result == 0 ? 0 : error;
  }

  NoHandlers handlers_;
  fs::path folder_;
  fs::path path_;
};

TEST_F(UnixSocket, HasItsPermissionsAndGoesWithItsListener) {
  const mode_t before = ::umask(077);
  auto listener = Listen(0666);
  ::umask(before);
  EXPECT_EQ(Connect(), 0);
  EXPECT_EQ(listener->port(), 0);
  EXPECT_EQ(fs::status(path_).permissions(), fs::perms(0666));
  listener->Close();
  EXPECT_TRUE(fs::is_empty(folder_)) << "neither the socket nor its lock is left";
}

TEST_F(UnixSocket, ALeftOverOfADeadProcessIsReplaced) {
  const int dead = ::socket(AF_UNIX, SOCK_STREAM, 0);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path_.string().copy(address.sun_path, sizeof(address.sun_path) - 1);
  ASSERT_EQ(::bind(dead, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  ::close(dead);
  ASSERT_EQ(Connect(), ECONNREFUSED);
  std::ofstream(path_.string() + ".lock") << "";
  auto listener = Listen();
  EXPECT_EQ(Connect(), 0);
}

TEST_F(UnixSocket, OneThatIsInUseIsLeftAlone) {
  auto listener = Listen();
  EXPECT_NE(Refusal().find("cannot lock the path"), std::string::npos) << Refusal();
  EXPECT_EQ(Connect(), 0);
}

TEST_F(UnixSocket, OneOfAnotherProgramThatListensIsLeftAlone) {
  const int other = ::socket(AF_UNIX, SOCK_STREAM, 0);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path_.string().copy(address.sun_path, sizeof(address.sun_path) - 1);
  ASSERT_EQ(::bind(other, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  ASSERT_EQ(::listen(other, 5), 0);
  EXPECT_NE(Refusal().find("another process is listening"), std::string::npos) << Refusal();
  EXPECT_EQ(Connect(), 0);
  ::close(other);
}

TEST_F(UnixSocket, WhatIsNoSocketIsLeftAlone) {
  std::ofstream(path_) << "precious";
  EXPECT_NE(Refusal().find("exists and is not a socket"), std::string::npos) << Refusal();
  fs::remove(path_);
  std::ofstream(folder_ / "elsewhere") << "precious";
  fs::create_symlink(folder_ / "elsewhere", path_);
  EXPECT_NE(Refusal().find("exists and is not a socket"), std::string::npos) << Refusal();
  EXPECT_EQ(fs::file_size(folder_ / "elsewhere"), 8U);
}

TEST_F(UnixSocket, ARefusalNamesTheListener) {
  path_ = folder_ / "missing" / "mqtt.sock";
  EXPECT_NE(Refusal().find("listener unix:" + path_.string()), std::string::npos) << Refusal();
}

}  // namespace
}  // namespace tern::net
