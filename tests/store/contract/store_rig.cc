#include "tests/store/contract/store_rig.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace tern::replica {

namespace {

std::span<const std::uint8_t> Bytes(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

session::Subscription Asking(std::string_view text, mqtt::QoS qos, std::uint32_t identifier) {
  session::Subscription subscription;
  subscription.text = subscription.filter = text;
  subscription.options.qos = qos;
  subscription.options.identifier = identifier;
  constexpr std::string_view kShare = "$share/";
  if (text.starts_with(kShare)) {
    const std::string_view rest = text.substr(kShare.size());
    subscription.share_name = rest.substr(0, rest.find('/'));
    subscription.filter = rest.substr(rest.find('/') + 1);
  }
  return subscription;
}

}  // namespace

StoreRig::StoreRig(const config::Mqtt& settings, const MakeTestedStore& make)
    : settings_(settings),
      index_(epochs_),
      publisher_(routing::Destination::Shard(0), index_,
                 static_cast<routing::SharedStrategy>(settings.shared_subscriptions.strategy), 1,
                 outbox_, counters_),
      reactor_(routing::Destination::Reactor(0), index_, routing::SharedStrategy::kRoundRobin, 2,
               outbox_, counters_),
      store_(make({*this, index_, settings_, publisher_, frames_, counters_})) {
  publisher_.Wire(store_->subscribers(), store_->store());
  reactor_.Wire(store_->subscribers(), store_->store());
  store_->Advance(now_ms_);
  store_->Settle();
}

ConnectionHandle StoreRig::Claim(std::string_view client_id, const Asked& asked) {
  session::ClaimRequest request;
  request.connection = ConnectionHandle(0, ++connections_, 1);
  request.client_id = SharedText(client_id);
  request.clean_start = asked.clean_start;
  request.expiry_s = asked.expiry_s;
  request.window = asked.window;
  if (asked.will) {
    mqtt::MessageView message;
    message.topic = asked.will->topic;
    message.payload = Bytes("will");
    message.qos = mqtt::QoS::k1;
    message.retain = asked.will->retain;
    request.will = session::Will{session::MessageRef(message), asked.will->delay_s, {}};
  }
  const ConnectionHandle connection = request.connection;
  store().Claim(std::move(request));
  store_->Settle();
  return connection;
}

void StoreRig::End(ConnectionHandle connection, bool publish_will,
                   std::optional<std::uint32_t> expiry_s, std::optional<std::uint64_t> sent_up_to) {
  session::EndRequest request;
  request.connection = connection;
  request.publish_will = publish_will;
  request.expiry_s = expiry_s;
  request.sent_up_to = sent_up_to.value_or(seen_[connection].last_sequence);
  store().End(request);
  store_->Settle();
}

mqtt::Reason StoreRig::Subscribe(ConnectionHandle connection, std::string_view filter,
                                 mqtt::QoS qos, std::uint32_t identifier, bool replays_retained) {
  codes_.clear();
  session::Subscription subscription = Asking(filter, qos, identifier);
  if (!replays_retained) subscription.options.retain_handling = session::RetainHandling::kDoNotSend;
  store().Subscribe(connection, {std::move(subscription)});
  store_->Settle();
  return codes_.at(0);
}

mqtt::Reason StoreRig::Unsubscribe(ConnectionHandle connection, std::string_view filter) {
  codes_.clear();
  store().Unsubscribe(connection, {std::string(filter)});
  store_->Settle();
  return codes_.at(0);
}

void StoreRig::Publish(std::string_view topic, std::string_view payload, mqtt::QoS qos, bool retain,
                       std::uint32_t expiry_s) {
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = Bytes(payload);
  message.qos = qos;
  message.retain = retain;
  message.expiry_s = expiry_s;
  if (retain) {
    store().SetRetained(message, {}, {ConnectionHandle(0, 0, 1), 1});
    store_->Settle();
    if (mqtt::IsError(retained_reason)) return;
  }
  session::Publication publication(message, {}, {}, frames_);
  publisher_.Publish(publication, {});
  store_->Settle();
}

void StoreRig::PublishAsked(std::string_view topic, std::string_view payload, mqtt::QoS qos,
                            std::uint64_t ticket) {
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = Bytes(payload);
  message.qos = qos;
  session::Publication publication(message, {}, {}, frames_);
  reactor_.Publish(publication, {ConnectionHandle(0, 0, 1), ticket});
}

void StoreRig::Pass(std::int64_t milliseconds) {
  const std::int64_t end_ms = now_ms_ + milliseconds;
  while (now_ms_ < end_ms) {
    const std::int64_t next_ms = store_->NextDeadline().value_or(end_ms);
    now_ms_ = std::clamp(next_ms, now_ms_ + 1, end_ms);
    store_->Advance(now_ms_);
    store_->Settle();
  }
}

std::map<std::string, std::string> StoreRig::Retained(std::string_view filter) {
  // With a floor above all writes, no page waits for live copies, so the clock can stand still.
  session::RetainedFloor floor;
  for (std::uint16_t shard = 0; shard < 64; ++shard) floor.push_back({UINT64_MAX, 0, 0, shard});
  retained_.clear();
  next_page_ = "";
  while (next_page_) {
    const std::string cursor = *next_page_;
    store().ScanRetained(ConnectionHandle(0, 0, 1), 1, filter, cursor, 100, floor);
    if (next_page_ == cursor) {
      ADD_FAILURE() << "a scan of retained messages was not answered";
      break;
    }
  }
  return retained_;
}

std::vector<std::string> StoreRig::Drain(ConnectionHandle connection) {
  std::vector<std::string> payloads;
  for (;;) {
    const std::vector<Delivered> taken = TakeDeliveries(connection);
    if (taken.empty()) return payloads;
    for (const Delivered& delivered : taken) {
      if (!delivered.release) payloads.push_back(delivered.payload);
      if (delivered.sequence == 0) continue;
      if (delivered.qos == mqtt::QoS::k2 && !delivered.release) {
        store().Received(connection, delivered.sequence);
      } else {
        store().Finished(connection, delivered.sequence);
      }
    }
  }
}

void StoreRig::OnClaimed(ConnectionHandle connection, const session::ClaimAnswer& answer) {
  seen_[connection].claimed = true;
  seen_[connection].answer = answer;
}

void StoreRig::OnSubscribed(ConnectionHandle connection, std::span<const mqtt::Reason> codes) {
  (void)connection;
  codes_.assign(codes.begin(), codes.end());
}

void StoreRig::OnUnsubscribed(ConnectionHandle connection, std::span<const mqtt::Reason> codes) {
  OnSubscribed(connection, codes);
}

void StoreRig::OnPublished(session::Ticket ticket, bool matched) {
  (void)matched;
  published.push_back(ticket.number);
}

void StoreRig::OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) {
  (void)ticket;
  retained_reason = reason;
}

void StoreRig::OnQos2Released(ConnectionHandle connection, std::uint16_t packet_id,
                              mqtt::Reason reason) {
  (void)connection;
  (void)packet_id;
  released_reason = reason;
}

void StoreRig::OnDelivery(ConnectionHandle connection, const session::Delivery& delivery) {
  Delivered copy;
  const mqtt::MessageView& message = delivery.message->view();
  copy.sequence = delivery.sequence;
  copy.topic = message.topic;
  copy.payload.assign(message.payload.begin(), message.payload.end());
  copy.qos = delivery.qos;
  copy.duplicate = delivery.duplicate;
  copy.retain = delivery.retain;
  copy.expiry_s = delivery.expiry_s;
  copy.identifiers.assign(delivery.subscription_identifiers.begin(),
                          delivery.subscription_identifiers.end());
  Seen& seen = seen_[connection];
  seen.last_sequence = std::max(seen.last_sequence, delivery.sequence);
  seen.deliveries.push_back(std::move(copy));
}

void StoreRig::OnRelease(ConnectionHandle connection, std::uint64_t sequence) {
  Delivered release;
  release.sequence = sequence;
  release.release = true;
  Seen& seen = seen_[connection];
  seen.last_sequence = std::max(seen.last_sequence, sequence);
  seen.deliveries.push_back(release);
}

void StoreRig::OnRetainedPage(ConnectionHandle connection, std::uint32_t scan,
                              std::span<const session::MessageRef> messages,
                              const std::optional<std::string>& next) {
  (void)connection;
  (void)scan;
  for (const session::MessageRef& message : messages) {
    const auto payload = message->view().payload;
    retained_[std::string(message->view().topic)].assign(payload.begin(), payload.end());
  }
  next_page_ = next;
}

}  // namespace tern::replica
