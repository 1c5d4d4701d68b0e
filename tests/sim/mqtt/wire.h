// One client's end of a connection: bytes and packets, no rules.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/mqtt/frame.h"
#include "broker/mqtt/protocol.h"

namespace tern::sim::mqtt {

class Wire {
 public:
  // Owns `fd`, an end of sockets.h.
  Wire(int fd, std::uint32_t number) : fd_(fd), number_(number) {}
  ~Wire() { Close(); }
  Wire(const Wire&) = delete;
  Wire& operator=(const Wire&) = delete;

  // It goes with the next Pump().
  template <typename Packet>
  void Send(const Packet& packet, tern::mqtt::Version version);
  // Reads what has come and writes what waits.
  void Pump();
  // The next whole packet of what was read; false: none. Good until the next call.
  bool Take(tern::mqtt::Frame& frame);
  // The broker has closed, and all that it sent is taken.
  [[nodiscard]] bool over() const { return over_; }
  [[nodiscard]] bool closed() const { return fd_ < 0; }
  void Close();
  [[nodiscard]] std::uint32_t number() const { return number_; }  // of the connection

  std::map<std::uint16_t, std::string> sent_aliases, received_aliases;

 private:
  int fd_;
  const std::uint32_t number_;
  bool over_ = false;
  std::vector<std::uint8_t> in_, out_, taken_;
};

}  // namespace tern::sim::mqtt
