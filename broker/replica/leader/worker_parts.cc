#include "broker/replica/leader/worker_parts.h"

#include "broker/auth/accounts.h"
#include "broker/auth/read_rules.h"
#include "broker/replica/leader/outbox_sender.h"
#include "broker/replica/leader/shard_leader.h"
#include "broker/replica/shard/will_owner.h"

namespace tern::replica {
namespace {

void AnswerWaiter(const Waiter& waiter, session::StoreEvents& events) {
  if (waiter.outbox == nullptr) return events.OnPublished(waiter.ticket, true);
  waiter.outbox->OnArrived(waiter.item, waiter.version);
}

bool IsLockedOut(const auth::Accounts* accounts, const std::string& user_name) {
  if (accounts == nullptr || user_name.empty()) return false;
  const auth::User* const user = accounts->users.Find(user_name);
  return (user != nullptr && user->disabled) || auth::FindUserBan(*accounts, user_name) != nullptr;
}

// Empty, too, if the session's rights are not known here.
std::string EncodeReadRules(const auth::Gate& gate, const SessionRecord& record,
                            std::string_view filter) {
  std::shared_ptr<const auth::Identity> identity;
  if (record.identity != nullptr) {
    if (!DecodeOwner(AsBytes(*record.identity), record.client_id, identity).ok()) return {};
  } else if (gate.restricted() && gate.DecidesByName()) {
    auto by_name = std::make_shared<auth::Identity>();
    by_name->user_name = record.user_name;
    by_name->client_id = record.client_id;
    by_name->verified = !record.user_name.empty();
    identity = std::move(by_name);
  } else {
    return {};
  }
  return session::EncodeScope(
      auth::ListReadRules(*gate.access(), gate.accounts(), *identity, filter));
}

}  // namespace

std::string WorkerParts::MakeScope(const LedSession& session, std::string_view filter) const {
  if (gate == nullptr || (lives.clustered() && format < life::kKnowsClientRights)) return {};
  const SessionRecord* record = session.client.shard.shard().sessions().FindSession(session.id);
  if (record == nullptr || record->bridge != nullptr) return {};
  std::string scope = EncodeReadRules(*gate, *record, filter);
  if (!IsLockedOut(gate->accounts(), record->user_name)) return scope;
  return session::MarkLockedOut(scope, filter);
}

void WorkerParts::CountArrival(std::uint32_t waiter) {
  Waiter complete;
  if (waiters.Arrive(waiter, complete)) AnswerWaiter(complete, events);
}

void WorkerParts::CloseWaiter(std::uint32_t waiter) {
  Waiter complete;
  if (waiters.Close(waiter, complete)) AnswerWaiter(complete, events);
}

}  // namespace tern::replica
