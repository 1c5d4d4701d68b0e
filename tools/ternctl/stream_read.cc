#include "tools/ternctl/stream_read.h"

#include <chrono>
#include <iostream>
#include <stdexcept>
#include <thread>
#include <vector>

#include "broker/auth/base64.h"
#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

constexpr auto kFollowInterval = std::chrono::milliseconds(200);

// Following outlasts a failover, and a node that is busy.
Json FetchStreamPage(const AdminPort& port, const AdminPort::Fields& fields, bool retries) {
  while (true) {
    try {
      return port.Ask("GET", "/export/streams/{name}", fields);
    } catch (const Refusal& refusal) {
      if (!retries || (refusal.status() != 503 && refusal.status() != 504)) throw;
      std::cerr << "ternctl: retrying: " << Printable(refusal.what()) << '\n';
      std::this_thread::sleep_for(std::chrono::seconds(1));
    }
  }
}

std::vector<std::string> GetRecordCells(const Json& message, bool has_reason) {
  const auto payload = auth::DecodeBase64(message.value("payload", ""));
  if (!payload) throw std::runtime_error("the node returned a payload that is not valid base64");
  std::vector<std::string> cells{message.value("time", ""),
                                 Shown(message.at("partition")) + ":" + Shown(message.at("offset")),
                                 message.value("topic", "")};
  if (has_reason) {
    const auto attempts = message.value("attempts", 0U);
    cells.insert(cells.end(), {message.value("reason", ""), message.value("original_time", "-"),
                               attempts == 0 ? "-" : std::to_string(attempts)});
  }
  cells.emplace_back(payload->begin(), payload->end());
  return cells;
}

}  // namespace

Answer PrintStream(const AdminPort& port, const StreamReadArguments& arguments, Output output) {
  const bool has_reason = arguments.name.ends_with(".dead");
  TextTable table =
      has_reason
          ? TextTable({"TIME", "OFFSET", "TOPIC", "REASON", "ORIGINAL_TIME", "ATTEMPTS", "PAYLOAD"})
          : TextTable({"TIME", "OFFSET", "TOPIC", "PAYLOAD"});
  // Without an end, a busy stream might never be read to its last page.
  const std::string to = arguments.to.empty() && !arguments.follows ? "latest" : arguments.to;
  std::string cursor;
  do {
    const Json page = FetchStreamPage(port,
                                      {{"name", arguments.name},
                                       {"filter", arguments.filter},
                                       {"from", arguments.from},
                                       {"to", to},
                                       {"cursor", cursor},
                                       {"limit", "1000"}},
                                      arguments.follows);
    for (const Json& message : page.at("messages")) {
      if (output == Output::kJson) {
        std::cout << message.dump() << '\n';
      } else {
        table.Add(GetRecordCells(message, has_reason));
      }
    }
    cursor = page.value(arguments.follows ? "resume" : "next", "");
    // The titles wait for the first rows, which decide the widths.
    if (output == Output::kTable && (cursor.empty() || !page.at("messages").empty()))
      std::cout << table.Take();
    std::cout << std::flush;
    if (!cursor.empty() && page.value("next", "").empty())
      std::this_thread::sleep_for(kFollowInterval);
  } while (!cursor.empty() && std::cout);
  return {};
}

}  // namespace tern::ctl
