// Where nodes show each other their cards while there is no cluster, on the port that the channel
// takes over later.
//
// Questions and answers are opaque bytes. Life: opened, asked, closed before the channel opens. A
// question may be asked by any thread and waits; `answer` is called on threads of gRPC.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/peer/channel.h"
#include "storage/base/status.h"

namespace tern::peer {

class Meeting {
 public:
  using Bytes = std::vector<std::uint8_t>;
  using Answer = std::function<Bytes(const Bytes& question)>;

  // Listens at once. An error names the address or the file.
  static Status Open(const std::string& listen, const TlsFiles& tls, Answer answer,
                     std::unique_ptr<Meeting>& meeting);
  // To ask alone: nobody is listened to.
  static Status OpenToAsk(const TlsFiles& tls, std::unique_ptr<Meeting>& meeting);
  virtual ~Meeting() = default;

  enum class Outcome : std::uint8_t {
    kAnswered,
    kNobody,       // nobody is reached there
    kNoHandshake,  // somebody listens, and no connection comes about: most likely a matter of TLS
    kOver,         // somebody is there who has no answer to that: for a card, a node of a cluster
  };
  struct Place {
    std::string address;  // host:port, or a number and port that `host` stands for
    std::string host;     // for which a certificate there has to be
  };
  enum class Subject : std::uint8_t {
    kFound,   // of those who meet
    kJoin,    // of a node of a cluster: ChannelOptions::answer
    kNotice,  // to such a node: a Hello that is a notice, which gets no answer
  };
  struct Reply {
    Outcome outcome = Outcome::kNobody;
    Bytes answer;       // if it is kAnswered
    std::string error;  // if not: gRPC's words, for people
  };
  // A connection is reused until it fails, or has been idle for kIdleMax at a later request. It
  // outlasts a timeout too, so that a slow TLS handshake is finished instead of repeated.
  static constexpr std::chrono::seconds kIdleMax{30};
  virtual Reply Ask(const Place& place, Subject subject, const Bytes& question,
                    std::chrono::milliseconds patience) = 0;
};

}  // namespace tern::peer
