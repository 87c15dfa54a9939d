#include "node/sheet/pages.h"

#include <iconv.h>
#include <stddef.h>
#include <string.h>

/* Code pages that decode a file identically are not ambiguous. Close relatives (ISO 8859-1, -15) need no entry, because
 * their letters match one of these. */
static const char *const names[GS_SHEET_PAGES] = {
    "WINDOWS-1252", "WINDOWS-1250", "WINDOWS-1251", "WINDOWS-1253", "WINDOWS-1254", "WINDOWS-1255", "WINDOWS-1256",
    "WINDOWS-1257", "WINDOWS-874",  "ISO-8859-2",   "KOI8-U",       "MACINTOSH",    "CP850",
};
enum { FIRST_OLD = 10 };

/* The letters beyond a to z of one language a line, small ones; their capitals come from `capital`. */
static const char *const alphabets[] = {
    "äöüß",                                                      /* German */
    "àâæçéèêëîïôœùûüÿ",                                          /* French */
    "áéíñóúü",                                                   /* Spanish */
    "àáâãçéêíóôõúü",                                             /* Portuguese */
    "àèéìòóù",                                                   /* Italian */
    "àçèéíïòóúü",                                                /* Catalan */
    "æøåéäö",                                                    /* Danish, Norwegian, Swedish, Finnish */
    "áéëïíóöúü",                                                 /* Dutch */
    "áðéíóúýþæö",                                                /* Icelandic */
    "áéíóöőúüű",                                                 /* Hungarian */
    "ąćęłńóśźż",                                                 /* Polish */
    "áäčďéěíĺľňóôŕřšťúůýž",                                      /* Czech, Slovak */
    "ăâîşţșț",                                                   /* Romanian */
    "čćđšž",                                                     /* Croatian, Slovene, Bosnian */
    "çğıİöşüâîû",                                                /* Turkish */
    "ąčęėįšųūž",                                                 /* Lithuanian */
    "āčēģīķļņšūž",                                               /* Latvian */
    "äõöüšž",                                                    /* Estonian */
    "абвгдеёжзийклмнопрстуфхцчшщъыьэюя",                         /* Russian, Bulgarian */
    "абвгґдеєжзиіїйклмнопрстуфхцчшщьюя",                         /* Ukrainian */
    "αβγδεζηθικλμνξοπρσςτυφχψωάέήίόύώϊϋΐΰ",                      /* Greek */
    "אבגדהוזחטיךכלםמןנסעףפץצקרשת",                               /* Hebrew */
    "ءآأؤإئابةتثجحخدذرزسشصضطظعغفقكلمنهوىيًٌٍَُِّْ،؛؟ـ",                  /* Arabic */
    "กขฃคฅฆงจฉชซฌญฎฏฐฑฒณดตถทธนบปผฝพฟภมยรฤลฦวศษสหฬอฮฯะัาำิีึืฺุูเแโใไๅๆ็่้๊๋์ํ๎", /* Thai */
};

/* Signs that people write beside words: they say nothing of the alphabet. */
static const char signs[] = "€£¥§©®™°²³µ·«»„“”‚‘’‹›–—…•±×÷½¼¾¡¿ªº№\u00a0\u00ad";
/* Those that stand between the letters of a word, too, and those that join two words. */
static const char joints[] = "’‘·\u00a0\u00ad";
static const char dashes[] = "–—…";
/* Those that stand beside digits and blanks, not beside letters. */
static const char measures[] = "€£¥§°²³±×÷½¼¾¡¿•©®";
/* Letters with which no word begins: Hebrew, Arabic, Thai. */
static const char never_first[] = "ךםןףץةىًٌٍَُِّْะัาำิีึืฺุูๅๆ็่้๊๋์ํ๎";
static const char accented_greek[] = "άέήίόύώϊϋΐΰ";

const char *gs_sheet_page_name(int page) {
    return names[page];
}

bool gs_sheet_page_is_old(int page) {
    return page >= FIRST_OLD;
}

/* The next character of a text that is known to be UTF-8; 0 at its end. */
static uint32_t next(const char **at) {
    const uint8_t *bytes = (const uint8_t *)*at;
    if (bytes[0] < 0x80) {
        *at += bytes[0] != 0;
        return bytes[0];
    }
    int more = bytes[0] >= 0xe0 ? 2 : 1;
    uint32_t character = bytes[0] & (more == 2 ? 0x0fU : 0x1fU);
    for (int i = 1; i <= more; i++) {
        character = character << 6 | (bytes[i] & 0x3fU);
    }
    *at += more + 1;
    return character;
}

static bool holds(const char *text, uint32_t character) {
    for (uint32_t found = next(&text); found != 0; found = next(&text)) {
        if (found == character) {
            return true;
        }
    }
    return false;
}

uint32_t gs_sheet_page_read(int page, uint8_t byte) {
    iconv_t converter = iconv_open("UTF-8", names[page]);
    char in = (char)byte;
    char out[8] = "";
    char *from = &in;
    char *to = out;
    size_t in_left = 1;
    size_t out_left = sizeof out - 1;
    bool known = converter != (iconv_t)-1 && iconv(converter, &from, &in_left, &to, &out_left) != (size_t)-1;
    if (converter != (iconv_t)-1) {
        iconv_close(converter);
    }
    const char *text = out;
    return known ? next(&text) : 0;
}

/* The small letter of a capital, in the blocks that the alphabets above use; others are themselves. */
static uint32_t small(uint32_t c) {
    if ((c >= 0xc0 && c <= 0xde && c != 0xd7) || (c >= 0x391 && c <= 0x3ab) || (c >= 0x410 && c <= 0x42f)) {
        return c + 32;
    }
    if (c >= 0x400 && c <= 0x40f) {
        return c + 80;
    }
    bool odd_capitals = (c >= 0x139 && c <= 0x148) || (c >= 0x179 && c <= 0x17e);
    if (c == 0x178 || c == 0x130) {
        return c == 0x178 ? 0xff : c;
    }
    if (c >= 0x100 && c <= 0x17e && c != 0x131 && c != 0x138 && c != 0x149) {
        return odd_capitals ? c + (c & 1U) : c | 1U;
    }
    static const char greek[] = "ΆάΈέΉήΊίΌόΎύΏώ";
    const char *at = greek;
    for (uint32_t capital = next(&at); capital != 0; capital = next(&at)) {
        uint32_t letter = next(&at);
        if (capital == c) {
            return letter;
        }
    }
    return c;
}

/* What a page makes of the bytes, letter by letter and pair by pair. */
struct reading {
    uint32_t characters[128];
    bool is_letter[128], is_capital[128];
    uint64_t small, capitals; /* behind another letter */
    uint64_t letters, accents;
    bool is_greek;
};

/* Letters of one language, with signs only where signs stand. */
static bool is_of_one_alphabet(struct reading *reading, const struct gs_sheet_bytes *bytes) {
    uint64_t fitting = (1ULL << (sizeof alphabets / sizeof alphabets[0])) - 1;
    for (int i = 0; i < 128; i++) {
        uint32_t read = reading->characters[i];
        uint64_t count = bytes->begins[i] + bytes->within[i];
        if (count == 0) {
            continue;
        }
        if (read == 0) {
            return false;
        }
        if (holds(signs, read)) {
            if (bytes->between_latin[i] > 0 && !holds(joints, read) && !holds(dashes, read)) {
                return false; /* "Paw³owski" */
            }
            continue;
        }
        bool is_far = read >= 0x370 && read < 0xe80;
        if ((is_far && bytes->with_latin[i] > 0) || bytes->before_digit[i] == count ||
            (bytes->begins[i] > 0 && holds(never_first, read))) {
            return false; /* Greek letters have no Latin ones beside them; "Ł5" is a price in pounds */
        }
        reading->is_letter[i] = true;
        reading->is_capital[i] = small(read) != read;
        *(reading->is_capital[i] ? &reading->capitals : &reading->small) += bytes->within[i];
        reading->letters += count;
        reading->is_greek |= read >= 0x370 && read < 0x400;
        reading->accents += holds(accented_greek, read) ? count : 0;
        for (size_t a = 0; a < sizeof alphabets / sizeof alphabets[0]; a++) {
            if (!holds(alphabets[a], small(read))) {
                fitting &= ~(1ULL << a);
            }
        }
    }
    return fitting != 0;
}

/* Capitals amid small letters, and signs that touch letters: what another page's words look like. */
static bool is_garbled(const struct reading *reading, const struct gs_sheet_bytes *bytes) {
    uint64_t all = 0;
    uint64_t wrong = 0;
    for (int i = 0; i < 128; i++) {
        all += bytes->beside_small[i];
        wrong += reading->is_capital[i] ? bytes->beside_small[i] : 0;
        bool is_measure = reading->characters[i] != 0 && holds(measures, reading->characters[i]);
        for (int k = 0; k < 128; k++) {
            uint32_t count = bytes->pairs[i][k];
            if (count == 0) {
                continue;
            }
            bool touches = (is_measure && reading->is_letter[k]) ||
                           (reading->is_letter[i] && holds(measures, reading->characters[k]));
            bool is_turned = reading->is_letter[i] && !reading->is_capital[i] && reading->is_capital[k];
            all += count;
            wrong += touches ? 5 * count : is_turned ? count : 0;
        }
    }
    return wrong * 20 > all;
}

enum gs_sheet_fit gs_sheet_page_fit(int page, const struct gs_sheet_bytes *bytes) {
    struct reading reading = {0};
    bool is_odd = false;
    if (bytes->others > bytes->latin) {
        return GS_SHEET_UNFIT; /* accents on every other letter: an encoding of two bytes a character */
    }
    for (int i = 0; i < 128; i++) {
        bool is_there = bytes->begins[i] + bytes->within[i] > 0;
        reading.characters[i] = is_there ? gs_sheet_page_read(page, (uint8_t)(i + 128)) : 0;
        is_odd |= is_there && bytes->between_latin[i] > 0 && holds(dashes, reading.characters[i]);
    }
    if (!is_of_one_alphabet(&reading, bytes) || is_garbled(&reading, bytes)) {
        return GS_SHEET_UNFIT;
    }
    if (reading.is_greek && reading.letters >= 20 && reading.small > reading.capitals &&
        reading.accents * 20 < reading.letters) {
        return GS_SHEET_UNFIT; /* nearly every Greek word has an accent */
    }
    for (int i = 0; i < 32; i++) { /* letters of the old systems: most pages have signs here */
        is_odd |= reading.is_letter[i] && !reading.is_capital[i] && bytes->with_latin[i] > 0;
    }
    return is_odd || reading.capitals > reading.small ? GS_SHEET_ODD : GS_SHEET_CLEAN;
}

const char *gs_sheet_far_name(const struct gs_sheet_bytes *bytes) {
    return bytes->leads > 0 && bytes->odd_runs == 0 && bytes->far_leads == bytes->leads ? "GBK" : NULL;
}
