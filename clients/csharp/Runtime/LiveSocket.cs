using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// A WebSocket that live queries share, and that closes when the last one leaves. It reads ahead on the thread
    /// pool, so that a game loop gets many messages in one frame.
    /// </summary>
    internal sealed class LiveSocket : IDisposable
    {
        private const int MaxQueries = 64, MaxSelectors = 1000; // These are the node's limits for one connection.
        private readonly object gate = new object();
        private readonly Dictionary<string, Feed> feeds = new Dictionary<string, Feed>();
        private readonly Queue<string> held = new Queue<string>(); // Messages wait for the opening or a token renewal.
        private readonly Signal drained = new Signal();
        private readonly AccessTokens tokens;
        private readonly CancellationToken lifetime;
        private Credential sent, wanted;
        private Wire wire;
        private bool renewing;
        private volatile bool closed;

        public LiveSocket(Link link, AccessTokens tokens, Credential credential, Feed first, CancellationToken lifetime)
        {
            this.tokens = tokens;
            this.lifetime = lifetime;
            sent = wanted = credential;
            feeds.Add(first.Id, first);
            Timing.Abandon(RunAsync(link, credential.Token));
        }

        public bool IsClosed => closed;

        /// <summary>The token for which the node rejected the handshake with 401 or 403, or null.</summary>
        public Credential Denied { get; private set; }

        public bool TryAdd(Feed feed)
        {
            lock (gate)
            {
                if (closed || feeds.Count == MaxQueries ||
                    feeds.Values.Sum(other => other.Selectors) + feed.Selectors > MaxSelectors)
                    return false;
                feeds.Add(feed.Id, feed);
                drained.Raise();
                return true;
            }
        }

        public void Remove(Feed feed)
        {
            lock (gate)
            {
                Unsubscribe(feed);
                feeds.Remove(feed.Id);
                if (feeds.Count == 0)
                    Dispose();
            }
        }

        /// <summary>Makes later messages run with this token, unless the socket has a newer one.</summary>
        public void Authorize(Credential credential)
        {
            lock (gate)
            {
                if (credential.Number > wanted.Number)
                    wanted = credential;
                Flush();
            }
        }

        /// <summary>Does nothing if the feed has ended.</summary>
        public void Send(Feed feed, string message)
        {
            lock (gate)
            {
                if (!feed.HasEnded)
                    held.Enqueue(message);
                Flush();
            }
        }

        /// <summary>Returns the feed's next message, or null after its last one.</summary>
        public async Task<Json> ReceiveAsync(Feed feed)
        {
            while (true)
            {
                Task changed;
                lock (gate)
                {
                    Json message = feed.Take();
                    drained.Raise();
                    if (message != null || feed.HasEnded)
                        return message;
                    changed = feed.Changed.Next();
                }
                await changed.ConfigureAwait(false);
            }
        }

        public void Dispose() => Close(new IOException("The client closed the WebSocket."), null);

        private void Flush()
        {
            if (wire == null || renewing || closed)
                return;
            renewing = wanted.Token != sent.Token;
            sent = wanted;
            if (renewing)
                wire.Send(Json.Map().With("token", sent.Token).ToString());
            while (!renewing && held.Count > 0)
                wire.Send(held.Dequeue());
        }

        private void Unsubscribe(Feed feed)
        {
            Send(feed, Json.Map().With("unsubscribe", feed.Id).ToString());
            feed.End(feed.Failure);
        }

        private async Task RunAsync(Link link, string token)
        {
            try
            {
                using (Wire opened = await Handshake.OpenAsync(link, token, lifetime).ConfigureAwait(false))
                {
                    lock (gate)
                    {
                        wire = opened;
                        Flush();
                    }
                    while (!closed && await opened.ReceiveAsync().ConfigureAwait(false) is Json message)
                    {
                        while (Handle(message) is Task blocked)
                            await blocked.ConfigureAwait(false);
                    }
                    Close(opened.Failure, opened.IsRegionFailure ? link.LiveQueries : null);
                }
            }
            catch (Exception error)
            {
                Denied = Handshake.IsDenial(error) ? sent : null;
                Close(error, Denied != null || Handshake.IsMisrouted(error) ? null : link.LiveQueries);
            }
        }

        // Returns null, or a task after which the message must be handled again.
        private Task Handle(Json message)
        {
            Json error = message["error"];
            string notice = message["notice"]["code"].Text;
            string id = message["change"]["id"].Text ?? message["snapshot"]["id"].Text ??
                message["reset"]["id"].Text ?? error["id"].Text;
            lock (gate)
            {
                if (id != null)
                    return feeds.TryGetValue(id, out Feed feed) && !feed.HasEnded ? Deliver(feed, message) : null;
                if (notice == "token_expires" && feeds.Values.FirstOrDefault() is Feed any)
                    Timing.Abandon(Task.Run(() => RenewAsync(any.Context), lifetime));
                else if (notice == "token_accepted")
                    renewing = false;
                else if (renewing && Wire.IsGeneral(error))
                    Close(new ProblemException((int)error["status"].Int64OrZero(), error), null);
                Flush();
                return null;
            }
        }

        // The socket waits for a slow query only if no other query shares it. Otherwise it ends that query's feed, and
        // the query resumes at its cursor after its backlog. In both cases, the node merges the missed changes.
        private Task Deliver(Feed feed, Json message)
        {
            if (!feed.IsFull || message["change"].IsNull)
                feed.Add(message, wire.ReceivedBytes);
            else if (feeds.Count == 1)
                return drained.Next();
            else
                Unsubscribe(feed);
            return null;
        }

        // If the provider fails, the node closes the connection when the token expires, and the queries reconnect.
        private async Task RenewAsync(SynchronizationContext context) =>
            Authorize(await tokens.GetAsync(context, Timing.Now + 30000, lifetime).ConfigureAwait(false));

        private void Close(Exception cause, Suspension suspension)
        {
            lock (gate)
            {
                if (closed)
                    return;
                closed = true;
                suspension?.Begin();
                foreach (Feed feed in feeds.Values)
                    feed.End(cause);
                drained.Raise();
                wire?.Dispose();
            }
        }
    }
}
