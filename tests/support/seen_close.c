/* For builds with ThreadSanitizer. libuv 1.44 closes files by syscall(), which the sanitizer does not see: the next
 * thread that is given the same number would seem to race with the last one that had it. This shows it the close. */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <stdarg.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { WORDS = 6 /* no call of the kernel has more */ };

__attribute__((visibility("default"))) long syscall(long number, ...) {
    long words[WORDS];
    va_list arguments;
    va_start(arguments, number);
    for (int i = 0; i < WORDS; i++) {
        words[i] = va_arg(arguments, long);
    }
    va_end(arguments);
    if (number == SYS_close) {
        return close((int)words[0]);
    }
    long (*real)(long, ...) = NULL;
    const void *found = dlsym(RTLD_NEXT, "syscall");
    memcpy(&real, &found, sizeof real);
    return real(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
