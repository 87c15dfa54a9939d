#include "node/cli/deployment/proxy_checks.h"

#include "node/base/items.h"
#include "node/cli/deployment/settings_file.h"
#include "node/cli/files.h"
#include "node/cli/token_keys.h"
#include "node/runtime/config/url.h"
#include "node/runtime/health/findings.h"

#include <limits.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { CERTIFICATE_DAYS_MIN = 7, URL_MAX = 320 };

#define TEXT(slice) (int)(slice).length, (const char *)(slice).bytes
#define FINDING(out, ...) gs_setup_finding_add(out, NULL, __VA_ARGS__)

static bool has_host_of(X509 *certificate, struct gs_slice address) {
    char url[URL_MAX];
    char host[URL_MAX];
    snprintf(url, sizeof url, "%.*s", TEXT(address));
    gs_url_copy_host(url, host, sizeof host);
    return host[0] != '\0' &&
           (X509_check_ip_asc(certificate, host, 0) == 1 || X509_check_host(certificate, host, 0, 0, NULL) == 1);
}

/* Behind a CDN, the certificate has the machine's own name instead of the public one. */
static void check_certificate(const char *file, struct gs_slice pem, struct gs_slice node, struct gs_buffer *out) {
    const struct gs_slice url = gs_settings_find(node, "GS_PUBLIC_URL");
    BIO *input = BIO_new_mem_buf(pem.bytes, (int)pem.length);
    X509 *certificate = input != NULL ? PEM_read_bio_X509(input, NULL, NULL, NULL) : NULL;
    EVP_PKEY *key = input != NULL && BIO_reset(input) == 1 ? PEM_read_bio_PrivateKey(input, NULL, NULL, "") : NULL;
    int days = CERTIFICATE_DAYS_MIN;
    int seconds = 0;
    if (certificate == NULL || key == NULL || X509_check_private_key(certificate, key) != 1) {
        FINDING(out, "proxy_unusable", "%s must contain the certificate chain and its private key", file);
    }
    if (certificate != NULL) {
        (void)ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate));
    }
    if (days < 0 || seconds < 0) {
        FINDING(out, "proxy_unusable", "the certificate in %s has expired", file);
    } else if (days < CERTIFICATE_DAYS_MIN) {
        FINDING(out, "certificate_ending", "the certificate in %s expires in %d hours", file,
                days * 24 + seconds / 3600);
    }
    if (certificate != NULL && url.length > 0 && !has_host_of(certificate, url) &&
        !has_host_of(certificate, gs_settings_find(node, "GS_ADVERTISE_ADDR"))) {
        FINDING(out, "proxy_unusable", "the certificate in %s is not valid for %.*s", file, TEXT(url));
    }
    EVP_PKEY_free(key);
    X509_free(certificate);
    BIO_free(input);
}

void gs_proxy_check(const char *path, struct gs_slice node, struct gs_buffer *out) {
    char file[PATH_MAX];
    struct gs_buffer text = {0};
    struct gs_buffer pem = {0};
    struct gs_problem problem = {0};
    snprintf(file, sizeof file, "%.*sproxy.env", strrchr(path, '/') != NULL ? (int)(strrchr(path, '/') + 1 - path) : 0,
             path);
    if (access(file, F_OK) != 0) {
        return;
    }
    int error = gs_file_read(file, GS_SETTINGS_FILE_MAX, &text, &problem);
    if (error == 0) {
        gs_settings_check_marks(file, out);
    }
    const struct gs_slice target = gs_settings_find(gs_contents_of(&text), "GS_PROXY_NODE");
    const struct gs_slice address = gs_settings_find(node, "SERVER_ADDR");
    if (error == 0 && address.length > 0 && address.bytes[0] == '1' && gs_slice_compare(target, address) != 0) {
        FINDING(out, "proxy_unusable", "GS_PROXY_NODE is %.*s, but SERVER_ADDR is %.*s", TEXT(target), TEXT(address));
    }
    if (gs_settings_find(node, "GS_TRUSTED_PROXIES").length == 0) {
        FINDING(out, "proxy_unusable", "the region has a proxy, but GS_TRUSTED_PROXIES does not list it");
    }
    snprintf(file, sizeof file, "%.*s", TEXT(gs_settings_find(gs_contents_of(&text), "GS_PROXY_CERT")));
    error = error != 0 || file[0] == '\0' ? error : gs_file_read(file, GS_SETTINGS_FILE_MAX, &pem, &problem);
    if (error != 0) {
        FINDING(out, "proxy_unusable", "%s", problem.detail);
    } else if (file[0] != '\0') {
        check_certificate(file, gs_contents_of(&pem), node, out);
        gs_secret_warn_if_readable(file);
    }
    gs_buffer_close(&pem);
    gs_buffer_close(&text);
}
