/* Passes messages from any thread to an event loop, in order. Only a message that finds the mailbox empty costs a
 * system call, so the completions of one commit wake the loop once. The mailbox allocates nothing.
 *
 * It uses an eventfd instead of uv_async_t, which makes the loop spin while the sender is descheduled. */
#ifndef GS_NODE_FRONT_HTTP_MAILBOX_H
#define GS_NODE_FRONT_HTTP_MAILBOX_H

#include <pthread.h>
#include <uv.h>

/* A callback that any thread can post to an event loop. A posted message must not be moved, freed or posted again until
 * it has been delivered. */
struct gs_message {
    struct gs_mailbox *mailbox;
    void (*deliver)(void *context); /* runs on the loop's thread */
    void *context;
    struct gs_message *next;
};

struct gs_mailbox {
    pthread_mutex_t lock;
    struct gs_message *first, **end;
    int event;
    uv_poll_t poll; /* the owner closes it with uv_close */
};

/* Opens a mailbox through which other threads pass messages to `loop`. Returns 0 or GS_EIO; after an error, nothing
 * needs to be closed. */
int gs_mailbox_open(struct gs_mailbox *mailbox, uv_loop_t *loop);
/* Frees the mailbox's resources. Its `poll` handle must already be closed, and all messages must have been
 * delivered. */
void gs_mailbox_close(struct gs_mailbox *mailbox);

/* Queues a struct gs_message in its mailbox, so that the event loop calls its `deliver` function. Any thread may call
 * this function, with any lock held. */
void gs_message_post(void *message);

#endif
