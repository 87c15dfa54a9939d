#!/usr/bin/env bash
# usage: deploy/optimize.sh [FOLDER]
# Builds the program of the package, the image and the benchmark in FOLDER (default: var/optimized). Prints its path.
# It runs deploy/training.py on an instrumented program, and recompiles with that profile and link-time optimization.
# It needs the groups `run` and `postgres` of deploy/packages.txt. Clang also needs llvm-22 and libclang-rt-22-dev.
# The instrumented build is incremental. The other steps run in full if that program or the training has changed.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)

die() {
    echo "optimize.sh: $1" >&2
    exit "${2-1}"
}

# step DESCRIPTION COMMAND...: runs the command with its output in the log, and reports its time.
step() {
    local TIMEFORMAT="optimize.sh: this took %0R s, and %0U + %0S s of CPU time"
    echo "optimize.sh: $1" >&2
    if ! { time "${@:2}" >>"$log" 2>&1; }; then
        tail -n 15 "$log" >&2
        die "$1 failed; see $log"
    fi
}

# Both builds need the same optimization level and the same relative paths, or the profile does not match the code.
build() { # FOLDER MESON_OPTION...
    [[ -f $1/build.ninja ]] || meson setup -Dtests=false -Doptimization=2 "${@:2}" "$1" "$root" || return 1
    meson compile -C "$1" globalstate
}

# GCC writes a profile beside each object file. Clang writes raw profiles, and reads their sum from the build folder.
# --sparse omits the functions that never ran, which Clang would otherwise optimize for size.
train() {
    find "$instrumented" \( -name '*.gcda' -o -name '*.profraw' \) -delete &&
        LLVM_PROFILE_FILE=$instrumented/%m.profraw \
            "$root/tests/python" "$root/deploy/training.py" "$instrumented/$program" || return 1
    if [[ -n $profdata ]]; then
        "$profdata" merge --sparse --output "$final/default.profdata" "$instrumented"/*.profraw
    else
        (cd "$instrumented" && shopt -s globstar && cp --parents ./**/*.gcda "$final")
    fi
}

case ${1-} in
-h | --help) exec sed -n '2,/^set/s/^# \{0,1\}//p' "$0" ;;
-*) die "unknown argument: $1" 2 ;;
esac
(($# <= 1)) || die "unknown argument: $2" 2
folder=$(realpath -m "${1:-$root/var/optimized}")
instrumented=$folder/instrumented final=$folder/final log=$folder/build.log program=node/cli/globalstate profdata=
mkdir -p "$folder"
exec 9>"$folder/lock"
flock -n 9 || die "another build is running in $folder"
: >"$log"

unset CC_LD             # LLD cannot link GCC's intermediate code.
export CCACHE_DISABLE=1 # No two profiles are equal.
read -ra compiler <<<"${CC:-cc}"
if [[ $("${compiler[@]}" --version) == *clang* ]]; then
    profdata=$("${compiler[@]}" -print-prog-name=llvm-profdata)
    AR=$("${compiler[@]}" -print-prog-name=llvm-ar)
    [[ -x $profdata && -x $AR ]] || die "Clang's llvm-profdata is missing; install llvm-22 and libclang-rt-22-dev"
    export AR
fi

step "building the instrumented program" build "$instrumented" -Db_pgo=generate -Ddebug=false
if [[ ! ($folder/globalstate -nt $instrumented/$program && $folder/globalstate -nt $root/deploy/training.py) ]]; then
    rm -rf "$final" "$folder/globalstate" # Ninja does not know that an object file depends on the profile.
    mkdir "$final"
    step "training" train
    step "building the optimized program" build "$final" -Db_pgo=use -Db_lto=true -Ddebug=true
    mv "$final/$program" "$folder/globalstate"
fi
echo "$folder/globalstate"
