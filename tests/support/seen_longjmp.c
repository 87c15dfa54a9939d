/* Lets TSan see the jump with which Lua raises an error. Debian's Lua calls glibc's checked variant, which TSan does
 * not intercept. Its record of the call stack would then grow with every error, until memory runs out. */
#undef _FORTIFY_SOURCE

#include <setjmp.h>

_Noreturn void gs_seen_longjmp(jmp_buf target, int value) __asm__("__longjmp_chk");

_Noreturn void gs_seen_longjmp(jmp_buf target, int value) {
    longjmp(target, value);
}
