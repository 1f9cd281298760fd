#ifndef BUSBAR_COPENSSL_SHIM_H
#define BUSBAR_COPENSSL_SHIM_H

#if !__has_include(<openssl/ssl.h>)
#error "OpenSSL is missing: run deploy/setup"
#endif

#include <stdint.h>
#include <string.h>
#include <time.h>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/md5.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

// Swift cannot see function-like macros, so each one that is needed has an inline function here.

static inline void busbar_SSL_CTX_set_mode(SSL_CTX *context, long mode) {
    SSL_CTX_set_mode(context, mode);
}

static inline void busbar_SSL_set_mode(SSL *ssl, long mode) {
    SSL_set_mode(ssl, mode);
}

// From OpenSSL 3.2 on, the part that reads records has a copy of the mode, and only SSL_set_mode renews it.
static inline void busbar_SSL_clear_mode(SSL *ssl, long mode) {
    SSL_clear_mode(ssl, mode);
    SSL_set_mode(ssl, 0);
}

// A renegotiation would let a peer buy handshakes on one connection and make writes wait for reads.
static inline void busbar_SSL_CTX_set_safe_options(SSL_CTX *context) {
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
}

static inline int busbar_SSL_CTX_set_min_proto_version(SSL_CTX *context, int version) {
    return SSL_CTX_set_min_proto_version(context, version);
}

static inline long busbar_SSL_CTX_set_session_cache_mode(SSL_CTX *context, long mode) {
    return SSL_CTX_set_session_cache_mode(context, mode);
}

static inline int busbar_SSL_CTX_set1_groups_list(SSL_CTX *context, const char *groups) {
    return (int)SSL_CTX_set1_groups_list(context, groups);
}

static inline int busbar_SSL_set_tlsext_host_name(SSL *ssl, const char *name) {
    return (int)SSL_set_tlsext_host_name(ssl, name);
}

static inline int busbar_SSL_CTX_set1_verify_cert_store(SSL_CTX *context, X509_STORE *store) {
    return (int)SSL_CTX_set1_verify_cert_store(context, store);
}

static inline int busbar_SSL_CTX_add1_chain_cert(SSL_CTX *context, X509 *certificate) {
    return (int)SSL_CTX_add1_chain_cert(context, certificate);
}

// Whether an address in text form was given; a server is then checked against its IP names instead of its DNS names.
static inline int busbar_SSL_set1_ip(SSL *ssl, const char *address) {
    return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), address);
}

static inline void busbar_BIO_set_retry_read(BIO *bio) {
    BIO_set_retry_read(bio);
}

static inline void busbar_BIO_clear_retry_flags(BIO *bio) {
    BIO_clear_retry_flags(bio);
}

static inline BIO *busbar_BIO_new_memory(const void *bytes, size_t count) {
    return BIO_new_mem_buf(bytes, (int)count);
}

// What a memory BIO holds, owned by it.
static inline size_t busbar_BIO_memory(BIO *bio, char **bytes) {
    long count = BIO_get_mem_data(bio, bytes);
    return count > 0 ? (size_t)count : 0;
}

static inline unsigned long busbar_ERR_reason(unsigned long error) {
    return (unsigned long)ERR_GET_REASON(error);
}

// Subject alternative names. The names belong to the caller of busbar_subject_alternative_names, who frees them with
// GENERAL_NAMES_free; what busbar_subject_alternative_name points to lives as long as they do.

static inline GENERAL_NAMES *busbar_subject_alternative_names(const X509 *certificate) {
    return (GENERAL_NAMES *)X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
}

static inline int busbar_subject_alternative_name_count(const GENERAL_NAMES *names) {
    return sk_GENERAL_NAME_num(names);
}

// Gives the name's type (GEN_DNS, GEN_URI, ...), and its bytes when it is one of these two.
static inline int busbar_subject_alternative_name(const GENERAL_NAMES *names, int index, const uint8_t **bytes,
                                                  int *count) {
    const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, index);
    *bytes = NULL;
    *count = 0;
    if (name == NULL) return -1;
    if (name->type == GEN_DNS || name->type == GEN_URI) {
        *bytes = ASN1_STRING_get0_data(name->d.ia5);
        *count = ASN1_STRING_length(name->d.ia5);
    }
    return name->type;
}

// Certificates in a stack that belongs to OpenSSL, and stacks of our own.

static inline int busbar_stack_count(const STACK_OF(X509) *stack) {
    return stack == NULL ? 0 : sk_X509_num(stack);
}

static inline X509 *busbar_stack_certificate(const STACK_OF(X509) *stack, int index) {
    return sk_X509_value(stack, index);
}

static inline STACK_OF(X509) *busbar_stack_new(void) {
    return sk_X509_new_null();
}

// Takes a reference of its own.
static inline int busbar_stack_push(STACK_OF(X509) *stack, X509 *certificate) {
    if (X509_up_ref(certificate) != 1) return 0;
    if (sk_X509_push(stack, certificate) > 0) return 1;
    X509_free(certificate);
    return 0;
}

static inline void busbar_stack_free(STACK_OF(X509) *stack) {
    sk_X509_pop_free(stack, X509_free);
}

static inline unsigned long busbar_name_flags(void) {
    return XN_FLAG_RFC2253;
}

// Seconds since the Unix epoch; INT64_MAX when there is no time, INT64_MIN when it cannot be read.
static inline int64_t busbar_seconds(const ASN1_TIME *time) {
    struct tm parts;
    if (time == NULL) return INT64_MAX;
    if (ASN1_TIME_to_tm(time, &parts) != 1) return INT64_MIN;
    return (int64_t)timegm(&parts);
}

// SHA-256 and HMAC-SHA-256; `result` has 32 bytes. OpenSSL's functions for whole messages look the algorithm up by its name and
// allocate memory in each call, which takes longer than to hash a kilobyte. So each thread keeps what it needs.

static inline int busbar_evp_sha256(const void *message, size_t count, void *result) {
    static _Thread_local EVP_MD_CTX *state;
    static _Thread_local EVP_MD *algorithm;
    if (algorithm == NULL) algorithm = EVP_MD_fetch(NULL, "SHA256", NULL);
    if (state == NULL) state = EVP_MD_CTX_new();
    return algorithm != NULL && state != NULL && EVP_DigestInit_ex(state, algorithm, NULL) == 1
        && EVP_DigestUpdate(state, message, count) == 1 && EVP_DigestFinal_ex(state, (unsigned char *)result, NULL) == 1;
}

static inline EVP_MAC_CTX *busbar_hmac_new(void) {
    EVP_MAC *algorithm = EVP_MAC_fetch(NULL, "HMAC", NULL);
    EVP_MAC_CTX *created = EVP_MAC_CTX_new(algorithm);
    EVP_MAC_free(algorithm);
    char name[] = "SHA256";
    OSSL_PARAM digest[] = {OSSL_PARAM_construct_utf8_string("digest", name, 0), OSSL_PARAM_construct_end()};
    if (created != NULL && EVP_MAC_CTX_set_params(created, digest) == 1) return created;
    EVP_MAC_CTX_free(created);
    return NULL;
}

// To set a key takes two fifths of the instructions for a signature, so the contexts of the latest signing keys keep theirs.
static inline int busbar_hmac_sha256(const void *key, size_t key_count, const void *message, size_t count, void *result) {
    enum { SLOTS = 8, KEY_BYTES = 32 };
    static _Thread_local struct { EVP_MAC_CTX *state; int has_key; unsigned char key[KEY_BYTES]; } slots[SLOTS];
    static _Thread_local unsigned latest;
    unsigned slot = 0;
    while (slot < SLOTS && !(key_count == KEY_BYTES && slots[slot].has_key && CRYPTO_memcmp(slots[slot].key, key, KEY_BYTES) == 0)) slot++;
    if (slot < SLOTS) {
        // Without a key, the function takes the former one.
        if (EVP_MAC_init(slots[slot].state, NULL, 0, NULL) != 1) return 0;
    } else {
        slot = latest = (latest + 1) % SLOTS;
        slots[slot].has_key = 0;
        if (slots[slot].state == NULL && (slots[slot].state = busbar_hmac_new()) == NULL) return 0;
        if (EVP_MAC_init(slots[slot].state, key_count > 0 ? (const unsigned char *)key : (const unsigned char *)"", key_count, NULL) != 1) return 0;
        if ((slots[slot].has_key = key_count == KEY_BYTES)) memcpy(slots[slot].key, key, KEY_BYTES);
    }
    size_t written = 0;
    return EVP_MAC_update(slots[slot].state, (const unsigned char *)message, count) == 1
        && EVP_MAC_final(slots[slot].state, (unsigned char *)result, &written, 32) == 1;
}

// Picks the first protocol of the server's list (wire format, in `list`, zero-terminated) that the client offers too.
static inline int busbar_alpn_select(SSL *ssl, const unsigned char **out, unsigned char *outlen,
                                     const unsigned char *in, unsigned int inlen, void *list) {
    const unsigned char *wanted = (const unsigned char *)list;
    unsigned int length = 0;
    (void)ssl;
    while (wanted[length] != 0) length += (unsigned int)wanted[length] + 1;
    unsigned char *selected = NULL;
    if (SSL_select_next_proto(&selected, outlen, wanted, length, in, inlen) != OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    *out = selected;
    return SSL_TLSEXT_ERR_OK;
}

#endif
