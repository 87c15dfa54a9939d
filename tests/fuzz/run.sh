#!/usr/bin/env bash
# usage: tests/fuzz/run.sh TARGET OUT [SECONDS [libFuzzer's options]]
# Builds fuzz_TARGET.c with clang's libFuzzer, ASan and UBSan below OUT, and runs it for SECONDS (10) from the seeds and
# what earlier runs found in OUT/corpus. An input that breaks something stays in OUT as TARGET-crash-….
# With 0 SECONDS, the option -runs=N ends the run, which then starts from the seeds alone.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
target=$1
mkdir -p "$2"
out=$(cd "$2" && pwd -P)
seconds=${3:-10}
shift $(($# < 3 ? $# : 3))

sanitizers=address,undefined
flags=(-std=c23 -D_XOPEN_SOURCE=700 -g -O1 -fno-omit-frame-pointer -fno-sanitize-recover=all
    -ffunction-sections "-fsanitize=$sanitizers" -Wall -Wextra -I "$root" -I "$root/include")

# The pure libraries, compiled once for all targets that run at the same time, and again when a source has changed.
build_library() {
    local objects=$out/objects
    exec 9>"$out/lock"
    flock 9
    local http=$root/node/front/http
    local -a sources=("$root/crdt" "$root/gossip" "$root/node/auth" "$root/node/sheet" "$root/node/base/player_id.c"
        "$root"/node/base/{id_subjects,items,stray}.c
        "$http"/{head,framing,body}.c "$root/node/service/request/target.c" "$root/node/service/request/fault.c"
        "$root"/node/service/request/{members,message_pack_read,message_pack_write,query}.c
        "$root/node/service/pipeline/envelope_read.c" "$root/node/front/websocket/frames.c")
    local -a inputs=("${sources[@]}" "$root/include" "$root/tests/fuzz/run.sh")
    if [[ -f $out/library.a && -z $(find "${inputs[@]}" -newer "$out/library.a" -name '*.[chs]*') ]]; then
        return 0
    fi
    rm -rf "$objects" "$out/library.a"
    mkdir -p "$objects"
    find "${sources[@]}" -name '*.c' ! -name 'transport_*' -print0 |
        xargs -0 -P "$(nproc)" -I '{}' sh -c 'source=$1; objects=$2; shift 2
            name=$(printf %s "$source" | tr / _) # two folders may have files of one name
            clang-22 "$@" -fsanitize=fuzzer-no-link -c "$source" -o "$objects/$name.o"' \
            sh '{}' "$objects" "${flags[@]}"
    ar rcs "$out/library.a" "$objects"/*.o
}

build_library
exec 9>&- # other targets may go on
# Unused functions are dropped, because some of them call parts of the node that the library lacks.
libraries=("-Wl,--gc-sections,-z,start-stop-gc" -lsodium -lcrypto -lzstd -lm -lmsgpackc -lwslay)
if [[ $target == head ]]; then
    libraries+=(-lcivetweb)
elif [[ $target == lua_values ]]; then
    for package in lua5.4 lua-5.4 lua54 lua; do
        pkg-config --exists "$package" && break
    done
    read -ra lua <<<"$(pkg-config --cflags --libs "$package")"
    libraries+=("$root"/node/script/*.c "$root"/tests/support/script_{host,state}.c "$out/library.a" "${lua[@]}")
fi
clang-22 "${flags[@]}" -fsanitize=fuzzer "$root/tests/fuzz/fuzz_$target.c" "$out/library.a" "${libraries[@]}" \
    -o "$out/fuzz_$target"
python3 "$root/tests/fuzz/seeds.py" "$root/tests/data" "$target" "$out/seeds/$target"
corpus=$out/corpus/$target
if ((seconds == 0)); then
    corpus=$out/counted/$target
    rm -rf "$corpus"
fi
mkdir -p "$corpus"
cd "$out"
status=0
"$out/fuzz_$target" -max_total_time="$seconds" -timeout=10 -rss_limit_mb=1024 -max_len=16384 -print_final_stats=1 \
    -artifact_prefix="$out/$target-" -reload=$((seconds > 0)) "$@" "$corpus" "$out/seeds/$target" || status=$?
if ((status != 0)); then
    # The newest of what libFuzzer has left.
    input=$(find "$out" -maxdepth 1 -name "$target-*" -printf '%T@ %p\n' | sort -n | tail -n 1 | cut -d ' ' -f 2-)
    echo "again: $out/fuzz_$target $input"
fi
exit "$((status != 0))" # libFuzzer ends with 77, which means "skipped" to who runs the tests
