// Decides which wills and presence events of a backup `restore --replace` publishes.
//
// A broker that has the client's session has published the end of its connection, or does so when
// the session is replaced. Publishing it again is right only if the restore removes that message
// from a queue or a retained topic. So watchers, the sessions that subscribe to another client's
// will or presence, are restored before the other clients are disconnected.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "tools/ternctl/admin_port.h"

namespace tern::ctl {

// Whether a record of this kind is a will or a connection with presence.
[[nodiscard]] inline bool IsConnectionEnd(std::string_view kind) {
  return kind == "will" || kind == "connection";
}

class ConnectionEnds {
 public:
  // Takes every record of the backup, before the other calls.
  void Add(std::string_view kind, const Json& record);
  [[nodiscard]] bool empty() const { return clients_.empty(); }

  // Returns whether the StoredSession is a watcher. In doubt it is.
  bool AddSession(const Json& session);
  // `imported`: the broker's ImportedSession.
  void RecordImport(const std::string& client_id, const Json& imported);
  // For a will or a connection, after all sessions are imported.
  [[nodiscard]] bool MustPublish(const Json& end) const;

 private:
  struct Client {
    bool replaced = false;
    bool disconnected = false;
  };

  [[nodiscard]] bool MatchesOtherClient(std::string_view filter, std::string_view client_id) const;

  std::map<std::string, Client> clients_;
  std::multimap<std::string, std::string, std::less<>> wills_;  // client identifiers by topic
  bool has_presence_ = false;
  std::set<std::string> watchers_;
};

}  // namespace tern::ctl
