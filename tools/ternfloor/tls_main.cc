// ternfloor-tls: a bare OpenSSL server for `ternbench connect --tls`. It completes the handshake,
// issues one ticket, answers CONNECT without parsing it, and closes at any other packet.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <unordered_map>

#include "tools/ternfloor/system_call.h"

namespace tern::floor {
namespace {

SSL_CTX* CreateContext(const char* cert, const char* key) {
  SSL_CTX* context = SSL_CTX_new(TLS_server_method());
  if (context == nullptr || SSL_CTX_use_certificate_chain_file(context, cert) != 1 ||
      SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) != 1) {
    throw std::runtime_error("cannot load the certificate and its key");
  }
  SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 1);
  SSL_CTX_set_read_ahead(context, 1);
  return context;
}

int ListenOnLoopback(std::uint16_t port) {
  const int fd = Require(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int on = 1;
  Require(::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), "setsockopt");
  Require(::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), "setsockopt");
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  Require(::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), "bind");
  Require(::listen(fd, SOMAXCONN), "listen");
  return fd;
}

// Returns whether the connection stays open.
bool ServeClient(SSL* ssl) {
  constexpr char kConnect = 0x10;
  constexpr char kConnack[] = {0x20, 2, 0, 0};
  std::array<char, 1024> packet;
  const int size = SSL_read(ssl, packet.data(), sizeof(packet));
  if (size <= 0) return SSL_get_error(ssl, size) == SSL_ERROR_WANT_READ;
  if (packet[0] == kConnect) return SSL_write(ssl, kConnack, sizeof(kConnack)) > 0;
  SSL_shutdown(ssl);
  return false;
}

[[noreturn]] void ServeTls(SSL_CTX* context, int listener) {
  const int epoll = Require(::epoll_create1(0), "epoll_create1");
  WatchInput(epoll, listener);
  std::unordered_map<int, SSL*> clients;
  for (epoll_event event{};;) {
    if (::epoll_wait(epoll, &event, 1, -1) != 1) continue;
    if (const int fd = event.data.fd; fd == listener) {
      const int client = Require(::accept4(fd, nullptr, nullptr, SOCK_NONBLOCK), "accept");
      SSL* ssl = clients[client] = SSL_new(context);
      SSL_set_fd(ssl, WatchInput(epoll, client));
      SSL_set_accept_state(ssl);
    } else if (!ServeClient(clients[fd])) {
      SSL_free(clients.extract(fd).mapped());
      ERR_clear_error();
      ::close(fd);
    }
  }
}

}  // namespace
}  // namespace tern::floor

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: ternfloor-tls PORT CERT_FILE KEY_FILE\n", stderr);
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  try {
    SSL_CTX* context = tern::floor::CreateContext(argv[2], argv[3]);
    const auto port = static_cast<std::uint16_t>(std::stoi(argv[1]));
    tern::floor::ServeTls(context, tern::floor::ListenOnLoopback(port));
  } catch (const std::exception& error) {
    std::fprintf(stderr, "ternfloor-tls: %s\n", error.what());
    return 1;
  }
}
