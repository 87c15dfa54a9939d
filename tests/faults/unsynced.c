#include "tests/faults/unsynced.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct change {
    struct change *older;
    char *from, *to, *spare; /* for a rename; otherwise NULL */
    off_t offset, old_size;
    size_t length;
    char old_bytes[];
};

/* A file or a directory. Its descriptor stays open, because closing it would release SQLite's locks on the file. That
 * also prevents the reuse of the inode number. */
struct file {
    struct file *next;
    ino_t inode;
    int fd;
    char *path;
    struct change *newest;
};

static struct file *files;

static void *allocated(void *block) {
    if (block == NULL) {
        abort();
    }
    return block;
}

static struct file *find_file(ino_t inode) {
    struct file *file = files;
    while (file != NULL && file->inode != inode) {
        file = file->next;
    }
    return file;
}

static struct change *add_change(const char *path, const struct stat *status, size_t length) {
    struct file *file = find_file(status->st_ino);
    if (file == NULL) {
        file = allocated(malloc(sizeof *file));
        *file = (struct file){.next = files,
                              .inode = status->st_ino,
                              .fd = open(path, (S_ISDIR(status->st_mode) ? O_RDONLY : O_RDWR) | O_CLOEXEC),
                              .path = allocated(strdup(path))};
        files = file;
    }
    struct change *change = allocated(calloc(1, sizeof *change + length));
    change->older = file->newest;
    file->newest = change;
    return change;
}

void unsynced_add_write(const char *path, off_t offset, size_t length) {
    struct stat status;
    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode)) {
        return;
    }
    const size_t present = offset < status.st_size ? (size_t)(status.st_size - offset) : 0;
    const size_t replaced = length < present ? length : present;
    struct change *change = add_change(path, &status, replaced);
    change->offset = offset;
    change->old_size = status.st_size;
    change->length = replaced;
    if (pread(find_file(status.st_ino)->fd, change->old_bytes, replaced, offset) != (ssize_t)replaced) {
        abort();
    }
}

void unsynced_add_rename(const char *from, const char *to, const char *spare_prefix) {
    static unsigned spare_count;
    struct stat status;
    char *directory = allocated(strndup(to, (size_t)(strrchr(to, '/') - to)));
    if (access(from, F_OK) == 0 && stat(directory, &status) == 0) {
        struct change *change = add_change(directory, &status, 0);
        change->from = allocated(strdup(from));
        change->to = allocated(strdup(to));
        if (asprintf(&change->spare, "%s-%d-%u", spare_prefix, (int)getpid(), spare_count++) < 0) {
            abort();
        }
        if (link(to, change->spare) != 0) { /* The rename replaces no file. */
            free(change->spare);
            change->spare = NULL;
        }
    }
    free(directory);
}

static void make_durable(struct file *file) {
    while (file != NULL && file->newest != NULL) {
        struct change *change = file->newest;
        file->newest = change->older;
        free(change->from);
        free(change->to);
        free(change->spare);
        free(change);
    }
}

void unsynced_sync(const char *path) {
    struct stat status;
    make_durable(stat(path, &status) == 0 ? find_file(status.st_ino) : NULL);
}

void unsynced_sync_all(void) {
    for (struct file *file = files; file != NULL; file = file->next) {
        make_durable(file);
    }
}

static void undo(const struct file *file, const struct change *change) {
    if (change->from == NULL) {
        if (pwrite(file->fd, change->old_bytes, change->length, change->offset) != (ssize_t)change->length ||
            ftruncate(file->fd, change->old_size) != 0) {
            abort();
        }
    } else if (rename(change->to, change->from) == 0 && change->spare != NULL &&
               rename(change->spare, change->to) != 0) { /* The first rename fails for a file that was removed. */
        abort();
    }
}

void unsynced_undo(bool (*is_lost)(const char *path)) {
    for (const struct file *file = files; file != NULL; file = file->next) {
        for (const struct change *change = is_lost(file->path) ? file->newest : NULL; change != NULL;
             change = change->older) {
            undo(file, change);
        }
    }
}
