#include "tls-context.h"

namespace robust {

namespace {

constexpr uint8_t sessionIdContext[] = "robustmq";

// Without a callback OpenSSL would ask for the password on the terminal.
int noPassword(char*, int, int, void*) { return 0; }

// Calls `use` with each item of a PEM text. Returns how many there were, or -1 if `use` failed.
template <typename Item, typename Use>
int forEachInPem(const std::string& pem, Item* (*read)(BIO*, Item**, PasswordCallback, void*), void (*release)(Item*), Use use) {
  BIO* input = BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
  if (input == nullptr) return -1;
  int count = 0;
  while (count >= 0) {
    Item* item = read(input, nullptr, noPassword, nullptr);
    if (item == nullptr) break;
    count = use(item, count) ? count + 1 : -1;
    release(item);
  }
  BIO_free(input);
  if (count > 0) ERR_clear_error();  // OpenSSL reports the end of the text as an error.
  return count;
}

bool setKeyPair(SSL_CTX* context, const TlsOptions::KeyPair& pair) {
  auto useCertificate = [context](X509* certificate, int index) {
    return index == 0 ? SSL_CTX_use_certificate(context, certificate) == 1 : SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, certificate) == 1;
  };
  auto useKey = [context](EVP_PKEY* key, int index) { return index > 0 || SSL_CTX_use_PrivateKey(context, key) == 1; };
  return forEachInPem(pair.cert, PEM_read_bio_X509_AUX, X509_free, useCertificate) > 0 &&
         forEachInPem(pair.key, PEM_read_bio_PrivateKey, EVP_PKEY_free, useKey) > 0;
}

int versionOf(const std::string& name) { return name == "1.2" ? TLS1_2_VERSION : TLS1_3_VERSION; }

}  // namespace

TlsContext::~TlsContext() {
  for (SSL_CTX* context : contexts_) SSL_CTX_free(context);
}

const char* TlsContext::open() {
  ERR_clear_error();
  for (const TlsOptions::KeyPair& pair : options_.keyPairs) {
    SSL_CTX* context = SSL_CTX_new(TLS_server_method());
    if (context == nullptr) return takeOpenSslError();
    if (!contexts_.empty()) byHost_[pair.host] = context;
    contexts_.push_back(context);
    // The ciphers come first, because they may set the security level by which keys are judged.
    if (!setProtocol(context) || !setResumption(context) || !setVerification(context) || !setKeyPair(context, pair)) return takeOpenSslError();
  }
  return contexts_.empty() ? "there is no certificate" : nullptr;
}

bool TlsContext::setProtocol(SSL_CTX* context) {
  SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_RENEGOTIATION);
  // An idle connection would otherwise keep two buffers of 16 KiB.
  SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS, nullptr);
  // DHE ciphers need parameters. They are offered only if the listener's list names them.
  SSL_CTX_ctrl(context, SSL_CTRL_SET_DH_AUTO, 1, nullptr);
  SSL_CTX_callback_ctrl(context, SSL_CTRL_SET_TLSEXT_SERVERNAME_CB, reinterpret_cast<void (*)()>(onServerName));
  SSL_CTX_ctrl(context, SSL_CTRL_SET_TLSEXT_SERVERNAME_ARG, 0, this);
  if (!options_.alpn.empty()) SSL_CTX_set_alpn_select_cb(context, onAlpn, this);
  if (!options_.cipherSuites.empty() && SSL_CTX_set_ciphersuites(context, options_.cipherSuites.c_str()) != 1) return false;
  if (!options_.cipherList.empty() && SSL_CTX_set_cipher_list(context, options_.cipherList.c_str()) != 1) return false;
  int versionMin = options_.cipherList.empty() ? TLS1_3_VERSION : versionOf(options_.versionMin);
  return SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, versionMin, nullptr) == 1 &&
         SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_PROTO_VERSION, versionOf(options_.versionMax), nullptr) == 1;
}

// Sessions resume by tickets alone, which every shard can read. A resumed session would not name its pre-shared key, so a listener
// that has such keys issues no tickets.
bool TlsContext::setResumption(SSL_CTX* context) {
  constexpr long ticketLifetimeSeconds = 7 * 24 * 3600;  // See src/transport/tls/material.ts.
  SSL_CTX_set_timeout(context, ticketLifetimeSeconds);
  bool issuesTickets = options_.preSharedKeys.empty();
  if (!issuesTickets) SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, nullptr);
  return SSL_CTX_set_num_tickets(context, issuesTickets ? 1 : 0) == 1 &&
         SSL_CTX_set_session_id_context(context, sessionIdContext, sizeof sessionIdContext - 1) == 1 &&
         SSL_CTX_ctrl(context, SSL_CTRL_SET_TLSEXT_TICKET_KEYS, static_cast<long>(options_.ticketKeys.size()), options_.ticketKeys.data()) == 1;
}

bool TlsContext::setVerification(SSL_CTX* context) {
  if (options_.verify == "none") {
    // There are no authorities from which OpenSSL could complete our chain, and it would try in every handshake.
    SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_NO_AUTO_CHAIN, nullptr);
    return true;
  }
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | (options_.verify == "optional" ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT), nullptr);
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  auto trust = [&](X509* authority, int) { return X509_STORE_add_cert(store, authority) == 1 && SSL_CTX_add_client_CA(context, authority) == 1; };
  if (forEachInPem(options_.ca, PEM_read_bio_X509_AUX, X509_free, trust) < 0) return false;
  if (options_.crl.empty()) return true;
  auto revoke = [store](X509_CRL* list, int) { return X509_STORE_add_crl(store, list) == 1; };
  return forEachInPem(options_.crl, PEM_read_bio_X509_CRL, X509_CRL_free, revoke) > 0 &&
         X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL) == 1;
}

// Chooses the certificate for the exact name, or the one with a wildcard for the first label.
int TlsContext::onServerName(SSL* ssl, int*, void* self) {
  const auto& byHost = static_cast<const TlsContext*>(self)->byHost_;
  const char* requested = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
  if (requested == nullptr || byHost.empty()) return SSL_TLSEXT_ERR_OK;
  std::string name(requested);
  for (char& letter : name) {
    if (letter >= 'A' && letter <= 'Z') letter += 'a' - 'A';
  }
  auto found = byHost.find(name);
  size_t dot = name.find('.');
  if (found == byHost.end() && dot != std::string::npos) found = byHost.find('*' + name.substr(dot));
  return found == byHost.end() || SSL_set_SSL_CTX(ssl, found->second) != nullptr ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

int TlsContext::onAlpn(SSL*, const uint8_t** chosen, uint8_t* chosenLength, const uint8_t* offered, unsigned offeredLength, void* self) {
  const std::string& ours = static_cast<const TlsContext*>(self)->options_.alpn;
  int status = SSL_select_next_proto(const_cast<uint8_t**>(chosen), chosenLength, reinterpret_cast<const uint8_t*>(ours.data()),
                                     static_cast<unsigned>(ours.size()), offered, offeredLength);
  return status == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

}  // namespace robust
