// The OpenSSL functions that the addon uses, declared by hand. Node exports its own OpenSSL to addons, and the binary interface is stable
// throughout OpenSSL 3. So one binary serves every Node version, and an update of Node brings the security fixes.
// The symbols are weak: the addon also loads into a runtime that lacks them, and the broker then uses node:tls.
#pragma once

#include <cstddef>
#include <cstdint>

extern "C" {
struct BIO;
struct BIO_METHOD;
struct EVP_PKEY;
struct OPENSSL_STACK;
struct SSL;
struct SSL_CIPHER;
struct SSL_CTX;
struct SSL_METHOD;
struct X509;
struct X509_CRL;
struct X509_STORE;
using PasswordCallback = int (*)(char*, int, int, void*);
using AlpnCallback = int (*)(SSL*, const uint8_t**, uint8_t*, const uint8_t*, unsigned, void*);
using PskCallback = unsigned (*)(SSL*, const char*, uint8_t*, unsigned);

#define ROBUST_OPENSSL(X) \
  X(unsigned long, OpenSSL_version_num, ()) \
  X(void, BIO_clear_flags, (BIO*, int)) \
  X(int, BIO_free, (BIO*)) \
  X(void*, BIO_get_data, (BIO*)) \
  X(BIO_METHOD*, BIO_meth_new, (int, const char*)) \
  X(int, BIO_meth_set_ctrl, (BIO_METHOD*, long (*)(BIO*, int, long, void*))) \
  X(int, BIO_meth_set_read, (BIO_METHOD*, int (*)(BIO*, char*, int))) \
  X(int, BIO_meth_set_write, (BIO_METHOD*, int (*)(BIO*, const char*, int))) \
  X(BIO*, BIO_new, (const BIO_METHOD*)) \
  X(BIO*, BIO_new_mem_buf, (const void*, int)) \
  X(void, BIO_set_data, (BIO*, void*)) \
  X(void, BIO_set_flags, (BIO*, int)) \
  X(void, BIO_set_init, (BIO*, int)) \
  X(void, ERR_clear_error, ()) \
  X(unsigned long, ERR_peek_error, ()) \
  X(const char*, ERR_reason_error_string, (unsigned long)) \
  X(void, EVP_PKEY_free, (EVP_PKEY*)) \
  X(int, OPENSSL_sk_num, (const OPENSSL_STACK*)) \
  X(void*, OPENSSL_sk_value, (const OPENSSL_STACK*, int)) \
  X(EVP_PKEY*, PEM_read_bio_PrivateKey, (BIO*, EVP_PKEY**, PasswordCallback, void*)) \
  X(X509*, PEM_read_bio_X509_AUX, (BIO*, X509**, PasswordCallback, void*)) \
  X(X509_CRL*, PEM_read_bio_X509_CRL, (BIO*, X509_CRL**, PasswordCallback, void*)) \
  X(const char*, SSL_CIPHER_get_name, (const SSL_CIPHER*)) \
  X(int, SSL_CTX_add_client_CA, (SSL_CTX*, X509*)) \
  X(long, SSL_CTX_callback_ctrl, (SSL_CTX*, int, void (*)())) \
  X(long, SSL_CTX_ctrl, (SSL_CTX*, int, long, void*)) \
  X(void, SSL_CTX_free, (SSL_CTX*)) \
  X(X509_STORE*, SSL_CTX_get_cert_store, (const SSL_CTX*)) \
  X(SSL_CTX*, SSL_CTX_new, (const SSL_METHOD*)) \
  X(void, SSL_CTX_set_alpn_select_cb, (SSL_CTX*, AlpnCallback, void*)) \
  X(int, SSL_CTX_set_cipher_list, (SSL_CTX*, const char*)) \
  X(int, SSL_CTX_set_ciphersuites, (SSL_CTX*, const char*)) \
  X(int, SSL_CTX_set_num_tickets, (SSL_CTX*, size_t)) \
  X(uint64_t, SSL_CTX_set_options, (SSL_CTX*, uint64_t)) \
  X(int, SSL_CTX_set_session_id_context, (SSL_CTX*, const uint8_t*, unsigned)) \
  X(long, SSL_CTX_set_timeout, (SSL_CTX*, long)) \
  X(void, SSL_CTX_set_verify, (SSL_CTX*, int, void*)) \
  X(int, SSL_CTX_use_PrivateKey, (SSL_CTX*, EVP_PKEY*)) \
  X(int, SSL_CTX_use_certificate, (SSL_CTX*, X509*)) \
  X(int, SSL_accept, (SSL*)) \
  X(void, SSL_free, (SSL*)) \
  X(X509*, SSL_get0_peer_certificate, (const SSL*)) \
  X(const SSL_CIPHER*, SSL_get_current_cipher, (const SSL*)) \
  X(OPENSSL_STACK*, SSL_get_peer_cert_chain, (const SSL*)) \
  X(BIO*, SSL_get_rbio, (const SSL*)) \
  X(const char*, SSL_get_servername, (const SSL*, int)) \
  X(int, SSL_get_error, (const SSL*, int)) \
  X(long, SSL_get_verify_result, (const SSL*)) \
  X(SSL*, SSL_new, (SSL_CTX*)) \
  X(int, SSL_read, (SSL*, void*, int)) \
  X(int, SSL_select_next_proto, (uint8_t**, uint8_t*, const uint8_t*, unsigned, const uint8_t*, unsigned)) \
  X(int, SSL_session_reused, (const SSL*)) \
  X(SSL_CTX*, SSL_set_SSL_CTX, (SSL*, SSL_CTX*)) \
  X(void, SSL_set_bio, (SSL*, BIO*, BIO*)) \
  X(void, SSL_set_psk_server_callback, (SSL*, PskCallback)) \
  X(int, SSL_shutdown, (SSL*)) \
  X(int, SSL_version, (const SSL*)) \
  X(int, SSL_write, (SSL*, const void*, int)) \
  X(const SSL_METHOD*, TLS_server_method, ()) \
  X(void, X509_CRL_free, (X509_CRL*)) \
  X(int, X509_STORE_add_cert, (X509_STORE*, X509*)) \
  X(int, X509_STORE_add_crl, (X509_STORE*, X509_CRL*)) \
  X(int, X509_STORE_set_flags, (X509_STORE*, unsigned long)) \
  X(void, X509_free, (X509*)) \
  X(const char*, X509_verify_cert_error_string, (long)) \
  X(int, i2d_X509, (const X509*, uint8_t**))

#define X(result, name, parameters) __attribute__((weak, visibility("default"))) result name parameters;
ROBUST_OPENSSL(X)
#undef X
}

namespace robust {

// The constants have OpenSSL's own names, so that its manual applies.
constexpr int BIO_CTRL_FLUSH = 11;
constexpr int BIO_FLAGS_READ = 0x01;
constexpr int BIO_FLAGS_SHOULD_RETRY = 0x08;
constexpr int BIO_TYPE_SOURCE_SINK = 0x0400;
constexpr int OPENSSL_NPN_NEGOTIATED = 1;
constexpr int SSL_CTRL_MODE = 33;
constexpr int SSL_CTRL_SET_SESS_CACHE_MODE = 44;
constexpr int SSL_CTRL_SET_TLSEXT_SERVERNAME_CB = 53;
constexpr int SSL_CTRL_SET_TLSEXT_SERVERNAME_ARG = 54;
constexpr int SSL_CTRL_SET_TLSEXT_TICKET_KEYS = 59;
constexpr int SSL_CTRL_CHAIN_CERT = 89;
constexpr int SSL_CTRL_SET_DH_AUTO = 118;
constexpr int SSL_CTRL_SET_MIN_PROTO_VERSION = 123;
constexpr int SSL_CTRL_SET_MAX_PROTO_VERSION = 124;
constexpr int SSL_ERROR_ZERO_RETURN = 6;
constexpr long SSL_MODE_NO_AUTO_CHAIN = 0x08;
constexpr long SSL_MODE_RELEASE_BUFFERS = 0x10;
constexpr uint64_t SSL_OP_NO_TICKET = 1u << 14;
constexpr uint64_t SSL_OP_CIPHER_SERVER_PREFERENCE = 1u << 22;
constexpr uint64_t SSL_OP_NO_RENEGOTIATION = 1u << 30;
constexpr long SSL_SESS_CACHE_OFF = 0;
constexpr int SSL_TLSEXT_ERR_OK = 0;
constexpr int SSL_TLSEXT_ERR_ALERT_FATAL = 2;
constexpr int SSL_VERIFY_PEER = 0x01;
constexpr int SSL_VERIFY_FAIL_IF_NO_PEER_CERT = 0x02;
constexpr int TLS1_2_VERSION = 0x0303;
constexpr int TLS1_3_VERSION = 0x0304;
constexpr int TLSEXT_NAMETYPE_host_name = 0;
constexpr unsigned long X509_V_FLAG_CRL_CHECK = 0x4;
constexpr unsigned long X509_V_FLAG_CRL_CHECK_ALL = 0x8;
constexpr long X509_V_OK = 0;

// Whether the process exports OpenSSL 3 with all of these functions.
inline bool hasOpenSsl() {
#define X(result, name, parameters) \
  if (name == nullptr) return false;
  ROBUST_OPENSSL(X)
#undef X
  return OpenSSL_version_num() >> 28 == 3;
}

// Returns the reason of the first error of this thread, as static text. The queue is emptied, because Node uses it too.
inline const char* takeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

}  // namespace robust
