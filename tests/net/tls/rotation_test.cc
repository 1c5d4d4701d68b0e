// Certificates that are replaced while clients are connected.
#include <gtest/gtest.h>

#include "broker/net/tcp_pipe.h"
#include "broker/net/tls/tls_layer.h"
#include "tests/net/sockets.h"
#include "tests/net/tls/tls_client.h"

namespace tern::tls {
namespace {

using net::IoStatus;

class RotationTest : public ::testing::Test {
 protected:
  RotationTest() {
    Issue("old");
    options_.certs = {folder_.Path("server.crt")};
    options_.keys = {folder_.Path("server.key")};
    Complaints complaints;
    layer_ = std::make_unique<TlsLayer>(options_, complaints);
    EXPECT_TRUE(complaints.problems.empty());
  }

  void Issue(const std::string& name) {
    (void)WritePair(folder_, "server", authority_.Issue({.common_names = {name}}));
  }
  std::unique_ptr<TlsPair> Connect() {
    auto [below, far] = net::ConnectedPair();
    auto pair =
        std::make_unique<TlsPair>(layer_->Wrap(std::move(below)), std::move(far), ClientOptions{});
    for (int i = 0; i < 200 && (!pair->client.done() || pair->opened.status != IoStatus::kOk);
         ++i) {
      pair->Shake();
      (void)pair->far.WaitReadable(5);
    }
    EXPECT_TRUE(pair->client.done()) << pair->pipe->trouble();
    return pair;
  }
  static bool Echoes(TlsPair& pair) {
    pair.client.Send("ping");
    pair.Carry();
    std::string received;
    for (int i = 0; i < 1000 && received.size() < 4; ++i) {
      received += pair.Read();
      (void)pair.far.WaitReadable(1);
    }
    return received == "ping";
  }

  TestFolder folder_;
  TestAuthority authority_;
  Options options_;
  std::unique_ptr<TlsLayer> layer_;
};

TEST_F(RotationTest, NewClientsSeeTheNewCertificateAndOldOnesStay) {
  auto before = Connect();
  EXPECT_EQ(before->client.ServerCommonName(), "old");
  Issue("new");
  Complaints complaints;
  EXPECT_TRUE(layer_->Reload(complaints));
  EXPECT_EQ(layer_->reloads(), 1U);
  auto after = Connect();
  EXPECT_EQ(after->client.ServerCommonName(), "new");
  EXPECT_TRUE(Echoes(*before)) << "a reload drops nobody";
  EXPECT_TRUE(Echoes(*after));
  EXPECT_EQ(layer_->handshakes(HandshakeResult::kOk), 2U);
}

TEST_F(RotationTest, AHandshakeThatHasBegunEndsWithTheSetItBeganWith) {
  auto [below, far] = net::ConnectedPair();
  TlsPair pair(layer_->Wrap(std::move(below)), std::move(far), ClientOptions{});
  pair.client.Handshake();
  Issue("new");
  Complaints complaints;
  ASSERT_TRUE(layer_->Reload(complaints));
  for (int i = 0; i < 200 && !pair.client.done(); ++i) {
    pair.Shake();
    (void)pair.far.WaitReadable(5);
  }
  EXPECT_EQ(pair.client.ServerCommonName(), "old");
}

TEST_F(RotationTest, ABrokenSetChangesNothingAndShows) {
  const std::int64_t not_after = layer_->not_after();
  folder_.Write("server.key", authority_.Issue({.common_names = {"other"}}).KeyPem());
  Complaints complaints;
  EXPECT_FALSE(layer_->Reload(complaints));
  ASSERT_EQ(complaints.problems.size(), 1U);
  EXPECT_EQ(complaints.problems[0].key, "key");
  EXPECT_TRUE(layer_->stale());
  EXPECT_EQ(layer_->failed_reloads(), 1U);
  EXPECT_EQ(layer_->not_after(), not_after);
  auto client = Connect();
  EXPECT_EQ(client->client.ServerCommonName(), "old");
  EXPECT_TRUE(Echoes(*client));
  // Put right, it is taken over.
  Issue("new");
  Complaints none;
  EXPECT_TRUE(layer_->Reload(none));
  EXPECT_FALSE(layer_->stale());
}

// A revocation must not wait for a restart, and a list that is gone must not let everybody in.
TEST_F(RotationTest, AnExpiredCertificateDoesNotReplaceAValidOne) {
  (void)WritePair(
      folder_, "server",
      authority_.Issue({.common_names = {"expired"}, .begins_in_days = -9, .ends_in_days = -1}));
  Complaints complaints;
  EXPECT_FALSE(layer_->Reload(complaints));
  ASSERT_EQ(complaints.problems.size(), 1U);
  EXPECT_EQ(complaints.problems[0].key, "cert");
  EXPECT_EQ(Connect()->client.ServerCommonName(), "old");

  Complaints warnings;
  TlsLayer started_late(options_, warnings);
  EXPECT_TRUE(started_late.Reload(warnings)) << "its other files can still change";
}

TEST_F(RotationTest, RevocationListsAreReloadedWithTheSet) {
  const Credential device = authority_.Issue({.common_names = {"device"}});
  options_.client_ca = folder_.Write("ca.crt", authority_.CertificatePem());
  options_.crl = folder_.Write("crl.pem", authority_.RevocationListPem({}));
  Complaints complaints;
  TlsLayer layer(options_, complaints);
  ASSERT_TRUE(complaints.problems.empty());
  const auto result = [&] {
    auto [below, far] = net::ConnectedPair();
    TlsPair pair(layer.Wrap(std::move(below)), std::move(far), {.credential = &device});
    for (int i = 0; i < 200 && pair.opened.status == IoStatus::kOk && !pair.pipe->trouble().empty();
         ++i) {
      pair.Shake();
    }
    for (int i = 0; i < 50; ++i) {
      pair.Shake();
      (void)pair.far.WaitReadable(1);
    }
    return pair.opened.status;
  };
  EXPECT_EQ(result(), IoStatus::kOk);
  folder_.Write("crl.pem", authority_.RevocationListPem({&device}));
  ASSERT_TRUE(layer.Reload(complaints));
  EXPECT_EQ(result(), IoStatus::kError);
  std::filesystem::remove(options_.crl);
  EXPECT_FALSE(layer.Reload(complaints));
  EXPECT_EQ(result(), IoStatus::kError);
}

}  // namespace
}  // namespace tern::tls
