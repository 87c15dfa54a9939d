using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>The region that decides an uncertain write for a name. Decider is null if none does yet.</summary>
    internal sealed class HeirAnswer
    {
        public string Name { get; set; }

        public Link Decider { get; set; }

        public long At { get; } = Timing.Now;
    }

    /// <summary>One client's view of a region: its suspensions, and its WebSockets.</summary>
    internal sealed class Link
    {
        private const int RenewalWaitMs = 1000;
        private readonly object gate = new object();
        private readonly Suspension reopening = new Suspension();
        private readonly List<LiveSocket> liveSockets = new List<LiveSocket>();
        private readonly AccessTokens tokens;
        private readonly CancellationToken lifetime;
        private volatile Task<RequestSocket> opening;
        private volatile bool isKnown;

        public Link(
            int index, Region region, AccessTokens tokens, Replacements replacements, CancellationToken lifetime)
        {
            Index = index;
            Region = region;
            Replacements = replacements;
            this.tokens = tokens;
            this.lifetime = lifetime;
        }

        /// <summary>The position of the region in ClientOptions.Regions.</summary>
        public int Index { get; }

        public Region Region { get; }

        /// <summary>The Idempotency-Region of the latest response that had one, or null.</summary>
        public string Name { get; private set; }

        /// <summary>True if Name is set, or if the node sends none.</summary>
        public bool IsKnown => isKnown;

        public Replacements Replacements { get; }

        public Suspension Calls { get; } = new Suspension();

        /// <summary>The latest question for this region's heir. The dispatcher's lock protects it.</summary>
        public Task<HeirAnswer> Question { get; set; }

        /// <summary>The latest request for this region's name. The dispatcher's lock protects it.</summary>
        public Task<Attempt> Naming { get; set; }

        /// <summary>Limits the HTTP attempts in progress (specification, rule 1.7).</summary>
        public SemaphoreSlim Slots { get; } = new SemaphoreSlim(64);

        /// <summary>The latest HTTP attempt that failed in a way that suspends the region.</summary>
        public Attempt Failure { get; set; }

        public Suspension LiveQueries { get; } = new Suspension();

        /// <summary>Records the Idempotency-Region of a response. Null changes no name.</summary>
        public void SetName(string name)
        {
            if (name != null)
                Name = name;
            isKnown = true;
        }

        /// <summary>Returns the first region that is not suspended, or else the one that resumes first.</summary>
        public static Link Choose(Link[] links, Func<Link, Suspension> suspension)
        {
            Link best = links[0];
            foreach (Link link in links)
            {
                if (!suspension(link).IsActive)
                    return link;
                if (suspension(link).End < suspension(best).End)
                    best = link;
            }
            return best;
        }

        /// <summary>Opens the WebSocket if necessary. The task has ended unless calls should wait for it.</summary>
        public Task Open(Credential credential, SynchronizationContext context)
        {
            lock (gate)
            {
                if ((opening == null || (opening.IsCompleted && opening.Result?.IsClosed != false)) &&
                    !reopening.IsActive && Replacements.DelayMs == 0)
                    opening = OpenAsync(credential, context);
                return opening == null || reopening.End != 0 ? Task.CompletedTask : opening;
            }
        }

        /// <summary>Returns a WebSocket that has accepted the token, or null if the attempt must use HTTP.</summary>
        public async Task<RequestSocket> SocketAsync(Credential credential, long deadline, CancellationToken cancel)
        {
            Task<RequestSocket> task = opening;
            RequestSocket socket = task?.IsCompleted == true ? await task.ConfigureAwait(false) : null;
            if (socket == null)
                return null;
            Task<bool> authorized = socket.AuthorizeAsync(credential);
            long latest = Timing.Now + Math.Min(Timing.Until(deadline) / 2, RenewalWaitMs);
            bool ended = await Timing.EndsBy(authorized, latest, cancel).ConfigureAwait(false);
            return ended && await authorized.ConfigureAwait(false) ? socket : null;
        }

        /// <summary>Adds the feed to a WebSocket that has capacity for it, or else starts to open one.</summary>
        public LiveSocket Join(Feed feed, Credential credential)
        {
            lock (gate)
            {
                lifetime.ThrowIfCancellationRequested();
                liveSockets.RemoveAll(socket => socket.IsClosed);
                foreach (LiveSocket socket in liveSockets)
                {
                    if (socket.TryAdd(feed))
                        return socket;
                }
                liveSockets.Add(new LiveSocket(this, tokens, credential, feed, lifetime));
                return liveSockets[liveSockets.Count - 1];
            }
        }

        /// <summary>Closes the WebSockets, also those that are still being opened.</summary>
        public void Close()
        {
            lock (gate)
            {
                liveSockets.ForEach(socket => socket.Dispose());
                // An open socket's timer must have stopped when the client's Dispose returns.
                opening?.ContinueWith(opened => opened.Result?.Dispose(), CancellationToken.None,
                    TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            }
        }

        private async Task<RequestSocket> OpenAsync(Credential credential, SynchronizationContext context)
        {
            Wire wire;
            try
            {
                wire = await Handshake.OpenAsync(this, credential.Token, lifetime).ConfigureAwait(false);
            }
            catch (Exception)
            {
                reopening.Begin(); // HTTP attempts report what is wrong with the region or the token.
                return null;
            }
            var socket = new RequestSocket(wire, credential, Calls);
            Action renew = () => Timing.Abandon(RenewAsync(socket, context));
            if (await socket.StartAsync(this, renew, lifetime).ConfigureAwait(false))
            {
                reopening.Clear();
                return socket;
            }
            socket.Dispose();
            reopening.Begin();
            return null;
        }

        private async Task RenewAsync(RequestSocket socket, SynchronizationContext context)
        {
            Task<Credential> current = tokens.GetAsync(context, Timing.Now + 30000, lifetime);
            await socket.AuthorizeAsync(await current.ConfigureAwait(false)).ConfigureAwait(false);
        }
    }
}
