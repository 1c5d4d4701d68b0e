// Deletes a user together with its durable sessions, so that a later user of the same name inherits
// none. The user is locked out first and deleted last: a deletion that fails halfway has granted
// nothing, and can be repeated.
#include <algorithm>
#include <chrono>
#include <future>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "broker/admin/accounts/account_calls.h"
#include "broker/admin/accounts/account_service.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/accounts.pb.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Covers a failover, and keeps the whole call below ternctl's timeout.
constexpr auto kSessionDeletionTimeout = std::chrono::seconds(15);
constexpr auto kSessionDeletionPause = std::chrono::milliseconds(100);
constexpr std::uint32_t kSessionsPerPage = 1000;
// Concurrent deletions share their commits.
constexpr int kDeletionThreads = 16;

Outcome ReportTooManySessions() {
  return {Outcome::Kind::kTimeout, "it has more sessions than one call can delete"};
}

std::string MakeUnknownPassword() {
  std::random_device random;
  std::string password;
  for (int i = 0; i < 8; ++i) password += std::to_string(random());
  return password;
}

Outcome DeletePage(const AccountService& service, const Cluster& cluster,
                   const v1::ListSessionsResponse& page, const std::string& tenant,
                   std::chrono::steady_clock::time_point deadline) {
  const bool has_tenants = service.source().Get()->reserves_tenant_prefix;
  const int threads = std::min(kDeletionThreads, page.sessions_size());
  const auto delete_share = [&](int first) -> Outcome {
    for (int i = first; i < page.sessions_size(); i += threads) {
      if (std::chrono::steady_clock::now() > deadline) return ReportTooManySessions();
      v1::DeleteSessionRequest request;
      request.set_client_id(page.sessions(i).client_id());
      // A token can use the same name in another tenant.
      if (has_tenants && tenancy::SplitName(request.client_id()).tenant != tenant) continue;
      v1::DeleteSessionResponse response;
      Outcome outcome = cluster.Call(rpc::DeleteSession, request, response);
      if (!outcome.done() && outcome.kind() != Outcome::Kind::kNotFound) return outcome;
    }
    return {};
  };
  std::vector<std::future<Outcome>> shares(threads);
  for (int i = 0; i < threads; ++i) shares[i] = std::async(std::launch::async, delete_share, i);
  for (std::future<Outcome>& share : shares) {
    if (Outcome outcome = share.get(); !outcome.done()) return outcome;
  }
  return {};
}

Outcome DeleteSessions(const AccountService& service, const Cluster& cluster,
                       const v1::User& user) {
  v1::ListSessionsRequest request;
  request.set_user(user.name());
  request.set_limit(kSessionsPerPage);
  const auto deadline = std::chrono::steady_clock::now() + kSessionDeletionTimeout;
  Outcome outcome;
  while (std::chrono::steady_clock::now() < deadline) {
    v1::ListSessionsResponse page;
    outcome = cluster.Call(rpc::ListSessions, request, page);
    if (outcome.done() && !page.missing().empty()) {
      outcome = {Outcome::Kind::kUnavailable, page.missing(0).reason()};
    }
    if (outcome.done()) outcome = DeletePage(service, cluster, page, user.tenant(), deadline);
    if (!outcome.done()) {
      std::this_thread::sleep_for(kSessionDeletionPause);
      continue;
    }
    if (page.next().empty()) return {};
    request.set_cursor(page.next());
  }
  return outcome.done() ? ReportTooManySessions() : outcome;
}

}  // namespace

Outcome DeleteUser(const AccountService& service, const Cluster& cluster,
                   const v1::AccountName& request, v1::AccountRevision& response) {
  v1::User user;
  if (Outcome outcome = cluster.Call(rpc::GetUser, request, user); !outcome.done()) return outcome;
  v1::ChangeUserRequest lock;
  lock.set_name(request.name());
  if (user.restricted() || user.disabled() || !user.client_id().empty() || !user.tenant().empty()) {
    lock.set_disabled(true);
  } else if (user.has_password()) {
    // Disabling it would leave a ban behind (accounts/deletion.h).
    lock.set_password(MakeUnknownPassword());
  } else {
    return ChangeAccounts(cluster, rpc::DeleteUser, request,
                          response);  // It neither admits nor restricts anybody.
  }
  if (Outcome outcome = cluster.Call(rpc::UpdateUser, lock, response); !outcome.done()) {
    if (outcome.kind() != Outcome::Kind::kTimeout) return outcome;
    return {outcome.kind(), "the user is not deleted yet; repeat the deletion. Locking it out: " +
                                outcome.sentence()};
  }
  if (const Outcome outcome = DeleteSessions(service, cluster, user); !outcome.done()) {
    return {Outcome::Kind::kTimeout,
            "the user is locked out, but not deleted, because it may still have sessions; repeat "
            "the deletion. Cause: " +
                outcome.sentence()};
  }
  return ChangeAccounts(cluster, rpc::DeleteUser, request, response);
}

}  // namespace tern::admin
