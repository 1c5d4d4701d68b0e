// The bytes of TLS over a socket pair: what arrives in pieces, what is refused, how it ends.
#include "broker/net/tls/tls_pipe.h"

#include <gtest/gtest.h>

#include <ctime>
#include <string>
#include <vector>

#include "tests/net/tls/certificates.h"
#include "tests/net/tls/tls_client.h"

namespace tern::tls {
namespace {

using net::IoStatus;

// What time() returns on this thread, unless it is 0.
thread_local std::time_t frozen_second = 0;

// Stops time(), so that a rate does not depend on the speed of the machine.
class FrozenTime {
 public:
  FrozenTime() { frozen_second = std::time(nullptr); }
  FrozenTime(const FrozenTime&) = delete;
  FrozenTime& operator=(const FrozenTime&) = delete;
  ~FrozenTime() { frozen_second = 0; }
};

class TlsPipeBase {
 protected:
  TlsPipeBase() {
    const PairFiles files =
        WritePair(folder_, "server", authority_.Issue({.common_names = {"broker"}}));
    options_.certs = {files.cert};
    options_.keys = {files.key};
  }

  TestFolder folder_;
  TestAuthority authority_;
  Options options_;
};

class TlsPipeTest : public TlsPipeBase, public ::testing::TestWithParam<int> {};
class TlsPolicyTest : public TlsPipeBase, public ::testing::Test {};

// Both versions.
INSTANTIATE_TEST_SUITE_P(Tls, TlsPipeTest, ::testing::Values(TLS1_2_VERSION, TLS1_3_VERSION),
                         [](const ::testing::TestParamInfo<int>& version) {
                           return version.param == TLS1_2_VERSION ? "Version12" : "Version13";
                         });

TEST_P(TlsPipeTest, CarriesBytesBothWays) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  ASSERT_EQ(pair.opened.status, IoStatus::kOk) << pair.pipe->trouble();
  EXPECT_EQ(pair.result, HandshakeResult::kOk);
  EXPECT_EQ(pair.results, 1);
  pair.client.Send("to the broker");
  pair.Carry();
  EXPECT_EQ(pair.Read(), "to the broker");
  EXPECT_EQ(pair.last_read.status, IoStatus::kWouldBlock);
  pair.Write("to the client");
  EXPECT_EQ(pair.client.Receive(), "to the client");
  const net::TransportFacts facts = pair.Facts();
  EXPECT_EQ(facts.certificate, nullptr);
  EXPECT_EQ(facts.user_name, "");
}

TEST_P(TlsPipeTest, FactsNameVersionAndCipher) {
  TlsPair pair(options_, {.version = GetParam(), .server_name = "broker.example"});
  pair.Shake();
  const net::TransportFacts facts = pair.Facts();
  EXPECT_EQ(facts.tls_version, GetParam() == TLS1_2_VERSION ? "TLSv1.2" : "TLSv1.3");
  EXPECT_NE(facts.tls_cipher.find("AES"), std::string_view::npos) << facts.tls_cipher;
  EXPECT_EQ(facts.server_name, "broker.example");
}

TEST_P(TlsPipeTest, TakesHandshakeAndRecordsByteByByte) {
  TlsPair pair(options_, {.version = GetParam()});
  for (int round = 0; round < 10; ++round) {
    pair.client.Handshake();
    pair.Carry(1);
    pair.Deliver();
  }
  ASSERT_EQ(pair.opened.status, IoStatus::kOk) << pair.pipe->trouble();
  pair.client.Send("one byte at a time");
  pair.Carry(1);
  EXPECT_EQ(pair.Read(), "one byte at a time");
}

TEST_P(TlsPipeTest, BytesThatCameWithTheHandshakeAreNotLost) {
  TlsPair pair(options_, {.version = GetParam()});
  for (int round = 0; round < 20; ++round) {
    pair.client.Handshake();
    if (pair.client.done()) break;
    pair.Carry();
    pair.Deliver();
  }
  // Behind the client's last message of the handshake, in one piece with it.
  pair.client.Send("at once");
  pair.Carry();
  ASSERT_EQ(pair.opened.status, IoStatus::kOk) << pair.pipe->trouble();
  EXPECT_EQ(pair.Read(), "at once");
}

TEST_P(TlsPipeTest, ManyPiecesAreGatheredAndLargeOnesGoThroughAFullSocket) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  std::string expected;
  std::vector<std::string> pieces;
  for (int i = 0; i < 40; ++i) pieces.push_back(std::string(static_cast<std::size_t>(i) * 5, 'a'));
  pieces.push_back(std::string(3'000'000, 'b'));  // More than the socket takes at once.
  pieces.push_back("");
  pieces.push_back("the end");
  std::vector<iovec> entries;
  for (std::string& piece : pieces) {
    expected += piece;
    entries.push_back({piece.data(), piece.size()});
  }
  std::string received;
  std::size_t first = 0;
  bool was_full = false;
  // As a connection does it: what was taken goes from the front, the rest is offered again.
  while (first < entries.size()) {
    net::IoResult written = pair.pipe->Write(std::span(entries).subspan(first));
    ASSERT_EQ(written.status, IoStatus::kOk);
    // A socket that took a part takes nothing more, and says what to wait for.
    const net::IoResult again = pair.pipe->Write({&entries.back(), 0});
    EXPECT_EQ(again.bytes, 0U);
    std::size_t offered = 0;
    for (std::size_t i = first; i < entries.size(); ++i) offered += entries[i].iov_len;
    was_full = was_full || written.bytes < offered;
    while (first < entries.size() && written.bytes >= entries[first].iov_len) {
      written.bytes -= entries[first++].iov_len;
    }
    if (written.bytes > 0) {
      entries[first].iov_base = static_cast<char*>(entries[first].iov_base) + written.bytes;
      entries[first].iov_len -= written.bytes;
    }
    pair.Deliver();
    received += pair.client.Receive();
  }
  EXPECT_TRUE(was_full);
  EXPECT_EQ(received.size(), expected.size());
  EXPECT_EQ(received, expected);
}

TEST_P(TlsPipeTest, RecordsFitTheBufferOfASmallDevice) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  std::string text(50'000, 'x');
  const iovec entry{text.data(), text.size()};
  ASSERT_EQ(pair.pipe->Write({&entry, 1}).bytes, text.size());
  const std::string wire = pair.far.Receive();
  for (std::size_t at = 0; at < wire.size();) {
    const std::size_t size = 5U + 256U * static_cast<std::uint8_t>(wire.at(at + 3)) +
                             static_cast<std::uint8_t>(wire.at(at + 4));
    EXPECT_LE(size, 4096U);
    at += size;
  }
  pair.client.GiveInput(wire);
  EXPECT_EQ(pair.client.Receive(), text);
}

// Writes that many bytes in short pieces, and returns whether the last piece was a single record.
bool RecordsAreLargeAfter(std::size_t bytes, TlsPair& pair) {
  std::string text(12'000, 'x');
  const iovec entry{text.data(), text.size()};
  std::size_t record_bytes = 0;
  for (std::size_t written = 0; written < bytes; written += text.size()) {
    EXPECT_EQ(pair.pipe->Write({&entry, 1}).bytes, text.size());
    const std::string wire = pair.far.Receive();
    record_bytes =
        256U * static_cast<std::uint8_t>(wire.at(3)) + static_cast<std::uint8_t>(wire.at(4));
  }
  return record_bytes >= text.size();
}

TEST_P(TlsPipeTest, APeerProvesFastAlsoByManyShortWrites) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  const FrozenTime frozen;
  EXPECT_FALSE(RecordsAreLargeAfter(7'900'000, pair));
  ++frozen_second;
  EXPECT_FALSE(RecordsAreLargeAfter(7'900'000, pair)) << "each second is counted by itself";
  EXPECT_TRUE(RecordsAreLargeAfter(200'000, pair));
  ++frozen_second;
  EXPECT_TRUE(RecordsAreLargeAfter(24'000, pair));
}

TEST_P(TlsPipeTest, NoByteIsLostWhenTheRecordsOfAFastPeerGrow) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  const FrozenTime frozen;
  std::string text;
  while (text.size() < 1'000'000) text += std::to_string(text.size());
  for (int i = 0; i < 20; ++i) {
    pair.Write(text);
    ASSERT_TRUE(pair.client.Receive() == text) << i;
  }
}

TEST_P(TlsPipeTest, GoodbyesOfBothSidesAreEndsInOrder) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  pair.pipe->ShutdownWrite(net::CloseCause::kRequested);
  pair.Deliver();
  EXPECT_EQ(pair.client.Receive(), "");
  EXPECT_TRUE(pair.client.closed_in_order());
  EXPECT_TRUE(pair.far.ended()) << "the FIN follows the close_notify";
  // The other direction is still open.
  pair.client.Send("last words");
  SSL_shutdown(pair.client.ssl());
  pair.Carry();
  EXPECT_EQ(pair.Read(), "last words");
  EXPECT_EQ(pair.last_read.status, IoStatus::kClosed);
}

TEST_P(TlsPipeTest, AnAbortSendsTheHeldRecordsBeforeItsCloseNotify) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  std::string text(3'000'000, 'x');
  const iovec entry{text.data(), text.size()};
  const std::size_t reported = pair.pipe->Write({&entry, 1}).bytes;
  ASSERT_LT(reported, text.size()) << "the socket must be full";
  pair.Deliver();
  pair.pipe->AbortWrite(net::CloseCause::kNoLease);
  pair.Deliver();
  EXPECT_GT(pair.client.Receive().size(), reported);
  EXPECT_TRUE(pair.client.closed_in_order());
}

TEST_P(TlsPipeTest, AnEndWithoutGoodbyeIsAnEnd) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  pair.client.Send("gone");
  pair.Carry();
  pair.far.Close();
  EXPECT_EQ(pair.Read(), "gone");
  EXPECT_EQ(pair.last_read.status, IoStatus::kClosed);
}

TEST_P(TlsPipeTest, ChangedBytesBreakTheConnectionAndAreNeverDelivered) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  (void)pair.Read();
  pair.client.Send("unchanged");
  std::string record = pair.client.TakeOutput();
  record.back() = static_cast<char>(record.back() ^ 1);
  pair.far.Send(record);
  EXPECT_EQ(pair.Read(), "");
  EXPECT_EQ(pair.last_read.status, IoStatus::kError);
  EXPECT_EQ(pair.pipe->trouble().substr(0, 5), "tls: ") << pair.pipe->trouble();
}

TEST_P(TlsPipeTest, AHealthCheckThatLeavesWithoutAByteIsNobodysTrouble) {
  TlsPair pair(options_, {.version = GetParam()});
  EXPECT_EQ(pair.pipe->Open().status, IoStatus::kWouldBlock);
  pair.far.Close();
  EXPECT_EQ(pair.pipe->Open().status, IoStatus::kClosed);
  EXPECT_EQ(pair.pipe->trouble(), "");
  EXPECT_EQ(pair.results, 0);
}

TEST_P(TlsPipeTest, LeavingInTheMiddleOfTheHandshakeHasAReason) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.client.Handshake();
  const std::string hello = pair.client.TakeOutput();
  pair.far.Send(std::string_view(hello).substr(0, hello.size() / 2));
  EXPECT_EQ(pair.pipe->Open().status, IoStatus::kWouldBlock);
  pair.far.Close();
  EXPECT_NE(pair.pipe->Open().status, IoStatus::kOk);
  EXPECT_EQ(pair.pipe->trouble(), "tls: the client closed the connection during the handshake");
  EXPECT_EQ(pair.result, HandshakeResult::kClosed);
}

TEST_P(TlsPipeTest, ADeadlineInTheMiddleOfTheHandshakeIsCounted) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.client.Handshake();
  pair.far.Send("\x16\x03\x01");
  EXPECT_EQ(pair.pipe->Open().status, IoStatus::kWouldBlock);
  pair.pipe.reset();
  EXPECT_EQ(pair.result, HandshakeResult::kClosed);
}

TEST_P(TlsPipeTest, APlainMqttClientIsToldByAnAlert) {
  TlsPair pair(options_, {.version = GetParam()});
  pair.far.Send(std::string_view("\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00", 14));
  const net::IoResult opened = pair.pipe->Open();
  EXPECT_EQ(opened.status, IoStatus::kError);
  EXPECT_EQ(pair.result, HandshakeResult::kNotTls) << pair.pipe->trouble();
  // Whatever is asked of it afterwards, it stays refused.
  EXPECT_EQ(pair.pipe->Open().status, IoStatus::kError);
  EXPECT_EQ(pair.Read(), "");
  EXPECT_EQ(pair.last_read.status, IoStatus::kError);
}

TEST_P(TlsPipeTest, AVersionThatIsNotSpokenIsRefused) {
  options_.min_version = options_.max_version =
      GetParam() == TLS1_2_VERSION ? Version::k13 : Version::k12;
  TlsPair pair(options_, {.version = GetParam()});
  pair.Shake();
  EXPECT_EQ(pair.opened.status, IoStatus::kError);
  EXPECT_EQ(pair.result, HandshakeResult::kVersion) << pair.pipe->trouble();
  EXPECT_NE(pair.client.fault().find("protocol version"), std::string::npos) << pair.client.fault();
}

TEST_F(TlsPolicyTest, OlderVersionsAreNotSpokenAtAll) {
  for (const int version : {TLS1_VERSION, TLS1_1_VERSION}) {
    TlsPair pair(options_, {.version = version});
    pair.Shake();
    EXPECT_NE(pair.opened.status, IoStatus::kOk);
    EXPECT_FALSE(pair.client.done());
  }
}

TEST_F(TlsPolicyTest, ACipherThatIsNotOfferedIsRefused) {
  options_.ciphers = "ECDHE-ECDSA-AES256-GCM-SHA384";
  TlsPair good(options_, {.version = TLS1_2_VERSION});
  good.Shake();
  EXPECT_EQ(good.Facts().tls_cipher, "ECDHE-ECDSA-AES256-GCM-SHA384");
  TlsPair pair(options_, {.version = TLS1_2_VERSION, .ciphers = "ECDHE-ECDSA-AES128-GCM-SHA256"});
  pair.Shake();
  EXPECT_EQ(pair.result, HandshakeResult::kCipher) << pair.pipe->trouble();
}

TEST_F(TlsPolicyTest, CiphersWithoutForwardSecrecyAreNotOfferedByDefault) {
  for (const char* cipher :
       {"AES128-SHA", "ECDHE-ECDSA-AES128-SHA", "NULL-SHA256", "ADH-AES128-SHA"}) {
    TlsPair pair(options_, {.version = TLS1_2_VERSION, .ciphers = cipher});
    pair.Shake();
    EXPECT_NE(pair.opened.status, IoStatus::kOk) << cipher;
  }
}

// A peer that may renegotiate makes the broker do a private key operation whenever it likes.
TEST_F(TlsPolicyTest, RenegotiationIsRefused) {
  TlsPair pair(options_, {.version = TLS1_2_VERSION});
  pair.Shake();
  (void)pair.Read();
  ASSERT_EQ(SSL_renegotiate(pair.client.ssl()), 1);
  SSL_do_handshake(pair.client.ssl());
  pair.Carry();
  EXPECT_EQ(pair.Read(), "");
  pair.Deliver();
  EXPECT_EQ(SSL_do_handshake(pair.client.ssl()), -1);
  EXPECT_NE(TakeError().find("no renegotiation"), std::string::npos);
}

TEST_F(TlsPolicyTest, ANewKeyInTheMiddleOfTheStreamIsFollowed) {
  TlsPair pair(options_, {.version = TLS1_3_VERSION});
  pair.Shake();
  ASSERT_EQ(SSL_key_update(pair.client.ssl(), SSL_KEY_UPDATE_REQUESTED), 1);
  pair.client.Send("with the new key");
  pair.Carry();
  EXPECT_EQ(pair.Read(), "with the new key");
  pair.Write("answered with a new one");
  EXPECT_EQ(pair.client.Receive(), "answered with a new one");
}

TEST_F(TlsPolicyTest, ClientsThatShowWhoTheyAreGetNoTickets) {
  Complaints complaints;
  const auto set = ContextSet::Load(options_, complaints);
  ASSERT_NE(set, nullptr);
  EXPECT_EQ(SSL_CTX_get_num_tickets(set->first()), 1U);
  options_.client_ca = folder_.Write("ca.crt", authority_.CertificatePem());
  const auto verifying = ContextSet::Load(options_, complaints);
  ASSERT_NE(verifying, nullptr);
  EXPECT_EQ(SSL_CTX_get_num_tickets(verifying->first()), 0U)
      << "without a ticket secret, the server's key could forge a client's identity";
}

}  // namespace
}  // namespace tern::tls

// Replaces the C library's function in this program.
extern "C" std::time_t time(std::time_t* result) noexcept {
  timespec now{.tv_sec = tern::tls::frozen_second, .tv_nsec = 0};
  if (now.tv_sec == 0) clock_gettime(CLOCK_REALTIME_COARSE, &now);
  if (result != nullptr) *result = now.tv_sec;
  return now.tv_sec;
}
