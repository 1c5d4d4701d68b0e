#include "broker/session/handshake/pending_will.h"

#include "broker/hook/message_view.h"
#include "broker/hook/publish_queue.h"
#include "broker/session/client_rights.h"
#include "broker/session/hook_info.h"

namespace tern::session {

using mqtt::Reason;

void PendingWill::Set(const mqtt::Will& will) {
  mqtt::MessageView message;
  message.topic = will.topic;
  message.payload = will.payload;
  message.properties = client_.sessions.buffers().EncodeForwarded(will.properties);
  message.expiry_s = will.properties.message_expiry_s.value_or(mqtt::kNoExpiry);
  message.qos = will.qos;
  message.retain = will.retain;
  will_ = {MessageRef(message), will.delay_s, nullptr};
  client_.has_will = true;
}

void PendingWill::Remove() {
  will_.reset();
  client_.has_will = false;
}

bool PendingWill::IsOnStateTopic() const {
  return will_ && client_.sessions.gate().IsStateTopic(message()->topic, client_.id);
}

std::optional<Refusal> PendingWill::Qualify() {
  if (!will_) return std::nullopt;
  mqtt::MessageView view = will_->message->view();
  view.topic = client_.mount.QualifyTopic(view.topic);
  if (view.topic.size() > mqtt::kMaxStringSize) {
    return Refusal{Reason::kTopicNameInvalid, kTopicTooLong};
  }
  will_->message = MessageRef(view, will_->message->shared_payload());
  return std::nullopt;
}

std::optional<Refusal> PendingWill::Authorize(std::shared_ptr<const auth::Identity> identity) {
  if (!will_) return std::nullopt;
  Sessions& sessions = client_.sessions;
  mqtt::MessageView view = will_->message->view();
  if (sessions.gate().Authorize(GetSubject(client_), auth::Action::kPublish, view.topic)) {
    will_->owner = std::move(identity);
    if (view.retain) view.publisher = sessions.gate().PublisherOf(GetSubject(client_));
    if (!view.publisher.empty())
      will_->message = MessageRef(view, will_->message->shared_payload());
    return std::nullopt;
  }
  LimitLog& lines = sessions.recorder().limit_log();
  if (IsOnStateTopic()) {
    lines.RecordDeniedStateWill(client_.GetNames(), sessions.now_ms());
  } else if (sessions.environment().drop_denied_wills) {
    lines.RecordDeniedWill(client_.GetNames(), view.topic, sessions.now_ms());
  } else {
    return Refusal{Reason::kNotAuthorized, "the client may not publish to its will's topic",
                   "auth.acl_file"};
  }
  Remove();
  return std::nullopt;
}

void PendingWill::AskHooks(std::function<void(const std::optional<Refusal>&)> done) {
  hook::Link* const hooks = client_.sessions.hooks();
  if (!will_ || hooks == nullptr) return done(std::nullopt);
  mqtt::MessageView view = will_->message->view();
  view.topic = client_.mount.StripTopic(view.topic);
  if (GetSubject(client_).identity().ExceedsPayloadLimit(view.payload.size())) {
    return done(
        Refusal{Reason::kPacketTooLarge, "the will's payload exceeds the client's limit", "hooks"});
  }
  if (!hooks->WantsPublish(view.topic)) return done(std::nullopt);
  hook::HeldPublish item;
  item.message = hook::CopyMessage(view);
  item.will = true;
  item.will_delay_s = will_->delay_s;
  check_ = std::make_shared<hook::PublishQueue>(
      *hooks, MakeClientInfo(client_), [this, done = std::move(done)] {
        const std::optional<hook::HeldPublish> decided = check_->TakeDecided();
        if (decided && client_.phase == Phase::kAuthenticating) done(ApplyDecision(*decided));
      });
  check_->Push(std::move(item));
}

std::optional<Refusal> PendingWill::ApplyDecision(const hook::HeldPublish& item) {
  using Outcome = hook::HeldPublish::Outcome;
  if (item.outcome == Outcome::kFail) {
    return Refusal{Reason::kServerUnavailable, "a hook failed on the will", "hooks"};
  }
  auth::Gate& gate = client_.sessions.gate();
  const auth::Subject& subject = GetSubject(client_);
  mqtt::MessageView view = hook::ViewMessage(item.message);
  view.topic = client_.mount.QualifyTopic(view.topic);
  const bool is_allowed =
      item.outcome == Outcome::kAccept && view.topic.size() <= mqtt::kMaxStringSize &&
      (!item.needs_rules || gate.HasRules(subject.identity())) &&
      (!item.topic_changed || gate.Authorize(subject, auth::Action::kPublish, view.topic));
  if (!is_allowed) {
    if (item.outcome != Outcome::kDrop && !client_.sessions.environment().drop_denied_wills &&
        !gate.IsStateTopic(view.topic, client_.id)) {
      return Refusal{Reason::kNotAuthorized, "a hook refused the will", "hooks"};
    }
    Remove();
  } else if (item.replaced && will_) {
    if (view.retain) view.publisher = gate.PublisherOf(subject);
    will_->message = MessageRef(view);
    will_->delay_s = item.will_delay_s;
  }
  return std::nullopt;
}

}  // namespace tern::session
