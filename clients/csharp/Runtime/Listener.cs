using System;
using System.Collections.Concurrent;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// Keeps one live query connected (specification, section 7). The query has its own WebSocket, so that a slow
    /// callback applies backpressure to the node without delaying requests. Every await that precedes a callback
    /// resumes on the caller's synchronization context.
    /// </summary>
    internal sealed class Listener
    {
        private const int SilenceMs = 20000;
        private const int MaxQueuedMessages = 256;
        private readonly Dispatcher dispatcher;
        private readonly LiveQuery query;
        private readonly CancellationToken cancel;
        private readonly SynchronizationContext context = SynchronizationContext.Current;
        private int retries;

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
                Link link = Choose();
                Exception cause = await ConnectAsync(link).ConfigureAwait(true);
                cancel.ThrowIfCancellationRequested();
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

        // Returns why the connection ended or failed. Throws if the live query must end.
        private async Task<Exception> ConnectAsync(Link link)
        {
            Credential credential = null;
            Wire wire;
            try
            {
                credential = await TokenAsync().ConfigureAwait(true);
                wire = await Handshake.OpenAsync(link.Region, credential.Token, cancel).ConfigureAwait(true);
            }
            catch (ProblemException denial) when (credential != null && Handshake.IsDenial(denial))
            {
                if (denial.Status == 403 || await TokenOrNullAsync().ConfigureAwait(true) == (credential.Token ?? ""))
                    throw;
                return denial;
            }
            catch (Exception error) when (credential == null || !Handshake.IsMisrouted(error))
            {
                if (credential != null && !cancel.IsCancellationRequested)
                    link.LiveQueries.Begin();
                return error;
            }
            using (wire)
            using (var inbox = new Inbox(wire))
                return await ListenAsync(link, wire, inbox, credential.Token).ConfigureAwait(true);
        }

        private async Task<Exception> ListenAsync(Link link, Wire wire, Inbox inbox, string token)
        {
            bool pinged = false, renewing = false;
            wire.Send(query.Subscribe());
            while (true)
            {
                if (!await inbox.WaitAsync(SilenceMs, cancel).ConfigureAwait(true))
                {
                    if (pinged)
                        break;
                    pinged = true;
                    wire.Send("{\"unsubscribe\":\"-\"}");
                    continue;
                }
                cancel.ThrowIfCancellationRequested();
                Json message = inbox.Take();
                if (message == null && wire.HasTokenEnded)
                    return wire.Failure;
                if (message == null)
                    break;
                pinged = false;
                retries = 0;
                link.LiveQueries.Clear();
                Json error = message["error"];
                string notice = message["notice"]["code"].Text;
                if (notice == "token_expires")
                {
                    string current = await TokenOrNullAsync().ConfigureAwait(true) ?? token;
                    renewing = current != token;
                    if (renewing)
                        wire.Send(Json.Map().With("token", token = current).ToString());
                }
                else if (notice == "token_accepted")
                    renewing = false;
                else if (error.IsNull)
                    query.Receive(message);
                else if (error["id"].IsNull && renewing)
                    return Problem(error);
                else if (error["id"].Text == LiveQuery.Id)
                    wire.Send(query.RestartsSnapshot(error) ? query.Subscribe() : throw Problem(error));
            }
            link.LiveQueries.Begin();
            return wire.Failure ?? new TimeoutException($"{link.Region} has stopped sending messages.");
        }

        private static ProblemException Problem(Json error) =>
            new ProblemException((int)error["status"].Int64OrZero(), error);

        /// <summary>Reads ahead on the thread pool, so that a game loop gets many messages in one frame.</summary>
        private sealed class Inbox : IDisposable
        {
            private readonly ConcurrentQueue<Json> messages = new ConcurrentQueue<Json>();
            private readonly SemaphoreSlim filled = new SemaphoreSlim(0);
            private readonly SemaphoreSlim free = new SemaphoreSlim(MaxQueuedMessages);
            private readonly Task reading;
            private volatile bool closed;

            public Inbox(Wire wire) => reading = Task.Run(() => ReadAsync(wire));

            public Task<bool> WaitAsync(int ms, CancellationToken cancel) => filled.WaitAsync(ms, cancel);

            /// <summary>Call after a successful wait. Returns null if the connection has ended.</summary>
            public Json Take()
            {
                messages.TryDequeue(out Json message);
                free.Release();
                return message;
            }

            public void Dispose()
            {
                closed = true;
                free.Release();
                reading.ContinueWith(_ =>
                {
                    filled.Dispose();
                    free.Dispose();
                }, TaskScheduler.Default);
            }

            private async Task ReadAsync(Wire wire)
            {
                Json message;
                do
                {
                    await free.WaitAsync().ConfigureAwait(false);
                    message = await wire.ReceiveAsync().ConfigureAwait(false);
                    messages.Enqueue(message);
                    filled.Release();
                }
                while (message != null && !closed);
            }
        }
    }
}
