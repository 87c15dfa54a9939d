using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// Runs the calls to one shard: keys, retries, failover and causal tokens (specification, sections 1 to 5).
    /// </summary>
    internal sealed class Dispatcher : IDisposable
    {
        private readonly CancellationTokenSource lifetime = new CancellationTokenSource();
        private readonly string keyPrefix = Guid.NewGuid().ToString("N") + "-";
        private readonly Recent<Link> uncertainKeys = new Recent<Link>(10000);
        private readonly KeyLocks keyLocks = new KeyLocks();
        private readonly Recent<string> volatileTypes = new Recent<string>(1024);
        private readonly HttpTransport http;
        private readonly TimeSpan timeout;
        private readonly bool useSockets;
        private readonly Routing routing;
        private readonly int shard;
        private long keys;

        public Dispatcher(ClientOptions options, AccessTokens tokens, Routing routing, int shard)
        {
            if (options.Regions.Count == 0)
                throw new ArgumentException("Add a region: new Region(\"https://eu.example\").", nameof(options));
            if (options.Timeout <= TimeSpan.Zero)
                throw new ArgumentException("Timeout must be positive, such as 30 seconds.", nameof(options));
            Lifetime = lifetime.Token;
            Tokens = tokens;
            this.routing = routing;
            this.shard = shard;
            string name = routing.Count > 0 ? shard.ToString(CultureInfo.InvariantCulture) : null;
            Links = options.Regions.Select(region => name == null ? region : new Region(region, name))
                .Select(region => new Link(region, Tokens, Replacements, Lifetime)).ToArray();
            http = new HttpTransport(Links.Select(link => link.Region), name, routing.Count);
            timeout = options.Timeout;
            useSockets = options.WebSocketRequests;
        }

        /// <summary>Canceled when the client is disposed.</summary>
        public CancellationToken Lifetime { get; }

        public Link[] Links { get; }

        public AccessTokens Tokens { get; }

        public Replacements Replacements { get; } = new Replacements();

        public CausalTokens Causal { get; } = new CausalTokens();

        public void Dispose()
        {
            lifetime.Cancel();
            foreach (Link link in Links)
                link.Close();
            http.Dispose();
        }

        /// <summary>True if a write with this call's key is in progress or uncertain.</summary>
        public bool IsUnsettled(Call call) =>
            call.Key != null && !call.IsRead && (keyLocks.IsHeld(call.Key) || uncertainKeys.Find(call.Key) != null);

        /// <summary>Starts the call's time limit, and captures the caller's synchronization context.</summary>
        public Progress Begin(Call call) => new Progress(call, call.Timeout ?? timeout);

        /// <summary>Returns the access token before any attempt. Retries a failing provider, as attempts do.</summary>
        public async Task<Credential> CredentialAsync(Progress progress, CancellationToken cancel)
        {
            for (int retry = 0; ; retry++)
            {
                int delay = Timing.Backoff(retry);
                try
                {
                    return await Tokens.GetAsync(progress.Context, progress.Deadline, cancel).ConfigureAwait(false);
                }
                catch (Exception error)
                {
                    ThrowIfCanceled(cancel);
                    if (Timing.Now + delay >= progress.Deadline)
                        throw new NotSentException(error);
                }
                await Timing.EndsBy(Task.Delay(delay, Lifetime), long.MaxValue, cancel).ConfigureAwait(false);
            }
        }

        public Task<Response> RunAsync(Call call, CancellationToken cancel) => RunAsync(call, Begin(call), cancel);

        public async Task<Response> RunAsync(Call call, Progress progress, CancellationToken cancel)
        {
            if (Lifetime.IsCancellationRequested)
                throw new ObjectDisposedException(nameof(GlobalStateClient));
            bool takesTurns = call.Key != null && !call.IsRead && !call.IsRepeatable;
            if (takesTurns)
                await keyLocks.AcquireAsync(call.Key, progress.Deadline, cancel).ConfigureAwait(false);
            if (call.Key != null && !call.IsRead && uncertainKeys.Find(call.Key) is Link earlier)
                progress.MarkUncertain(earlier);
            if (call.NeedsGeneratedKey && (call.Type == null || volatileTypes.Find(call.Type) == null))
                call.Key = GenerateKey(call);
            try
            {
                Response response = await RetryAsync(call, progress, cancel).ConfigureAwait(false);
                if (call.IsRead && routing.Count > 0)
                    CheckShard(response.Header("Shard"));
                return response;
            }
            finally
            {
                if (call.Key != null && progress.Pinned != null && progress.IsUncertain)
                    uncertainKeys.Set(call.Key, progress.Pinned);
                else if (call.Key != null && progress.Pinned != null)
                    uncertainKeys.Remove(call.Key);
                if (takesTurns)
                    keyLocks.Release(call.Key);
            }
        }

        // The key of a creation determines its shard, so that the application can resend an uncertain one.
        private string GenerateKey(Call call)
        {
            while (true)
            {
                string key = keyPrefix + Interlocked.Increment(ref keys).ToString(CultureInfo.InvariantCulture);
                if (!call.Creates || routing.OfKey(key) == shard)
                    return key;
            }
        }

        private void CheckShard(string header)
        {
            string own = FormattableString.Invariant($"{shard}/{routing.Count}");
            if (header != null && header != own)
            {
                throw Routing.Problem(421, "wrong_shard",
                    $"the response is from shard {header}, not {own}: check the client's number of shards");
            }
        }

        private async Task<Response> RetryAsync(Call call, Progress progress, CancellationToken cancel)
        {
            for (int retry = 0; ; retry++)
            {
                ThrowIfCanceled(cancel);
                Link link = Choose(progress);
                Attempt attempt = await AttemptAsync(link, call, progress, cancel).ConfigureAwait(false);
                progress.Record(link, attempt);
                if (attempt.Suspends)
                    link.Calls.Begin(attempt.RetryAfterMs);
                if (attempt.Outcome == Outcome.Final)
                {
                    link.Calls.Clear();
                    if (attempt.Error == null)
                        return attempt.Response;
                    if (DropsKey(call, attempt.Problem))
                        continue;
                    if (attempt.Problem.Status != 401 || Timing.Now >= progress.Deadline ||
                        !await HasNewTokenAsync(progress, cancel).ConfigureAwait(false))
                        throw progress.Rejection();
                    if (retry == 0)
                        continue;
                }
                ThrowIfCanceled(cancel);
                Link next = Choose(progress);
                long delay = next != link && !next.Calls.IsActive ? 0
                    : Math.Max(Timing.Backoff(retry), attempt.RetryAfterMs);
                if (Timing.Now + delay >= progress.Deadline ||
                    (attempt.Outcome == Outcome.Uncertain && !call.IsRead && !call.CanRetryIfUncertain))
                    throw progress.Failure();
                await Timing.EndsBy(Task.Delay(Timing.Until(Timing.Now + delay), Lifetime), long.MaxValue, cancel)
                    .ConfigureAwait(false);
            }
        }

        private void ThrowIfCanceled(CancellationToken cancel)
        {
            cancel.ThrowIfCancellationRequested();
            Lifetime.ThrowIfCancellationRequested();
        }

        private Link Choose(Progress progress) => progress.Pinned ?? Link.Choose(Links, link => link.Calls);

        private bool DropsKey(Call call, ProblemException problem)
        {
            if (!call.NeedsGeneratedKey || call.IsAction || call.Key == null || problem.Code != "volatile_type" ||
                problem.Problem["field"].Text != "Idempotency-Key")
                return false;
            if (call.Type != null)
                volatileTypes.Set(call.Type, call.Type);
            call.Key = null;
            return true;
        }

        private async Task<bool> HasNewTokenAsync(Progress progress, CancellationToken cancel)
        {
            try
            {
                Task<Credential> current = Tokens.GetAsync(progress.Context, progress.Deadline, cancel);
                return (await current.ConfigureAwait(false)).Token != progress.Credential.Token;
            }
            catch (Exception)
            {
                return true; // The next attempt calls the provider again, and reports its failure.
            }
        }

        private async Task<Attempt> AttemptAsync(Link link, Call call, Progress progress, CancellationToken cancel)
        {
            try
            {
                progress.Credential =
                    await Tokens.GetAsync(progress.Context, progress.Deadline, cancel).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                return new Attempt(Outcome.NotApplied, error, false);
            }
            List<CausalTokens.Entry> foreign = Causal.ForeignTo(link);
            Attempt failure = foreign == null || foreign.Count == 1 ? null
                : await DeliverAsync(link, foreign, progress, cancel).ConfigureAwait(false);
            return failure ??
                await SendAsync(link, call, foreign?[foreign.Count - 1], progress, cancel).ConfigureAwait(false);
        }

        // Sends all tokens except the newest in requests of their own. Returns null if the call can follow.
        private async Task<Attempt> DeliverAsync(
            Link link, List<CausalTokens.Entry> foreign, Progress progress, CancellationToken cancel)
        {
            Call probe = Call.Probe();
            var shared = new Progress(probe, timeout) { Credential = progress.Credential, Context = progress.Context };
            Task<Attempt[]> all = Task.WhenAll(foreign.Take(foreign.Count - 1).Select(
                token => token.Deliver(link, entry => SendAsync(link, probe, entry, shared, Lifetime))));
            if (!await Timing.EndsBy(all, progress.Deadline, cancel).ConfigureAwait(false))
                return new Attempt(Outcome.NotApplied, new TimeoutException($"{link.Region} did not respond."), false);
            // A token without the scope state:read cannot make these requests, but may still write.
            Attempt failed = (await all.ConfigureAwait(false)).FirstOrDefault(
                attempt => attempt.Error != null && attempt.Problem?.Status != 403);
            progress.WasCallSent = failed == null;
            return failed?.Outcome == Outcome.Uncertain
                ? new Attempt(Outcome.NotApplied, failed.Error, failed.Suspends) : failed;
        }

        private async Task<Attempt> SendAsync(
            Link link, Call call, CausalTokens.Entry causal, Progress progress, CancellationToken cancel)
        {
            progress.WasCallSent = true;
            RequestSocket socket = !useSockets || !call.IsSocketRoute ? null : await link.SocketAsync(
                progress.Credential, progress.Context, progress.Deadline, cancel).ConfigureAwait(false);
            if (cancel.IsCancellationRequested || Lifetime.IsCancellationRequested)
                return new Attempt(Outcome.NotApplied, new OperationCanceledException(), false);
            long deadline = Math.Min(Timing.Now + Attempt.TimeoutMs + call.WaitMs, progress.Deadline);
            long mark = Causal.Mark;
            Attempt attempt = await (socket != null ? socket.SendAsync(call, causal?.Token, deadline, cancel)
                : http.SendAsync(link.Region, call, progress.Credential.Token, causal?.Token, deadline, cancel))
                .ConfigureAwait(false);
            if (call.IsAction && attempt.Error == null && attempt.Response.Body.Kind != JsonKind.Map) // From a proxy.
                return new Attempt(Outcome.Uncertain, new FormatException($"{link.Region} sent no result."), true);
            Causal.Record(link, mark, causal, attempt.Response);
            return attempt;
        }
    }
}
