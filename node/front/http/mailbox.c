#include "node/front/http/mailbox.h"

#include <globalstate/error.h>

#include <sys/eventfd.h>
#include <unistd.h>

static void deliver_all(uv_poll_t *poll, int status, int events) {
    struct gs_mailbox *mailbox = poll->data;
    eventfd_t count = 0;
    (void)status, (void)events;
    (void)eventfd_read(mailbox->event, &count);
    pthread_mutex_lock(&mailbox->lock);
    struct gs_message *next = mailbox->first;
    mailbox->first = NULL;
    mailbox->end = &mailbox->first;
    pthread_mutex_unlock(&mailbox->lock);
    while (next != NULL) {
        const struct gs_message *message = next;
        next = message->next;
        message->deliver(message->context);
    }
}

int gs_mailbox_open(struct gs_mailbox *mailbox, uv_loop_t *loop) {
    mailbox->event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (mailbox->event < 0) {
        return GS_EIO;
    }
    if (uv_poll_init(loop, &mailbox->poll, mailbox->event) != 0) {
        (void)close(mailbox->event);
        return GS_EIO;
    }
    pthread_mutex_init(&mailbox->lock, NULL);
    mailbox->first = NULL;
    mailbox->end = &mailbox->first;
    mailbox->poll.data = mailbox;
    (void)uv_poll_start(&mailbox->poll, UV_READABLE, deliver_all);
    return 0;
}

void gs_mailbox_close(struct gs_mailbox *mailbox) {
    (void)close(mailbox->event);
    pthread_mutex_destroy(&mailbox->lock);
}

/* The lock is held during the write, because the delivery of the last message may lead to gs_mailbox_close. */
void gs_message_post(void *message) {
    struct gs_message *posted = message;
    struct gs_mailbox *mailbox = posted->mailbox;
    posted->next = NULL;
    pthread_mutex_lock(&mailbox->lock);
    if (mailbox->first == NULL) {
        (void)eventfd_write(mailbox->event, 1);
    }
    *mailbox->end = posted;
    mailbox->end = &posted->next;
    pthread_mutex_unlock(&mailbox->lock);
}
