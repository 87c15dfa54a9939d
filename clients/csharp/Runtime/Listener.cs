using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// Keeps one live query connected (specification, section 7). Every await that precedes a callback resumes on the
    /// caller's synchronization context.
    /// </summary>
    internal sealed class Listener
    {
        private const int LimitedMs = 2000;
        private const int LimitedRetries = 3; // This limit applies until the node has accepted the query.
        private readonly LiveQuery query;
        private readonly CancellationToken cancel;
        private readonly SynchronizationContext context = SynchronizationContext.Current;
        private readonly HashSet<Link> missing = new HashSet<Link>(); // These regions serve no WebSocket.
        private Dispatcher dispatcher;
        private int retries, limited;
        private bool hasJoined, isAccepted;

        public Listener(Dispatcher dispatcher, LiveQuery query, CancellationToken cancel)
        {
            this.dispatcher = dispatcher;
            this.query = query;
            this.cancel = cancel;
        }

        public async Task RunAsync()
        {
            while (true)
            {
                if (dispatcher.Routes)
                {
                    dispatcher = dispatcher.Successor(routing => routing.OfSelectors(query.Selectors));
                    missing.Clear();
                    hasJoined = false;
                }
                await Task.Delay(dispatcher.Replacements.DelayMs, cancel).ConfigureAwait(true);
                Link link = Choose();
                Exception cause = await ConnectAsync(link).ConfigureAwait(true);
                cancel.ThrowIfCancellationRequested();
                if (!Handshake.IsMissing(cause))
                    missing.Remove(link);
                else if (missing.Add(link) && missing.Count == dispatcher.Links.Length)
                    throw Routing.Problem(404, "unknown_route",
                        $"{link.Region.Stream} serves no WebSocket; see STREAM_ADDR");
                if (cause == null)
                    continue;
                query.OnDisconnect?.Invoke(cause);
                Link next = Choose();
                if (next == link || next.LiveQueries.IsActive)
                    await Task.Delay(Timing.Backoff(retries++), cancel).ConfigureAwait(true);
            }
        }

        private Link Choose() => Link.Choose(dispatcher.Links, link => link.LiveQueries);

        private Task<Credential> TokenAsync() => dispatcher.Tokens.GetAsync(context, Timing.Now + 30000, cancel);

        // Returns null if the provider fails, and an empty string if there is no token.
        private async Task<string> TokenOrNullAsync()
        {
            try
            {
                return (await TokenAsync().ConfigureAwait(false)).Token ?? "";
            }
            catch (Exception)
            {
                return null;
            }
        }

        // Returns why the connection ended or failed, or null to reconnect at once. Throws if the query must end.
        private async Task<Exception> ConnectAsync(Link link)
        {
            Credential credential;
            try
            {
                credential = await TokenAsync().ConfigureAwait(true);
            }
            catch (Exception error)
            {
                return error;
            }
            var feed = new Feed(query.Selectors.Items.Count, context);
            LiveSocket socket = link.Join(feed, credential);
            try
            {
                if (!hasJoined) // The connection may be older than the token that permits this query.
                    socket.Authorize(credential);
                hasJoined = true;
                using (cancel.Register(() => socket.Remove(feed)))
                    await ListenAsync(link, socket, feed).ConfigureAwait(true);
            }
            finally
            {
                socket.Remove(feed);
            }
            if (dispatcher.Layout.IsAuto && Handshake.IsMisrouted(feed.Failure))
            {
                link.LiveQueries.Begin();
                await Timing.EndsBy(dispatcher.Layout.DiscoverAsync(link), long.MaxValue, cancel).ConfigureAwait(true);
                return dispatcher.Routes ? null : feed.Failure;
            }
            bool isDenied = socket.Denied != null && feed.Failure is ProblemException denial && (denial.Status == 403 ||
                await TokenOrNullAsync().ConfigureAwait(true) == (socket.Denied.Token ?? ""));
            return isDenied || Handshake.IsMisrouted(feed.Failure) ? throw feed.Failure : feed.Failure;
        }

        private async Task ListenAsync(Link link, LiveSocket socket, Feed feed)
        {
            socket.Send(feed, query.Subscribe(feed.Id));
            Json message;
            while ((message = await socket.ReceiveAsync(feed).ConfigureAwait(true)) != null)
            {
                cancel.ThrowIfCancellationRequested();
                retries = 0;
                if (!socket.IsClosed)
                    link.LiveQueries.Clear();
                Json error = message["error"];
                if (error.IsNull)
                {
                    isAccepted = true;
                    query.Receive(message);
                    continue;
                }
                // A player exceeds its rate when it starts or resumes many queries at once.
                if (error["code"].Text == "rate_limited" && (isAccepted || limited++ < LimitedRetries))
                    await Task.Delay(Timing.Jittered(LimitedMs), cancel).ConfigureAwait(true);
                else if (!query.RestartsSnapshot(error))
                    throw new ProblemException((int)error["status"].Int64OrZero(), error);
                socket.Send(feed, query.Subscribe(feed.Id));
            }
        }
    }
}
