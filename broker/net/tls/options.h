// What a TLS listener is configured with: paths of files and policies, as plain values.
#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <vector>

namespace tern::tls {

enum class Version : std::uint8_t { k12, k13 };

// Which part of a client certificate is the user name.
enum class UserNameFrom : std::uint8_t { kNone, kCommonName, kDnsName, kEmail, kUri, kSubject };

struct Options {
  // PEM chains, leaf first, and their keys in the same order. The first pair is for clients that
  // ask for no name or an unknown one. May be empty when there is a psk_file.
  std::vector<std::string> certs;
  std::vector<std::string> keys;
  std::string chain_ca;   // Searched for the intermediates of `certs`, instead of client_ca.
  std::string client_ca;  // Empty: clients are not asked for certificates.
  bool require_client_cert = false;
  std::string crl;  // Empty: no revocation lists.
  UserNameFrom user_name = UserNameFrom::kNone;
  std::string psk_file;
  std::string psk_hint;
  bool psk_user_name = true;
  Version min_version = Version::k12;
  Version max_version = Version::k13;
  std::string ciphers;       // TLS 1.2, OpenSSL's notation; empty: ours.
  std::string ciphersuites;  // TLS 1.3; empty: OpenSSL's.
  std::string groups;        // For the key exchange; empty: OpenSSL's.
  std::string ticket_secret_file;
  std::time_t (*ticket_clock)() = [] { return std::time(nullptr); };
};

// What is wrong with the files or values of one option, as the end of a sentence that begins with
// the option's key ("cert", "client_ca").
struct Complaint {
  std::string key;
  std::string sentence;
};

struct Complaints {
  std::vector<Complaint> problems;  // Nothing was loaded.
  std::vector<Complaint> warnings;  // Loaded, but probably not meant.
};

}  // namespace tern::tls
