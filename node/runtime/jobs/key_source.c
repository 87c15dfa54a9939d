#include "node/runtime/jobs/key_source.h"

#include "node/runtime/config/url.h"

#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

struct reading {
    struct gs_buffer *text;
    size_t bytes_max;
    bool is_too_large;
};

static bool append(struct reading *reading, const char *bytes, size_t length) {
    reading->is_too_large = length > reading->bytes_max - reading->text->length;
    if (!reading->is_too_large) {
        gs_buffer_append(reading->text, bytes, length);
    }
    return !reading->is_too_large;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *reading) {
    return append(reading, bytes, size * count) ? size * count : 0;
}

static int on_progress(void *stopping, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d) {
    (void)a, (void)b, (void)c, (void)d;
    return atomic_load((atomic_bool *)stopping) ? 1 : 0;
}

/* libcurl verifies the certificate and the host name by default. A proxy could not reach this machine's loopback. */
static bool prepare(CURL *curl, const struct gs_key_source *source) {
    return curl_easy_setopt(curl, CURLOPT_URL, source->url) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https") == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_USERAGENT, "globalstate") == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)GS_KEY_DOWNLOAD_TIMEOUT_MS) == CURLE_OK &&
           (!gs_url_is_loopback(source->url) || curl_easy_setopt(curl, CURLOPT_PROXY, "") == CURLE_OK) &&
           (source->ca_file == NULL || (curl_easy_setopt(curl, CURLOPT_CAINFO, source->ca_file) == CURLE_OK &&
                                        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL) == CURLE_OK));
}

static int download(const struct gs_key_source *source, atomic_bool *stopping, struct reading *reading,
                    struct gs_problem *problem) {
    char reason[CURL_ERROR_SIZE] = "";
    long status = 0;
    CURL *curl = curl_easy_init();
    CURLcode code = CURLE_FAILED_INIT;
    if (prepare(curl, source)) {
        curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, reason);
        curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
        curl_easy_setopt(curl, CURLOPT_WRITEDATA, reading);
        curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
        curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
        curl_easy_setopt(curl, CURLOPT_XFERINFODATA, stopping);
        code = curl_easy_perform(curl);
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    }
    curl_easy_cleanup(curl);
    if (code != CURLE_OK) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s", reason[0] != '\0' ? reason : curl_easy_strerror(code));
    }
    if (status != 200) {
        return gs_problem_set(problem, GS_EIO, NULL, "the provider returned the status %ld%s", status,
                              status / 100 == 3 ? ", and redirects are not followed" : "");
    }
    return 0;
}

static int read_file(const char *path, struct reading *reading, struct gs_problem *problem) {
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return gs_problem_set(problem, GS_EIO, NULL, "cannot open the file: %s", strerror(errno));
    }
    char chunk[4096];
    size_t length = 0;
    do {
        length = fread(chunk, 1, sizeof chunk, file);
    } while (append(reading, chunk, length) && length == sizeof chunk);
    int error = ferror(file) ? gs_problem_set(problem, GS_EIO, NULL, "cannot read the file: %s", strerror(errno)) : 0;
    (void)fclose(file);
    return error;
}

void gs_key_source_init(void) {
    (void)curl_global_init(CURL_GLOBAL_DEFAULT); /* a failure makes every download fail with a reason */
}

int gs_key_source_read(const struct gs_key_source *source, atomic_bool *stopping, struct gs_buffer *ret_text,
                       struct gs_problem *problem) {
    struct reading reading = {.text = ret_text, .bytes_max = source->bytes_max};
    int error = source->url != NULL ? download(source, stopping, &reading, problem)
                                    : read_file(source->file, &reading, problem);
    if (reading.is_too_large) {
        return gs_problem_set(problem, GS_ETOOBIG, NULL, "the key set is larger than %zu bytes", source->bytes_max);
    }
    return error;
}
