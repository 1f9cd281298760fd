/* An OpenSSL provider with all algorithms of the default one except X25519, as in FIPS mode. */
#include <openssl/core_dispatch.h>
#include <openssl/crypto.h>
#include <openssl/provider.h>
#include <stdlib.h>
#include <string.h>

static OSSL_PROVIDER *inner;

static const OSSL_ALGORITHM *query(void *context, int operation, int *no_cache) {
    const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(inner, operation, no_cache);
    if (all == NULL) return NULL;
    size_t count = 0, kept = 0;
    while (all[count].algorithm_names != NULL) count++;
    OSSL_ALGORITHM *result = calloc(count + 1, sizeof *result);
    for (size_t index = 0; index < count; index++) {
        if (strstr(all[index].algorithm_names, "X25519") == NULL) result[kept++] = all[index];
    }
    return result;
}

static int capabilities(void *context, const char *name, OSSL_CALLBACK *callback, void *argument) {
    return OSSL_PROVIDER_get_capabilities(inner, name, callback, argument);
}

int OSSL_provider_init(const OSSL_CORE_HANDLE *handle, const OSSL_DISPATCH *in, const OSSL_DISPATCH **out, void **context) {
    static const OSSL_DISPATCH functions[] = {
        {OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))query},
        {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))capabilities},
        {0, NULL},
    };
    inner = OSSL_PROVIDER_load(OSSL_LIB_CTX_new(), "default");
    if (inner == NULL) return 0;
    *out = functions;
    *context = OSSL_PROVIDER_get0_provider_ctx(inner);
    return 1;
}
