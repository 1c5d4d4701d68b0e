// WebSocket as a layer of a connection: handshakes, bytes both ways in pieces of any size, pings
// between them, and who is told what at the end.
#include "broker/net/websocket/websocket_pipe.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "tests/net/websocket/frames.h"
#include "tests/net/websocket/scripted_pipe.h"

namespace tern::net::websocket {
namespace {

using namespace testing;  // NOLINT: names of frames

class WebSocket : public ::testing::Test {
 protected:
  // The handshake is done, and what it wrote is forgotten.
  void OpenStream() {
    script_.to_read = GoodRequest();
    ASSERT_EQ(pipe_.Open().status, IoStatus::kOk);
    script_.written.clear();
    script_.writes = 0;
  }

  IoResult Read(std::size_t room = 4096) {
    buffer_.assign(room, 0);
    const IoResult result = pipe_.Read(buffer_);
    if (result.status == IoStatus::kOk) read_ += AsText(std::span(buffer_).first(result.bytes));
    return result;
  }
  // Reads until nothing more comes at once.
  IoResult ReadAll(std::size_t room = 4096) {
    IoResult result;
    do {
      result = Read(room);
    } while ((result.status == IoStatus::kOk || result.more) &&
             (result.more || !script_.to_read.empty()));
    return result;
  }
  IoResult Write(std::string_view text) {
    const iovec entry{const_cast<char*>(text.data()), text.size()};
    return pipe_.Write({&entry, text.empty() ? std::size_t{0} : 1});
  }

  Script script_;
  Options options_;
  WebSocketPipe pipe_{std::make_unique<ScriptedPipe>(script_), options_};
  std::vector<std::uint8_t> buffer_;
  std::string read_;
};

TEST_F(WebSocket, AHandshakeByteByByteIsAnswered) {
  const std::string request = GoodRequest();
  for (const char byte : request.substr(0, request.size() - 1)) {
    script_.to_read = byte;
    ASSERT_EQ(pipe_.Open().status, IoStatus::kWouldBlock);
    ASSERT_EQ(script_.written, "");
  }
  script_.to_read = request.back();
  EXPECT_EQ(pipe_.Open().status, IoStatus::kOk);
  EXPECT_EQ(script_.written, AnswerUpgrade(request, {}).response);
}

TEST_F(WebSocket, AnAnswerIsSentInPiecesWhereThereIsNoRoom) {
  script_.to_read = GoodRequest();
  script_.room = 0;
  while (true) {
    const IoResult result = pipe_.Open();
    if (result.status == IoStatus::kOk) break;
    ASSERT_EQ(result.status, IoStatus::kWouldBlock);
    ASSERT_EQ(result.wait, Readiness::kWritable);
    script_.room = 7;
  }
  EXPECT_EQ(script_.written, AnswerUpgrade(GoodRequest(), {}).response);
}

TEST_F(WebSocket, FramesRightBehindTheRequestAreNotLost) {
  script_.to_read = GoodRequest() + BinaryFrame("early") + BinaryFrame("bird");
  ASSERT_EQ(pipe_.Open().status, IoStatus::kOk);
  script_.to_read += BinaryFrame("!");
  ReadAll(3);
  EXPECT_EQ(read_, "earlybird!");
}

TEST_F(WebSocket, ARefusedClientIsToldAndTheLogKnowsWhy) {
  script_.to_read = "GET /other HTTP/1.1\r\nHost: a\r\n\r\n";
  EXPECT_EQ(pipe_.Open().status, IoStatus::kRefused);
  EXPECT_TRUE(script_.written.starts_with("HTTP/1.1 404 ")) << script_.written;
  EXPECT_EQ(pipe_.trouble(),
            "websocket: answered 404, the path \"/other\" does not match the listener's path");
  pipe_.ShutdownWrite(CloseCause::kProtocol);
  EXPECT_TRUE(script_.written.ends_with("\r\n\r\n")) << "no frame follows an HTTP answer";
  EXPECT_TRUE(script_.shutdown.has_value());
}

TEST_F(WebSocket, AnotherProtocolIsSeenAtItsFirstByte) {
  script_.to_read = "\x10";  // MQTT's CONNECT
  EXPECT_EQ(pipe_.Open().status, IoStatus::kRefused);
  EXPECT_TRUE(script_.written.starts_with("HTTP/1.1 400 "));
}

TEST_F(WebSocket, AHeaderFloodEndsAtTheLimit) {
  script_.to_read = "GET /mqtt HTTP/1.1\r\n";
  std::size_t sent = script_.to_read.size();
  IoResult result = pipe_.Open();
  while (result.status == IoStatus::kWouldBlock) {
    script_.to_read = "X-Flood: 0123456789\r\n";
    sent += script_.to_read.size();
    ASSERT_LE(sent, options_.upgrade.head_bytes_max + 100);
    result = pipe_.Open();
  }
  EXPECT_EQ(result.status, IoStatus::kRefused);
  EXPECT_TRUE(script_.written.starts_with("HTTP/1.1 431 "));
}

TEST_F(WebSocket, ALargeRequestInOnePieceIsRefusedToo) {
  script_.to_read = "GET /mqtt HTTP/1.1\r\nCookie: " + std::string(33'000, 'x') + "\r\n\r\n";
  EXPECT_EQ(pipe_.Open().status, IoStatus::kRefused);
  EXPECT_TRUE(script_.written.starts_with("HTTP/1.1 431 "));
}

TEST_F(WebSocket, AHealthCheckThatSaysNothingIsNoFailure) {
  script_.read_end = IoStatus::kClosed;
  EXPECT_EQ(pipe_.Open().status, IoStatus::kClosed);
  EXPECT_EQ(pipe_.trouble(), "");
}

TEST_F(WebSocket, AClientThatLeavesInTheMiddleIsAFailure) {
  script_.to_read = "GET /mq";
  script_.read_end = IoStatus::kClosed;
  EXPECT_EQ(pipe_.Open().status, IoStatus::kClosed);
  EXPECT_NE(pipe_.trouble(), "");
}

TEST_F(WebSocket, TheOriginIsDescribed) {
  script_.to_read = GoodRequest();
  script_.to_read.insert(script_.to_read.size() - 2, "Origin: https://a.example\r\n");
  ASSERT_EQ(pipe_.Open().status, IoStatus::kOk);
  TransportFacts facts;
  pipe_.Describe(facts);
  EXPECT_EQ(facts.websocket_origin, "https://a.example");
}

TEST_F(WebSocket, ReadsOfAnySizeGiveTheStream) {
  std::string expected;
  std::string stream;
  for (const std::size_t size : {1, 200, 0, 70000, 3}) {
    expected += std::string(size, static_cast<char>('a' + size % 26));
    stream += BinaryFrame(std::string(size, static_cast<char>('a' + size % 26)));
    stream += ClientFrame(kFinal | kPing, "p");
  }
  OpenStream();
  for (const std::size_t room : {1, 2, 13, 4096, 300000}) {
    read_.clear();
    script_.to_read = stream;
    ReadAll(room);
    EXPECT_TRUE(read_ == expected) << room;
  }
}

TEST_F(WebSocket, AReadWithoutPayloadAsksForAnother) {
  OpenStream();
  script_.to_read = ClientFrame(kFinal | kPong, "x");
  const IoResult result = Read();
  EXPECT_EQ(result.status, IoStatus::kWouldBlock);
  EXPECT_TRUE(result.more);
  EXPECT_EQ(Read().status, IoStatus::kWouldBlock);
  EXPECT_FALSE(Read().more);
}

TEST_F(WebSocket, OneWriteIsOneFrame) {
  OpenStream();
  std::string a = "first ";
  std::string b(1000, 'x');
  const std::array<iovec, 2> entries{iovec{a.data(), a.size()}, iovec{b.data(), b.size()}};
  const IoResult result = pipe_.Write(entries);
  EXPECT_EQ(result.status, IoStatus::kOk);
  EXPECT_EQ(result.bytes, 1006u);
  EXPECT_EQ(script_.written, ServerFrame(kFinal | kBinary, a + b));
  EXPECT_EQ(script_.writes, 1);
}

TEST_F(WebSocket, APingIsAnsweredWithItsPayload) {
  OpenStream();
  EXPECT_FALSE(pipe_.wants_write());
  script_.to_read = ClientFrame(kFinal | kPing, "are you there");
  Read();
  EXPECT_TRUE(pipe_.wants_write());
  EXPECT_EQ(Write("").status, IoStatus::kOk);
  EXPECT_EQ(script_.written, ServerFrame(kFinal | kPong, "are you there"));
  EXPECT_FALSE(pipe_.wants_write());
}

TEST_F(WebSocket, AFloodOfPingsIsAnsweredOnce) {
  OpenStream();
  for (int i = 0; i < 1000; ++i) script_.to_read += ClientFrame(kFinal | kPing, std::to_string(i));
  ReadAll(100000);
  Write("");
  EXPECT_EQ(script_.written, ServerFrame(kFinal | kPong, "999"));
}

// Whatever the pipe below takes at a time, frames stay whole and in order, a Pong goes between two
// of them, and what was offered below stays as it was (TLS has encrypted it).
TEST_F(WebSocket, WritesOfAnySizeGiveWholeFrames) {
  for (std::size_t room = 1; room < 40; ++room) {
    Script script;
    WebSocketPipe pipe(std::make_unique<ScriptedPipe>(script), options_);
    script.to_read = GoodRequest();
    ASSERT_EQ(pipe.Open().status, IoStatus::kOk);
    script.written.clear();
    script.room = 0;
    std::string output;
    std::string sent;
    std::mt19937 random(static_cast<unsigned>(room));
    for (int step = 0; step < 400 || !output.empty() || pipe.wants_write(); ++step) {
      if (step < 300 && random() % 3 == 0) {
        const std::string piece(1 + random() % 200, static_cast<char>('a' + step % 26));
        output += piece;
        sent += piece;
      }
      if (step < 300 && random() % 5 == 0) {
        script.to_read = ClientFrame(kFinal | kPing, std::to_string(step));
        std::array<std::uint8_t, 64> into;
        static_cast<void>(pipe.Read(into));
      }
      script.room = step < 300 ? random() % (room + 1) : 50;
      const iovec entry{output.data(), output.size()};
      const IoResult result = pipe.Write({&entry, output.empty() ? std::size_t{0} : 1});
      ASSERT_TRUE(result.status == IoStatus::kOk || result.status == IoStatus::kWouldBlock);
      if (result.status == IoStatus::kOk) {
        if (result.bytes == output.size() && !result.more) {
          EXPECT_FALSE(pipe.wants_write());
        }
        output.erase(0, result.bytes);
      }
      ASSERT_LT(step, 20000);
    }
    // Take the frames apart again.
    std::string payload;
    std::string_view rest = script.written;
    while (!rest.empty()) {
      const auto first = static_cast<unsigned char>(rest[0]);
      std::size_t size = static_cast<unsigned char>(rest[1]);
      std::size_t header = 2;
      if (size == 126) {
        size = static_cast<std::size_t>(static_cast<unsigned char>(rest[2]) << 8 |
                                        static_cast<unsigned char>(rest[3]));
        header = 4;
      }
      ASSERT_LE(header + size, rest.size());
      ASSERT_TRUE(first == (kFinal | kBinary) || first == (kFinal | kPong)) << first;
      if (first == (kFinal | kBinary)) payload += rest.substr(header, size);
      rest.remove_prefix(header + size);
    }
    EXPECT_TRUE(payload == sent) << room;
  }
}

TEST_F(WebSocket, ManyEntriesAreOneFrame) {
  OpenStream();
  std::string byte = "x";
  const std::vector<iovec> entries(200, iovec{byte.data(), 1});
  EXPECT_EQ(pipe_.Write(entries).bytes, 200u);
  EXPECT_EQ(script_.written, ServerFrame(kFinal | kBinary, std::string(200, 'x')));
}

TEST_F(WebSocket, AClientsCloseIsAnsweredAndEndsTheStream) {
  OpenStream();
  script_.to_read = BinaryFrame("last") + ClientFrame(kFinal | kClose, BigEndian(1001, 2) + "x");
  const IoResult first = Read();
  EXPECT_EQ(first.status, IoStatus::kOk);
  EXPECT_TRUE(first.more);
  EXPECT_EQ(read_, "last");
  EXPECT_TRUE(pipe_.wants_write());
  EXPECT_EQ(Read().status, IoStatus::kClosed);
  // What the broker still had to say may not follow a Close.
  EXPECT_EQ(Write("too late").bytes, 8u);
  EXPECT_EQ(script_.written, ServerClose(1001));
}

TEST_F(WebSocket, EachCauseOfOurCloseHasItsCode) {
  const std::pair<CloseCause, unsigned> codes[] = {
      {CloseCause::kRequested, 1000}, {CloseCause::kTakenOver, 1000},
      {CloseCause::kShutdown, 1001},  {CloseCause::kProtocol, 1008},
      {CloseCause::kTimeout, 1008},   {CloseCause::kUnitTooLarge, 1009},
  };
  for (const auto& [cause, code] : codes) {
    Script script;
    WebSocketPipe pipe(std::make_unique<ScriptedPipe>(script), options_);
    script.to_read = GoodRequest();
    ASSERT_EQ(pipe.Open().status, IoStatus::kOk);
    script.written.clear();
    pipe.ShutdownWrite(cause);
    EXPECT_EQ(script.written, ServerClose(code));
    EXPECT_EQ(script.shutdown, cause);
    // The client answers, and the stream is at its end; nothing is answered again.
    script.to_read = ClientFrame(kFinal | kClose, BigEndian(code, 2));
    std::array<std::uint8_t, 64> into;
    EXPECT_EQ(pipe.Read(into).status, IoStatus::kWouldBlock);
    EXPECT_EQ(pipe.Read(into).status, IoStatus::kClosed);
    EXPECT_FALSE(pipe.wants_write());
  }
}

TEST_F(WebSocket, ACloseThatDoesNotFitGoesLater) {
  OpenStream();
  script_.room = 1;
  pipe_.ShutdownWrite(CloseCause::kShutdown);
  EXPECT_TRUE(pipe_.wants_write());
  EXPECT_FALSE(script_.shutdown.has_value());
  script_.room = 100;
  EXPECT_EQ(Write("").status, IoStatus::kOk);
  EXPECT_EQ(script_.written, ServerClose(1001));
  EXPECT_TRUE(script_.shutdown.has_value());
}

// Paho for Python dies if it answers a Close frame on a connection that has been reset.
TEST_F(WebSocket, AnAbortSendsNoCloseFrame) {
  OpenStream();
  pipe_.AbortWrite(CloseCause::kNoLease);
  EXPECT_EQ(script_.written, "");
  EXPECT_EQ(script_.shutdown, CloseCause::kNoLease);
}

TEST_F(WebSocket, ABrokenRuleIsRefusedWithItsCodeAfterWhatWasRight) {
  OpenStream();
  script_.to_read = BinaryFrame("right") + ClientFrame(kFinal | kText, "wrong") + BinaryFrame("x");
  EXPECT_EQ(Read().status, IoStatus::kOk);
  EXPECT_EQ(read_, "right");
  EXPECT_EQ(Read().status, IoStatus::kRefused);
  EXPECT_NE(pipe_.trouble(), "");
  pipe_.ShutdownWrite(CloseCause::kProtocol);
  EXPECT_EQ(script_.written, ServerClose(1003));
  // From here on bytes are only there to be thrown away, up to the end.
  script_.to_read = "rubbish";
  EXPECT_EQ(Read().status, IoStatus::kOk);
  script_.read_end = IoStatus::kClosed;
  EXPECT_EQ(Read().status, IoStatus::kClosed);
}

TEST_F(WebSocket, AnOpenStreamHoldsNoBuffer) {
  OpenStream();
  ReadAll();
  EXPECT_LE(sizeof(WebSocketPipe), 200u);
}

}  // namespace
}  // namespace tern::net::websocket
