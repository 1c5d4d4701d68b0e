// As much MQTT 3.1.1 as ternbench needs, on loopback. Packets that a durable broker must log become
// records, and are answered when those are committed. Nothing is validated, and no session is kept.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace tern::floor {

class Clients {
 public:
  Clients(int epoll, std::uint16_t port, std::uint32_t node);

  // Accepts or reads, and appends to `records`.
  void OnReadable(int fd, std::string& records);
  // Committed records of all nodes.
  void Apply(std::string_view records);
  // One send for each client that has output.
  void Flush();

 private:
  struct Client {
    std::string input;
    std::string output;
    std::string queued;  // deliveries beyond its in-flight window
    std::size_t in_flight = 0;
    std::uint16_t last_packet_id = 0;
  };
  struct RecordHeader {
    std::uint32_t node;
    int fd;
  };
  struct Packet {
    std::string_view whole;  // empty: incomplete
    std::string_view body;
  };

  static Packet CutPacket(std::string_view bytes);
  void HandlePacket(int fd, const Packet& packet, std::string& records);
  // Returns the publisher's packet identifier.
  std::string_view Deliver(const Packet& publish);
  void SendQueued(int fd);
  std::string& GetOutput(int fd);
  void Respond(int fd, int first_byte, std::string_view body);

  const int epoll_;
  const std::uint32_t node_;
  const int listener_;
  std::unordered_map<int, Client> clients_;
  std::map<std::string, int, std::less<>> subscribers_;  // one for each group of ternbench
  std::vector<int> unflushed_;
};

}  // namespace tern::floor
