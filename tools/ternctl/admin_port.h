// The admin API of a cluster, through one of its nodes.
//
// With several endpoints, requests go to the first one that is ready, and to another once that
// fails. A request that changes something is never sent twice.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/ternctl/http_client.h"

namespace tern::ctl {

using Json = nlohmann::ordered_json;

// What a node says when it does not do what it was asked for.
class Refusal : public std::runtime_error {
 public:
  Refusal(long status, const std::string& sentence) : runtime_error(sentence), status_(status) {}
  // Of the HTTP answer.
  [[nodiscard]] long status() const { return status_; }

 private:
  long status_;
};

class AdminPort {
 public:
  // The token is the first word of the token file's first line that is no comment. Throws
  // std::runtime_error if an endpoint is invalid or a file cannot be read.
  explicit AdminPort(const ConnectionOptions& options);
  // For another thread. It goes on with the same endpoint.
  AdminPort(const AdminPort& other);
  AdminPort& operator=(const AdminPort&) = delete;

  using Fields = std::vector<std::pair<std::string, std::string>>;

  // `path` is below /api/v1, a name in braces stands for the field of that name:
  // "/clients/{client_id}". The other fields are sent as the query, `body` as JSON where it is not
  // null. Returns what the node answers. Throws Refusal, or std::runtime_error with a sentence when
  // it is not there.
  [[nodiscard]] Json Ask(const std::string& verb, std::string_view path, const Fields& fields,
                         const Json& body = nullptr) const;

  // The value of a metric without labels; nothing if the node does not have it.
  [[nodiscard]] std::optional<double> ReadMetric(const std::string& name) const;

  // Empty without a token file.
  [[nodiscard]] const std::string& token() const { return token_; }
  [[nodiscard]] const std::string& tenant() const { return tenant_; }

 private:
  // Returns a complete response and who sent it, or throws std::runtime_error.
  [[nodiscard]] std::pair<const Endpoint*, HttpResult> Send(const HttpCall& call) const;
  // Removes those that do not respond from `candidates`, but never the last one.
  [[nodiscard]] const Endpoint* ChooseEndpoint(std::vector<const Endpoint*>& candidates) const;
  void ReportSkipped(const Endpoint& endpoint, const std::string& reason) const;

  const std::vector<Endpoint> endpoints_;
  const std::string token_;
  const std::string tenant_;
  mutable HttpClient client_;
  mutable const Endpoint* current_ = nullptr;  // answered the last request
  mutable std::set<const Endpoint*> reported_;
};

}  // namespace tern::ctl
