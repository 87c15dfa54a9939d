/* The memory limit of control groups, read from simulated files in a temporary folder. */
#include "node/base/system/cgroup.h"

#include <ftw.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#define GROUPS "/proc/self/cgroup"
#define V2 "/sys/fs/cgroup"
#define V1 "/sys/fs/cgroup/memory"
#define UNIT "/system.slice/globalstate.service"

static char root[PATH_MAX / 2];

static int make_root(void **state) {
    (void)state;
    const char *folder = getenv("TMPDIR");
    (void)snprintf(root, sizeof root, "%s/gs-cgroup-XXXXXX", folder != NULL ? folder : "/tmp");
    return mkdtemp(root) != NULL ? 0 : -1;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk) {
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static int remove_root(void **state) {
    (void)state;
    return nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void put(const char *name, const char *text) {
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s%s", root, name);
    for (char *slash = strchr(path + strlen(root) + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    FILE *file = fopen(path, "w");
    assert_true(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void there_may_be_no_limit(void **state) {
    (void)state;
    assert_int_equal(gs_cgroup_memory_limit(root), UINT64_MAX);
    put(GROUPS, "nonsense\n1:\n0::" UNIT "\n");
    put(V2 UNIT "/memory.max", "max\n");
    put(V2 UNIT "/memory.high", "");
    put(V2 "/system.slice/other.service/memory.max", "100\n");
    put(V2 UNIT "/child/memory.max", "100\n");
    assert_int_equal(gs_cgroup_memory_limit(root), UINT64_MAX);
}

static void version_2_has_the_smallest_limit_of_a_unit_and_its_ancestors(void **state) {
    (void)state;
    put(GROUPS, "0::" UNIT "\n");
    put(V2 UNIT "/memory.max", "8589934592\n");
    assert_int_equal(gs_cgroup_memory_limit(root), UINT64_C(8589934592));
    put(V2 "/memory.max", "9000000000\n");
    put(V2 "/system.slice/memory.max", "500\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 500);
    put(V2 UNIT "/memory.high", "400\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 400);
}

static void version_1_follows_the_memory_controller(void **state) {
    (void)state;
    put(GROUPS, "5:cpu,memory,pids:" UNIT "\n4:name=memory:/other\n3:memory_b:/other\n0::/other\n");
    put(V1 "/memory.limit_in_bytes", "9223372036854771712\n");
    put(V1 "/other/memory.limit_in_bytes", "100\n");
    put(V1 UNIT "/memory.limit_in_bytes", "600\n");
    put(V2 UNIT "/memory.max", "100\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 600);
    put(V1 "/system.slice/memory.limit_in_bytes", "500\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 500);
}

static void a_container_has_its_group_at_the_root(void **state) {
    (void)state;
    put(V2 "/memory.max", "700\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 700);
    put(GROUPS, "0::/\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 700);
    put(GROUPS, "4:memory:/docker/1a2b\n");
    put(V1 "/memory.limit_in_bytes", "600\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 600);
}

static void a_name_may_have_colons_and_spaces(void **state) {
    (void)state;
    put(GROUPS, "0::/pods/a b:cri:1");
    put(V2 "/pods/a b:cri:1/memory.max", "300\n");
    assert_int_equal(gs_cgroup_memory_limit(root), 300);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(there_may_be_no_limit, make_root, remove_root),
        cmocka_unit_test_setup_teardown(version_2_has_the_smallest_limit_of_a_unit_and_its_ancestors, make_root,
                                        remove_root),
        cmocka_unit_test_setup_teardown(version_1_follows_the_memory_controller, make_root, remove_root),
        cmocka_unit_test_setup_teardown(a_container_has_its_group_at_the_root, make_root, remove_root),
        cmocka_unit_test_setup_teardown(a_name_may_have_colons_and_spaces, make_root, remove_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
