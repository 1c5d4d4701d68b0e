#include "broker/node/drain_refusal.h"

#include <algorithm>
#include <string>

#include "broker/session/client.h"
#include "broker/session/send.h"

namespace tern::node {
namespace {

class DrainRefusal final : public net::Handler, private net::TimerOwner {
 public:
  DrainRefusal(session::Sessions& sessions, net::Connection& connection)
      : sessions_(sessions), connection_(connection), timer_(*this) {
    const auto timeout_ms = static_cast<std::uint64_t>(sessions.settings().connect_timeout.count());
    sessions.Arm(timer_, sessions.now_ms() + timeout_ms);
  }

  net::InputResult OnBytes(net::Connection& connection,
                           std::span<const std::uint8_t> bytes) override {
    if (is_answered_) return {bytes.size()};
    mqtt::Frame frame;
    const mqtt::FrameStatus status = mqtt::NextClientConnectFrame(
        bytes, std::min(sessions_.settings().max_packet_size, mqtt::kDefaultMaxConnectSize),
        &frame);
    if (status == mqtt::FrameStatus::kNeedMore) return {0, frame.size_known ? frame.size : 0U};
    if (status == mqtt::FrameStatus::kComplete) {
      if (const auto connect = mqtt::DecodeConnect(frame)) RefuseConnect(*connect);
    }
    is_answered_ = true;
    connection.CloseAfterFlush(net::CloseCause::kShutdown);
    return {bytes.size()};
  }

  void OnClosed(net::Connection& /*connection*/, net::CloseCause /*cause*/) override {
    delete this;
  }

 private:
  void RefuseConnect(const mqtt::Connect& connect) {
    constexpr mqtt::Reason kReason = mqtt::Reason::kUseAnotherServer;
    constexpr std::string_view kWhy = "this node is drained; connect to another node";
    session::Terms terms;
    terms.version = connect.version;
    terms.max_packet_size = connect.properties.maximum_packet_size;
    mqtt::Connack connack;
    connack.reason = kReason;
    if (connect.properties.request_problem_information) connack.properties.reason_string = kWhy;
    session::Send(connection_, terms, connack);

    sessions_.counters().connect_refused.Add();
    const std::string_view user = connect.user_name.value_or(std::string_view());
    sessions_.LogEnd({connect.client_id, user, connection_.peer(), kReason, kWhy, /*rule=*/{},
                      /*by_client=*/false, /*accepted=*/false,
                      net::ToString(net::CloseCause::kShutdown)});
    if (connect.client_id.empty()) return;
    sessions_.history().RecordRefusal(connect.client_id,
                                      {.at_ms = sessions_.now_ms(),
                                       .cause = session::DisconnectReason::kServerShutdown,
                                       .why = kWhy,
                                       .user_name = std::string(user),
                                       .peer = connection_.peer(),
                                       .reason = kReason});
  }

  void OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) override {
    connection_.Abort(net::CloseCause::kShutdown);
  }

  session::Sessions& sessions_;
  net::Connection& connection_;
  net::Timer timer_;
  bool is_answered_ = false;
};

}  // namespace

net::Handler* MakeDrainRefusal(session::Sessions& sessions, net::Connection& connection) {
  return new DrainRefusal(sessions, connection);
}

}  // namespace tern::node
