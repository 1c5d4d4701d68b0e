// The client's side of WebSocket, against scripted servers and wslay.
#include "broker/net/websocket/client_pipe.h"

#include <gtest/gtest.h>
#include <wslay/wslay.h>

#include <random>
#include <set>
#include <utility>

#include "tests/net/websocket/frames.h"
#include "tests/net/websocket/scripted_pipe.h"

namespace tern::net::websocket {
namespace {

using namespace testing;  // NOLINT: names of frames

// Decodes what a client sent. wslay rejects unmasked frames in this role.
class WslayServer {
 public:
  WslayServer() {
    wslay_event_callbacks callbacks{};
    callbacks.recv_callback = Receive;
    callbacks.on_msg_recv_callback = OnMessage;
    EXPECT_EQ(wslay_event_context_server_init(&context_, &callbacks, this), 0);
  }
  WslayServer(const WslayServer&) = delete;
  WslayServer& operator=(const WslayServer&) = delete;
  ~WslayServer() { wslay_event_context_free(context_); }

  void Decode(std::string_view bytes) {
    input_ = bytes;
    EXPECT_EQ(wslay_event_recv(context_), 0);
    EXPECT_TRUE(input_.empty());
  }
  std::uint16_t close_code() { return wslay_event_get_status_code_received(context_); }

  std::string payload;
  std::vector<std::string> pongs;

 private:
  static ssize_t Receive(wslay_event_context_ptr context, std::uint8_t* into, std::size_t size, int,
                         void* self) {
    std::string_view& input = static_cast<WslayServer*>(self)->input_;
    if (input.empty()) {
      wslay_event_set_error(context, WSLAY_ERR_WOULDBLOCK);
      return -1;
    }
    size = std::min(size, input.size());
    std::copy_n(input.begin(), size, into);
    input.remove_prefix(size);
    return static_cast<ssize_t>(size);
  }
  static void OnMessage(wslay_event_context_ptr, const wslay_event_on_msg_recv_arg* message,
                        void* self) {
    auto& server = *static_cast<WslayServer*>(self);
    const std::string text = AsText({message->msg, message->msg_length});
    if (message->opcode == WSLAY_BINARY_FRAME) server.payload += text;
    if (message->opcode == WSLAY_PONG) server.pongs.push_back(text);
  }

  wslay_event_context_ptr context_ = nullptr;
  std::string_view input_;
};

class ClientPipeTest : public ::testing::Test {
 protected:
  void Upgrade() {
    script_.to_read = GoodResponse();
    ASSERT_EQ(pipe_.Open().status, IoStatus::kOk) << pipe_.trouble();
    script_.written.clear();
  }
  std::string ReadAvailable() {
    std::string text;
    std::array<std::uint8_t, 100> buffer{};
    do {
      last_ = pipe_.Read(buffer);
      text += AsText(std::span(buffer).first(last_.bytes));
    } while (last_.status == IoStatus::kOk || last_.more);
    return text;
  }
  IoResult Write(std::string text) {
    const iovec entry{text.data(), text.size()};
    return pipe_.Write({&entry, 1});
  }

  Script script_;
  ClientPipe pipe_{std::make_unique<ScriptedPipe>(script_), "broker", "/mqtt", kSampleKey};
  IoResult last_;
  WslayServer server_;
};

TEST_F(ClientPipeTest, UpgradesByteByByte) {
  for (script_.room = 0; script_.written != GoodRequest(); script_.room = 1) {
    ASSERT_EQ(pipe_.Open().status, IoStatus::kWouldBlock);
    ASSERT_TRUE(GoodRequest().starts_with(script_.written));
  }
  for (const char c : GoodResponse()) {
    ASSERT_EQ(pipe_.Open().status, IoStatus::kWouldBlock);
    script_.to_read += c;
  }
  EXPECT_EQ(pipe_.Open().status, IoStatus::kOk);
}

TEST_F(ClientPipeTest, KeepsFramesThatFollowTheResponse) {
  const std::string large(70000, 'l');
  script_.to_read = GoodResponse() + ServerFrame(kMore | kBinary, "ab") +
                    ServerFrame(kFinal | kPing, "p") + ServerFrame(kFinal | kContinuation, large) +
                    ServerFrame(kFinal | kBinary, "c");
  ASSERT_EQ(pipe_.Open().status, IoStatus::kOk);
  script_.written.clear();
  EXPECT_TRUE(ReadAvailable() == "ab" + large + "c");
  EXPECT_TRUE(pipe_.wants_write());
  Write("");
  server_.Decode(script_.written);
  EXPECT_EQ(server_.pongs, std::vector<std::string>{"p"});
}

TEST_F(ClientPipeTest, AnAbortSendsNoCloseFrame) {
  Upgrade();
  pipe_.AbortWrite(CloseCause::kNoLease);
  EXPECT_EQ(script_.written, "");
  EXPECT_EQ(script_.shutdown, CloseCause::kNoLease);
}

TEST_F(ClientPipeTest, WslayDecodesPartialWritesWithPongsBetween) {
  Upgrade();
  std::minstd_rand random(7);
  std::string sent;
  for (int round = 0; round < 60; ++round) {
    std::string text(1 + random() % (round % 10 == 0 ? 150000 : 300), '\0');
    for (char& c : text) c = static_cast<char>(random());
    sent += text;
    script_.to_read = ServerFrame(kFinal | kPing, std::to_string(round));
    ReadAvailable();
    while (!text.empty()) {
      script_.room = random() % (random() % 2 == 0 ? 9 : 20000);
      const std::size_t cut = random() % text.size();
      const std::array<iovec, 2> entries = {
          {{text.data(), cut}, {text.data() + cut, text.size() - cut}}};
      const IoResult result = pipe_.Write(entries);
      ASSERT_EQ(result.status == IoStatus::kWouldBlock || result.more, pipe_.wants_write());
      text.erase(0, result.bytes);
    }
  }
  script_.room = 0;
  pipe_.ShutdownWrite(CloseCause::kShutdown);
  EXPECT_EQ(script_.shutdown, std::nullopt);
  script_.room = SIZE_MAX;
  Write("");
  EXPECT_EQ(script_.shutdown, CloseCause::kShutdown);
  server_.Decode(script_.written);
  EXPECT_TRUE(server_.payload == sent);
  EXPECT_EQ(server_.pongs.size(), 60U);
  EXPECT_EQ(server_.close_code(), 1001);
}

TEST_F(ClientPipeTest, HoldsOneFrameAndOnePongWhileBlocked) {
  Upgrade();
  script_.room = 0;
  const std::string large(200000, 'l');
  EXPECT_EQ(Write(large).bytes, ClientPipe::kFramePayloadMax);
  EXPECT_EQ(Write(large).status, IoStatus::kWouldBlock);
  for (int i = 0; i < 100; ++i) script_.to_read += ServerFrame(kFinal | kPing, std::to_string(i));
  ReadAvailable();
  script_.room = SIZE_MAX;
  Write("");
  server_.Decode(script_.written);
  EXPECT_EQ(server_.pongs, std::vector<std::string>{"99"});
}

TEST_F(ClientPipeTest, KeysAndMasksVary) {
  EXPECT_NE(GenerateKey(), GenerateKey());
  Upgrade();
  std::set<std::string> masks;
  for (int i = 0; i < 200; ++i) {
    Write("x");
    masks.insert(std::exchange(script_.written, {}).substr(2, 4));
  }
  EXPECT_GT(masks.size(), 195U);
}

TEST_F(ClientPipeTest, RejectsAMaskedFrame) {
  Upgrade();
  script_.to_read = ServerFrame(kFinal | kBinary, "good") + BinaryFrame("masked");
  EXPECT_EQ(ReadAvailable(), "good");
  EXPECT_EQ(last_.status, IoStatus::kRefused);
  EXPECT_EQ(pipe_.trouble(), "websocket: a frame from a server is masked");
  pipe_.ShutdownWrite(CloseCause::kProtocol);
  server_.Decode(script_.written);
  EXPECT_EQ(server_.close_code(), 1002);
}

TEST_F(ClientPipeTest, AnswersCloseAndSendsNothingAfterIt) {
  Upgrade();
  script_.to_read = ServerFrame(kFinal | kBinary, "last") + ServerClose(1008);
  EXPECT_EQ(ReadAvailable(), "last");
  EXPECT_EQ(last_.status, IoStatus::kClosed);
  EXPECT_EQ(pipe_.trouble(), "websocket: the remote closed the connection with code 1008");
  EXPECT_EQ(Write("late").bytes, 4U);
  EXPECT_EQ(script_.written.size(), 8U);
  server_.Decode(script_.written);
  EXPECT_EQ(server_.close_code(), 1008);
}

TEST(ClientUpgrade, RejectsBadResponses) {
  const auto edit = [](const std::string& from, const std::string& to) {
    std::string response = GoodResponse();
    return response.replace(response.find(from), from.size(), to);
  };
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"\x20\x02", "is not HTTP"},
      {"HTTP/1.1 101", "closed the connection"},
      {"HTTP/1.0 404 Not Found\r\n\r\nbody",
       "\"HTTP/1.0 404 Not Found\" refuses the upgrade; check the path"},
      {"HTTP/1.1 301 Moved\r\n\r\n", "redirects are not followed"},
      {"HTTP/1.1 500 a\nb\x1b\xff\r\n\r\n", "\"HTTP/1.1 500 a?b??\""},
      {"HTTP/1.1 101 \r\nX: " + std::string(9000, 'x'), "over 8 KiB"},
      {edit("HTTP/1.1", "HTTP/1.0"), "not well-formed"},
      {edit("101", "1010"), "not well-formed"},
      {edit("Upgrade: websocket", "Upgrade : websocket"), "not well-formed"},
      {edit("websocket", "h2c"), "does not upgrade"},
      {edit("Connection: Upgrade", "Connection: close"), "does not upgrade"},
      {edit("s3pP", "S3pP"), "Sec-WebSocket-Accept"},
      {edit("mqtt", "chat"), "subprotocol"},
      {edit("mqtt", "mqtt\r\nSec-WebSocket-Extensions: permessage-deflate"), "extension"},
  };
  for (const auto& [response, reason] : cases) {
    Script script;
    script.to_read = response;
    script.read_end = IoStatus::kClosed;
    ClientPipe pipe(std::make_unique<ScriptedPipe>(script), "broker", "/mqtt", kSampleKey);
    EXPECT_EQ(pipe.Open().status, IoStatus::kRefused) << reason;
    EXPECT_NE(pipe.trouble().find(reason), std::string_view::npos) << pipe.trouble();
  }
}

TEST(ClientUpgrade, SendsNoRequestWithALineBreakInThePath) {
  Script script;
  ClientPipe pipe(std::make_unique<ScriptedPipe>(script), "broker", "/a\r\nX: y");
  EXPECT_EQ(pipe.Open().status, IoStatus::kRefused);
  EXPECT_EQ(script.written, "");
}

}  // namespace
}  // namespace tern::net::websocket
