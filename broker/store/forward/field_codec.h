// Encodes and decodes the fields of requests and events (FORMAT.md).
//
// Both classes have the same interface, so that one function template lists an operation's fields
// and checks for both directions. A field's type decides its encoding.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>

#include "broker/session/store.h"
#include "broker/store/body/operation_writer.h"
#include "broker/store/state/floor_fields.h"
#include "broker/store/state/presence_event.h"

namespace tern::replica {

// The encoder visits a const value, and the decoder a default-constructed one.
template <typename Visited, typename Type>
concept MaybeConst = std::same_as<std::remove_const_t<Visited>, Type>;

class FieldEncoder {
 public:
  explicit FieldEncoder(OperationWriter& out) : out_(out) {}

  void operator()(const auto&... fields) { (Encode(fields), ...); }
  void Kind(auto kind) { out_.Put(static_cast<std::uint8_t>(kind)); }
  // One byte, from the lowest bit.
  void Flags(std::same_as<bool> auto... flags) {
    unsigned byte = 0;
    unsigned bit = 0;
    ((byte |= (flags ? 1U : 0U) << bit++), ...);
    out_.Put(static_cast<std::uint8_t>(byte));
  }
  void Bytes(std::string_view bytes) { out_.PutBytes(AsBytes(bytes)); }
  void List(const auto& items, std::size_t /*item_bytes_min*/, const auto& visit) {
    out_.Put(static_cast<std::uint32_t>(items.size()));
    for (const auto& item : items) visit(item);
  }
  // The value of an optional field that is present.
  static const auto& Value(const auto& field) { return *field; }
  static void Demand(bool /*condition*/) {}

  [[nodiscard]] OperationWriter& writer() { return out_; }

 private:
  void Encode(std::unsigned_integral auto number) { out_.Put(number); }
  void Encode(mqtt::Reason reason) { out_.Put(static_cast<std::uint8_t>(reason)); }
  void Encode(mqtt::QoS qos) { out_.Put(static_cast<std::uint8_t>(qos)); }
  void Encode(session::DisconnectReason reason) { out_.Put(static_cast<std::uint8_t>(reason)); }
  template <typename Raw, typename Tag>
  void Encode(NamedType<Raw, Tag> number) {
    out_.Put(number.raw());
  }
  void Encode(std::string_view text) { out_.PutText(text); }
  void Encode(net::ConnectionHandle connection) { out_.Put(connection.raw()); }
  void Encode(const session::Ticket& ticket) { (*this)(ticket.connection, ticket.number); }
  void Encode(const session::RetainedVersion& version) { WriteVersion(out_, version); }
  void Encode(const session::RetainedFloor& floor) { WriteFloor(out_, floor); }
  void Encode(const session::MessageRef& message) {
    out_.PutMessage(message->view(), message->shared_payload());
  }

  OperationWriter& out_;
};

class FieldDecoder : public FieldReader {
 public:
  // `bodies` may be null.
  FieldDecoder(std::span<const std::uint8_t> bytes, BodyReceiver* bodies)
      : FieldReader(bytes), bodies_(bodies) {}

  void operator()(auto&... fields) { (Decode(fields), ...); }
  // The caller has read the kind to choose the type.
  static void Kind(auto /*kind*/) {}
  // Rejects all higher bits.
  void Flags(std::same_as<bool> auto&... flags) {
    unsigned byte = Get<std::uint8_t>();
    ((flags = (byte & 1U) != 0, byte >>= 1U), ...);
    Demand(byte == 0);
  }
  void Bytes(std::string& bytes) { bytes = AsText(GetBytes()); }
  void List(auto& items, std::size_t item_bytes_min, const auto& visit) {
    items.resize(GetCount(item_bytes_min));
    for (auto& item : items) visit(item);
  }
  static auto& Value(auto& field) { return field.emplace(); }

 private:
  template <std::unsigned_integral Number>
  void Decode(Number& number) {
    number = Get<Number>();
  }
  void Decode(mqtt::Reason& reason) { reason = static_cast<mqtt::Reason>(Get<std::uint8_t>()); }
  void Decode(mqtt::QoS& qos) {
    qos = static_cast<mqtt::QoS>(Get<std::uint8_t>());
    Demand(qos <= mqtt::QoS::k2);
  }
  void Decode(session::DisconnectReason& reason) { Read(*this, reason); }
  template <typename Raw, typename Tag>
  void Decode(NamedType<Raw, Tag>& number) {
    number = NamedType<Raw, Tag>(Get<Raw>());
  }
  void Decode(std::string& text) { text = GetText(); }
  void Decode(SharedText& text) { text = SharedText(GetText()); }
  void Decode(net::ConnectionHandle& connection) {
    connection = net::ConnectionHandle::FromRaw(Get<std::uint64_t>());
    Demand(static_cast<bool>(connection));
  }
  void Decode(session::Ticket& ticket) {
    ticket.connection = net::ConnectionHandle::FromRaw(Get<std::uint64_t>());
    Decode(ticket.number);
    Demand(ticket.number == 0 || ticket.connection);
  }
  void Decode(session::RetainedVersion& version) { version = ReadVersion(*this); }
  void Decode(session::RetainedFloor& floor) { floor = ReadFloor(*this); }
  void Decode(session::MessageRef& message) {
    mqtt::MessageView view;
    const SharedBytes payload = DecodeMessage(*this, bodies_, view);
    message = ok() ? session::MessageRef(view, payload) : session::MessageRef();
  }

  BodyReceiver* const bodies_;
};

}  // namespace tern::replica
