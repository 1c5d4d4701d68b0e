#include "tools/ternfloor/clients.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstring>

#include "tools/ternfloor/system_call.h"

namespace tern::floor {
namespace {

constexpr std::size_t kInFlightMax = 1024;  // what the broker's window grows to

enum FirstByte {
  kConnect = 0x10,
  kConnack = 0x20,
  kPublishQos1 = 0x32,
  kPublishQos2 = 0x34,
  kPuback = 0x40,
  kPubrec = 0x50,
  kPubrel = 0x62,
  kPubcomp = 0x70,
  kSubscribe = 0x82,
  kSuback = 0x90,
  kPingreq = 0xC0,
  kPingresp = 0xD0,
  kDisconnect = 0xE0
};

std::size_t GetByte(std::string_view bytes, std::size_t at) {
  return static_cast<std::uint8_t>(bytes.at(at));
}

std::string_view ReadString(std::string_view bytes) {
  return bytes.substr(2, GetByte(bytes, 0) << 8U | GetByte(bytes, 1));
}

// The topics and filters of a group differ in their last two levels only.
std::string_view GetGroup(std::string_view topic) {
  return topic.substr(0, topic.rfind('/', topic.rfind('/') - 1));
}

}  // namespace

Clients::Clients(int epoll, std::uint16_t port, std::uint32_t node)
    : epoll_(epoll), node_(node), listener_(Require(::socket(AF_INET, SOCK_STREAM, 0), "socket")) {
  const int on = 1;
  Require(::setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), "SO_REUSEADDR");
  Require(::setsockopt(listener_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "TCP_NODELAY");
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  Require(::bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address),
          "cannot bind the MQTT port");
  Require(::listen(listener_, SOMAXCONN), "listen");
  WatchInput(epoll_, listener_);
}

Clients::Packet Clients::CutPacket(std::string_view bytes) {
  std::size_t length = 0;
  for (std::size_t at = 1; at < bytes.size() && at <= 4; ++at) {
    length |= (GetByte(bytes, at) & 0x7FU) << 7 * (at - 1);
    if (GetByte(bytes, at) >= 0x80) continue;
    if (bytes.size() <= at + length) break;
    return {bytes.substr(0, at + 1 + length), bytes.substr(at + 1, length)};
  }
  return {};
}

void Clients::OnReadable(int fd, std::string& records) {
  if (fd == listener_) {
    clients_[WatchInput(epoll_, Require(::accept(fd, nullptr, nullptr), "accept"))] = {};
    return;
  }
  std::array<char, 65536> buffer;
  const ssize_t size = ::recv(fd, buffer.data(), buffer.size(), 0);
  if (size <= 0) {
    std::erase_if(subscribers_, [fd](const auto& entry) { return entry.second == fd; });
    ::close(fd);
    return;
  }
  std::string& input = clients_[fd].input.append(buffer.data(), static_cast<std::size_t>(size));
  std::string_view rest = input;
  for (Packet packet = CutPacket(rest); !packet.whole.empty(); packet = CutPacket(rest)) {
    HandlePacket(fd, packet, records);
    rest.remove_prefix(packet.whole.size());
  }
  input.erase(0, input.size() - rest.size());
  SendQueued(fd);
}

void Clients::SendQueued(int fd) {
  Client& client = clients_[fd];
  std::size_t bytes = 0;
  for (; bytes < client.queued.size() && client.in_flight < kInFlightMax; ++client.in_flight) {
    bytes += CutPacket(std::string_view(client.queued).substr(bytes)).whole.size();
  }
  if (bytes == 0) return;
  GetOutput(fd).append(client.queued, 0, bytes);
  client.queued.erase(0, bytes);
}

void Clients::HandlePacket(int fd, const Packet& packet, std::string& records) {
  switch (GetByte(packet.whole, 0)) {
    case kConnect:
      return Respond(fd, kConnack, std::string(2, '\0'));
    case kSubscribe: {  // of one filter
      subscribers_[std::string(GetGroup(ReadString(packet.body.substr(2))))] = fd;
      const auto qos = static_cast<char>(packet.body.back() & 3);
      return Respond(fd, kSuback, std::string(packet.body.substr(0, 2)) + qos);
    }
    case kPingreq:
      return Respond(fd, kPingresp, {});
    case kDisconnect:
      ::shutdown(fd, SHUT_RDWR);
      return;
    case kPuback:
    case kPubcomp:
      --clients_[fd].in_flight;
      return;
    case kPublishQos1:
    case kPublishQos2:
    case kPubrec:
    case kPubrel: {
      const RecordHeader header{node_, fd};
      records.append(reinterpret_cast<const char*>(&header), sizeof header).append(packet.whole);
      return;
    }
    default:
      return;
  }
}

void Clients::Apply(std::string_view records) {
  while (!records.empty()) {
    RecordHeader header{};
    std::memcpy(&header, records.data(), sizeof header);
    const Packet packet = CutPacket(records.substr(sizeof header));
    records.remove_prefix(sizeof header + packet.whole.size());
    const std::size_t kind = GetByte(packet.whole, 0);
    const bool is_publish = kind == kPublishQos1 || kind == kPublishQos2;
    const std::string_view packet_id = is_publish ? Deliver(packet) : packet.body.substr(0, 2);
    if (header.node != node_) continue;
    if (is_publish) {
      Respond(header.fd, kind == kPublishQos1 ? kPuback : kPubrec, packet_id);
    } else {
      Respond(header.fd, kind == kPubrec ? kPubrel : kPubcomp, packet_id);
    }
  }
}

std::string_view Clients::Deliver(const Packet& publish) {
  const std::string_view topic = ReadString(publish.body);
  const std::string_view tail = publish.body.substr(2 + topic.size());
  if (const auto found = subscribers_.find(GetGroup(topic)); found != subscribers_.end()) {
    Client& client = clients_[found->second];
    const bool has_room = client.in_flight < kInFlightMax;
    if (has_room) ++client.in_flight;
    std::uint16_t& id = client.last_packet_id;
    id = static_cast<std::uint16_t>(id % UINT16_MAX + 1);
    std::string& output =
        (has_room ? GetOutput(found->second) : client.queued).append(publish.whole);
    output.replace(output.size() - tail.size(), 2,
                   std::string{static_cast<char>(id >> 8U), static_cast<char>(id)});
  }
  return tail.substr(0, 2);
}

std::string& Clients::GetOutput(int fd) {
  std::string& output = clients_[fd].output;
  if (output.empty()) unflushed_.push_back(fd);
  return output;
}

void Clients::Respond(int fd, int first_byte, std::string_view body) {
  GetOutput(fd)
      .append({static_cast<char>(first_byte), static_cast<char>(body.size())})
      .append(body);
}

void Clients::Flush() {
  for (const int fd : unflushed_) {
    std::string& output = clients_[fd].output;
    ::send(fd, output.data(), output.size(), MSG_NOSIGNAL);  // The next read notices an error.
    output.clear();
  }
  unflushed_.clear();
}

}  // namespace tern::floor
