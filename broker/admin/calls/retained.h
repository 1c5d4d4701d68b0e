// How calls read and write retained messages: by the loop of the admin API, as clients do.
#pragma once

#include <algorithm>
#include <future>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

// What `read` makes of a page of those that match `filter`; nothing: the store does not answer.
template <typename Read>
auto ScanRetained(NodeCalls& node, std::string filter, std::string from, std::uint32_t count,
                  Read read) {
  using Answer = std::invoke_result_t<Read&, const StoreClient::RetainedPage&>;
  auto answer = Await<std::optional<Answer>>(
      node.client().loop(), [&client = node.client(), filter = std::move(filter),
                             from = std::move(from), count, read](auto promise) {
        auto reply = std::make_shared<std::promise<std::optional<Answer>>>(std::move(promise));
        const bool begun = client.ScanRetained(
            filter, from, count,
            [reply, read](const StoreClient::RetainedPage& page) { reply->set_value(read(page)); });
        if (!begun) reply->set_value(std::nullopt);
      });
  return answer ? std::move(*answer) : std::nullopt;
}

// The retained messages of up to two filters, one after the other.
struct RetainedRange {
  std::string first;
  std::string second = {};    // empty: none
  bool is_in_tenant = false;  // the filters are qualified

  // As ScanRetained(). `read` returns something with the page's `next`.
  template <typename Read>
  auto Scan(NodeCalls& node, const std::string& from, std::uint32_t count, Read read) const {
    const bool is_second = !second.empty() && from.starts_with(kSecondScan);
    auto slice =
        ScanRetained(node, is_second ? second : first, from.substr(is_second ? 1 : 0), count, read);
    if (slice) AdjustCursor(is_second, slice->next);
    return slice;
  }

 private:
  // Begins the cursors of the second filter. No topic has it.
  static constexpr char kSecondScan = '#';

  void AdjustCursor(bool is_second, std::optional<std::string>& next) const;
};

[[nodiscard]] inline mqtt::MessageView MakeDeletion(std::string_view topic) {
  mqtt::MessageView deletion;
  deletion.topic = topic;
  deletion.qos = mqtt::QoS::k1;
  deletion.retain = true;
  return deletion;
}

// Stores them, or, without payload, deletes what is there; with QoS 0 they are answered, too. All
// are under way at once, so that they share the syncs of the disk: a few hundred at most.
[[nodiscard]] Outcome SetRetained(NodeCalls& node, std::span<const mqtt::MessageView> messages);

}  // namespace tern::admin
