#include "node/runtime/config/injected.h"

#include <regex.h>
#include <stddef.h>

/* _PORT and _NAME are likely endings of a misspelled setting, so their values must have the injected format, too. */
static const char PATTERN[] = "^[^=]+_("
                              "SERVICE_(HOST|PORT(_[^=]+)?)="
                              "|PORT=(tcp|udp|sctp)://"
                              "|PORT_[0-9]+_(TCP|UDP|SCTP)(_(ADDR|PORT|PROTO))?(_(START|END))?="
                              "|NAME=/[^/]+/" /* Docker links: /CONTAINER/ALIAS */
                              "|ENV_[^=]+="   /* Docker links: the variables of the linked container */
                              ")";

bool gs_variable_is_injected(const char *entry) {
    regex_t pattern;
    if (regcomp(&pattern, PATTERN, REG_EXTENDED | REG_NOSUB) != 0) {
        return false;
    }
    const bool matches = regexec(&pattern, entry, 0, NULL, 0) == 0;
    regfree(&pattern);
    return matches;
}
