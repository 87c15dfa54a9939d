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
        private const int OpeningMs = 1000; // Then a call that waits for the WebSocket tests the region over HTTP.
        private const int QuestionMs = 2000; // The timeout of a question for an heir or for room.
        private const int AnswerMs = 1000; // For this time, an answer about the heir serves other calls.
        private const int FailedOverMs = 30000; // Suspends a region that the other regions cannot reach either.
        private readonly CancellationTokenSource lifetime = new CancellationTokenSource();
        private readonly string keyPrefix = Guid.NewGuid().ToString("N") + "-";
        private readonly Recent<Tuple<Link, string, int[]>> uncertainKeys; // Pinned, RegionName and UncertainIn.
        private readonly KeyLocks keyLocks;
        private readonly Recent<string> volatileTypes = new Recent<string>(1024);
        private readonly HttpTransport http;
        private readonly object gate = new object();
        private readonly Load load;
        private long keys;

        public Dispatcher(Layout layout, Routing routing, int shard)
        {
            Lifetime = lifetime.Token;
            Layout = layout;
            Routing = routing;
            Shard = shard;
            Name = routing.Count == 0 ? null : layout.IsAuto ? FormattableString.Invariant($"{shard}/{routing.Count}")
                : shard.ToString(CultureInfo.InvariantCulture);
            Dispatcher keyOwner = layout.IsAuto ? layout.Root : null;
            uncertainKeys = keyOwner?.uncertainKeys ?? new Recent<Tuple<Link, string, int[]>>(10000);
            keyLocks = keyOwner?.keyLocks ?? new KeyLocks();
            Links = layout.Regions.Select(region => Name == null ? region : new Region(region, Name))
                .Select((region, index) => new Link(index, region, Tokens, Replacements, Lifetime)).ToArray();
            load = new Load(Links.Length);
            http = new HttpTransport(Links.Select(link => link.Region), Name, routing.Count);
        }

        public Layout Layout { get; }

        public Routing Routing { get; }

        public int Shard { get; }

        /// <summary>The Shard header of requests, or null. A router rejects "I/N" if it has another N.</summary>
        public string Name { get; }

        /// <summary>True if other dispatchers send this one's calls.</summary>
        public bool Routes => Routing != Layout.Current[0].Routing;

        /// <summary>Canceled when the client is disposed.</summary>
        public CancellationToken Lifetime { get; }

        public Link[] Links { get; }

        public AccessTokens Tokens => Layout.Tokens;

        public Replacements Replacements { get; } = new Replacements();

        public CausalTokens Causal { get; } = new CausalTokens();

        public void Dispose()
        {
            lifetime.Cancel();
            foreach (Link link in Links)
                link.Close();
            http.Dispose();
        }

        /// <summary>True if the current shard with this number is this one's shard, or a part of it.</summary>
        public bool Covers(int shard) => Routing.Count == 0 || shard % Routing.Count == Shard;

        /// <summary>Returns the chosen shard if this one covers it, since no other has its idempotency keys.</summary>
        public Dispatcher Successor(Func<Routing, int?> choose)
        {
            Dispatcher[] shards = Layout.Current;
            return choose(shards[0].Routing) is int shard ? shards[Covers(shard) ? shard : Shard] : null;
        }

        /// <summary>Returns the dispatcher for a call, or throws if neither an id nor a player selects one.</summary>
        public async Task<Dispatcher> RouteAsync(Call call, Progress progress, CancellationToken cancel)
        {
            Dispatcher target = Successor(routing => routing.OfCall(call));
            if (target != null || !call.IsAction)
                return target ?? throw Routing.ShardRequired();
            // An unsettled call returns to its shard even without a token, so that it is reported as uncertain.
            if (!Layout.IsAuto && Layout.Current.FirstOrDefault(each => each.IsUnsettled(call)) is Dispatcher earlier)
                return earlier;
            Credential credential = await CredentialAsync(progress, cancel).ConfigureAwait(false);
            string player = Routing.PlayerOfToken(credential.Token) ?? throw Routing.ShardRequired();
            return Successor(routing => routing.OfId(player));
        }

        /// <summary>Makes one attempt of a discovery.</summary>
        public async Task ProbeAsync(int region)
        {
            Call call = Call.Discovery();
            Attempt attempt = await AttemptAsync(Links[region], call, Begin(call), Lifetime).ConfigureAwait(false);
            if (attempt.Suspends)
                Links[region].Calls.Begin(attempt.RetryAfterMs);
        }

        /// <summary>True if a write with this call's key is in progress or uncertain.</summary>
        public bool IsUnsettled(Call call) =>
            call.Key != null && !call.IsRead && (keyLocks.IsHeld(call.Key) || uncertainKeys.Find(call.Key) != null);

        /// <summary>Starts the call's time limit, and captures the caller's synchronization context.</summary>
        public Progress Begin(Call call) => new Progress(call, call.Timeout ?? Layout.Timeout);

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
            if (call.Key != null && !call.IsRead && uncertainKeys.Find(call.Key) is Tuple<Link, string, int[]> earlier)
            {
                progress.Resume(earlier.Item1, earlier.Item3);
                call.RegionName = earlier.Item2;
            }
            if (call.NeedsGeneratedKey && (call.Type == null || volatileTypes.Find(call.Type) == null))
                call.Key = GenerateKey(call);
            try
            {
                Response response = await RetryAsync(call, progress, cancel).ConfigureAwait(false);
                if (call.IsRead && !Layout.IsAuto && Routing.Count > 0)
                    CheckShard(response.Header("Shard"));
                return response;
            }
            finally
            {
                if (call.Key != null && progress.Pinned != null && progress.IsUncertain)
                    uncertainKeys.Set(call.Key, Tuple.Create(progress.Pinned, call.RegionName, progress.UncertainIn));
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
                if (!call.Creates || Routing.OfKey(key) == Shard)
                    return key;
            }
        }

        private void CheckShard(string header)
        {
            string own = FormattableString.Invariant($"{Shard}/{Routing.Count}");
            if (header != null && header != own)
            {
                throw Routing.Problem(421, "wrong_shard",
                    $"the response is from shard {header}, not {own}: check the client's number of shards");
            }
        }

        private async Task<Response> RetryAsync(Call call, Progress progress, CancellationToken cancel)
        {
            if (Layout.NeedsDiscovery && !call.Discovers)
            {
                long until = Timing.Now + (Timing.Until(progress.Deadline) / 2);
                await Timing.EndsBy(Layout.DiscoverAsync(Choose(progress)), until, cancel).ConfigureAwait(false);
                if (Layout.NeedsDiscovery && Layout.HoldsTokens)
                    await PlaceHeldTokensAsync(progress, cancel).ConfigureAwait(false);
            }
            Dispatcher target = this;
            long began = Timing.Now;
            bool isBacklog = false;
            for (int retry = 0; ; retry++)
            {
                ThrowIfCanceled(cancel);
                if (target.Routes && !call.Discovers)
                    target = await FollowAsync(call, progress, cancel).ConfigureAwait(false);
                if (!progress.IsUncertain && !call.IsWorkerCall && !call.Discovers)
                    target.Causal.ThrowLoss();
                Link chosen = target.Choose(progress);
                Link decider = !progress.AsksForHeir ? chosen
                    : await target.FindDeciderAsync(chosen, call.RegionName, progress, cancel).ConfigureAwait(false);
                Link link = decider ?? chosen;
                call.IsRetry = progress.IsUncertain && call.Key != null;
                Attempt attempt = decider == null
                    ? new Attempt(Outcome.NotApplied, new TimeoutException($"{link.Region} has no heir yet."), false)
                    : await target.AttemptAsync(link, call, progress, cancel).ConfigureAwait(false);
                progress.Record(link, attempt, link != chosen);
                if (attempt.Suspends)
                    link.Calls.Begin(attempt.RetryAfterMs);
                if (link == target.Choose() && target.load.Candidate(link.Index, attempt.IsLoad) is int other)
                    Timing.Abandon(target.AskForRoomAsync(other, progress.Context));
                if (attempt.Outcome == Outcome.Final)
                {
                    link.Calls.Clear();
                    target.load.Serve(link.Index, call.IsRead, isBacklog);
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
                Link next = target.Choose(progress);
                bool movesOn = (target.Routes && !call.Discovers) || (next != chosen && !next.Calls.IsActive);
                long delay = movesOn || attempt.IsRepaired ? 0 : Math.Max(Timing.Backoff(retry), attempt.RetryAfterMs);
                bool needsToken = attempt.IsLoad && !progress.IsUncertain && !call.IsWorkerCall;
                if (needsToken && !isBacklog)
                    target.load.Join(link.Index, call.IsRead, began, progress.Deadline);
                isBacklog |= needsToken;
                if (attempt.Outcome == Outcome.Uncertain && !call.IsRead && !call.CanRetryIfUncertain)
                    throw progress.Failure();
                await DelayAsync(delay, progress, cancel).ConfigureAwait(false);
                while (needsToken && !target.load.TakeToken(target.Choose(progress).Index, out bool isHopeless))
                {
                    if (isHopeless)
                        throw progress.Failure();
                    await DelayAsync(Timing.Backoff(++retry), progress, cancel).ConfigureAwait(false);
                }
            }
        }

        // Ends the call if the delay would pass its deadline.
        private async Task DelayAsync(long delay, Progress progress, CancellationToken cancel)
        {
            if (Timing.Now + delay >= progress.Deadline)
                throw progress.Failure();
            await Timing.EndsBy(Task.Delay(Timing.Until(Timing.Now + delay), Lifetime), long.MaxValue, cancel)
                .ConfigureAwait(false);
            ThrowIfCanceled(cancel);
        }

        // Repeats the discovery, because the call would otherwise lack an imported causal token.
        private async Task PlaceHeldTokensAsync(Progress progress, CancellationToken cancel)
        {
            Call discovery = Call.Discovery();
            var remaining = new Progress(discovery, TimeSpan.FromMilliseconds(Timing.Until(progress.Deadline)));
            try
            {
                await Layout.Root.RetryAsync(discovery, remaining, cancel).ConfigureAwait(false);
            }
            catch (Exception) when (progress.IsUncertain && !cancel.IsCancellationRequested)
            {
                throw progress.Failure();
            }
        }

        private async Task AskForRoomAsync(int region, SynchronizationContext context)
        {
            Call probe = Call.AskRoom();
            if ((await AskAsync(Links[region], probe, context).ConfigureAwait(false)).Error == null)
                load.Prefer(region);
        }

        private Task<Attempt> AskAsync(Link link, Call probe, SynchronizationContext context) => AttemptAsync(
            link, probe, new Progress(probe, TimeSpan.FromMilliseconds(QuestionMs)) { Context = context }, Lifetime);

        // Returns the region that decides an uncertain write of the pinned one, or null if none does yet.
        private async Task<Link> FindDeciderAsync(Link pinned, string name, Progress progress, CancellationToken cancel)
        {
            long since = Math.Max(progress.AnsweredAt, Timing.Now - AnswerMs);
            while (true)
            {
                Task<HeirAnswer> question;
                lock (gate)
                {
                    question = pinned.Question;
                    if (question == null || question.IsFaulted || question.IsCanceled ||
                        (question.IsCompleted && (question.Result.At <= since || question.Result.Name != name)))
                        question = pinned.Question = Task.Run(() => AskForHeirAsync(pinned, name, progress.Context));
                }
                if (!await Timing.EndsBy(question, progress.Deadline, cancel).ConfigureAwait(false))
                    return null;
                HeirAnswer answer = await question.ConfigureAwait(false);
                progress.AnsweredAt = Timing.Now;
                if (answer.Name == name)
                    return answer.Decider;
            }
        }

        private async Task<HeirAnswer> AskForHeirAsync(Link pinned, string name, SynchronizationContext context)
        {
            Call probe = Call.Probe();
            probe.AsksName = true;
            probe.RegionName = name;
            Link decider = pinned;
            foreach (Link link in Links.Where(each => each != pinned))
            {
                Attempt attempt = await AskAsync(link, probe, context).ConfigureAwait(false);
                if (attempt.Outcome != Outcome.Final)
                    continue;
                string failover = attempt.Error == null ? attempt.Response.Body["failover"].Text : null;
                if ((decider = failover == "heir" ? link : failover == "pending" ? null : pinned) != null)
                    break;
            }
            if (decider != pinned)
                pinned.Calls.Begin(FailedOverMs);
            return new HeirAnswer { Name = name, Decider = decider };
        }

        private async Task<Dispatcher> FollowAsync(Call call, Progress progress, CancellationToken cancel)
        {
            try
            {
                return await RouteAsync(call, progress, cancel).ConfigureAwait(false);
            }
            catch (GlobalStateException error) when (progress.IsUncertain)
            {
                throw new UncertainException(call.Key, error);
            }
        }

        // True if a response shows that the region has another number of shards.
        private bool IsMisrouted(Call call, Attempt attempt) =>
            attempt.Outcome == Outcome.Final && !call.Discovers && (call.IsRead || attempt.Error != null) &&
            (attempt.Response.Header("Shard") is string named ? named != Name : Handshake.IsMisrouted(attempt.Error));

        private void ThrowIfCanceled(CancellationToken cancel)
        {
            cancel.ThrowIfCancellationRequested();
            Lifetime.ThrowIfCancellationRequested();
        }

        private Link Choose(Progress progress) => progress.Pinned != null ? Links[progress.Pinned.Index] : Choose();

        private Link Choose() =>
            Links[load.Preferred].Calls.IsActive ? Link.Choose(Links, link => link.Calls) : Links[load.Preferred];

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
            if (call.Discovers)
                return await SendAsync(link, call, null, progress, cancel).ConfigureAwait(false);
            try
            {
                progress.Credential =
                    await Tokens.GetAsync(progress.Context, progress.Deadline, cancel).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                return new Attempt(Outcome.NotApplied, error, false);
            }
            if (await PrepareAsync(link, call, progress, cancel).ConfigureAwait(false) is Attempt unprepared)
                return unprepared;
            List<CausalTokens.Entry> foreign = call.AsksName ? null : Causal.ForeignTo(link);
            Attempt failure = foreign == null || foreign.Count == 1 ? null
                : await DeliverAsync(link, foreign, progress, cancel).ConfigureAwait(false);
            if (progress.TakesName)
                call.RegionName = link.Name;
            return failure ??
                await SendAsync(link, call, foreign?[foreign.Count - 1], progress, cancel).ConfigureAwait(false);
        }

        // Waits for the WebSocket and for the region's name. Returns null if the call can follow.
        private async Task<Attempt> PrepareAsync(Link link, Call call, Progress progress, CancellationToken cancel)
        {
            Task opening = UsesSocket(call) ? link.Open(progress.Credential, progress.Context) : Task.CompletedTask;
            long patience = Timing.Now + (Timing.Until(progress.Deadline) / 4), testsAt = Timing.Now + OpeningMs;
            bool isOpen = await Timing.EndsBy(opening, Math.Min(testsAt, patience), cancel).ConfigureAwait(false);
            if ((!isOpen && testsAt < patience) || (progress.TakesName && !link.IsKnown))
            {
                Task<Attempt> naming;
                lock (gate)
                    naming = link.Naming = link.Naming?.IsCompleted == false ? link.Naming
                        : Task.Run(() => AskNameAsync(link, progress));
                if (!await Timing.EndsBy(naming, progress.Deadline, cancel).ConfigureAwait(false))
                    return Unsent(link);
                if (await naming.ConfigureAwait(false) is Attempt failure)
                    return failure;
            }
            await Timing.EndsBy(opening, patience, cancel).ConfigureAwait(false);
            return null;
        }

        // Returns null if the calls can follow. A rejection has the name too.
        private async Task<Attempt> AskNameAsync(Link link, Progress first)
        {
            Call probe = Call.Probe();
            probe.AsksName = true;
            var shared = new Progress(probe, Layout.Timeout) { Credential = first.Credential };
            Attempt attempt = await SendAsync(link, probe, null, shared, Lifetime).ConfigureAwait(false);
            if (attempt.Outcome == Outcome.Uncertain)
                return new Attempt(Outcome.NotApplied, attempt.Error, attempt.Suspends);
            if (attempt.Outcome == Outcome.NotApplied)
                return attempt;
            link.SetName(null);
            return null;
        }

        // Sends all tokens except the newest in requests of their own. Returns null if the call can follow.
        private async Task<Attempt> DeliverAsync(
            Link link, List<CausalTokens.Entry> foreign, Progress progress, CancellationToken cancel)
        {
            Call probe = Call.Probe();
            var shared = new Progress(probe, Layout.Timeout)
                { Credential = progress.Credential, Context = progress.Context };
            Task<Attempt[]> all = Task.WhenAll(foreign.Take(foreign.Count - 1).Select(
                token => token.Deliver(link, entry => SendAsync(link, probe, entry, shared, Lifetime))));
            if (!await Timing.EndsBy(all, progress.Deadline, cancel).ConfigureAwait(false))
                return Unsent(link);
            // A token without the scope state:read cannot make these requests, but may still write.
            Attempt failed = (await all.ConfigureAwait(false)).FirstOrDefault(
                attempt => attempt.Error != null && attempt.Problem?.Status != 403);
            progress.WasCallSent = failed == null;
            return failed?.Outcome == Outcome.Uncertain
                ? new Attempt(Outcome.NotApplied, failed.Error, failed.Suspends) : failed;
        }

        private bool UsesSocket(Call call) => Layout.UsesSockets && call.IsSocketRoute && !call.AsksName;

        private static Attempt Unsent(Link link, bool suspends = false) =>
            new Attempt(Outcome.NotApplied, new TimeoutException($"{link.Region} did not respond."), suspends);

        private async Task<Attempt> SendAsync(
            Link link, Call call, CausalTokens.Entry causal, Progress progress, CancellationToken cancel)
        {
            progress.WasCallSent = true;
            RequestSocket socket = !UsesSocket(call) ? null
                : await link.SocketAsync(progress.Credential, progress.Deadline, cancel).ConfigureAwait(false);
            // Long polls and shared questions do not queue.
            if (socket != null || call.AsksName || call.Discovers || (call.WaitMs > 0 &&
                (call.IsWorkerCall || (call.IsRead && call.Target.Contains("wait=", StringComparison.Ordinal)))))
                return await ExchangeAsync(link, socket, call, causal, progress, cancel).ConfigureAwait(false);
            Attempt earlier = link.Failure;
            if (!await link.Slots.WaitAsync(Timing.Until(progress.Deadline) / 5 * 4, cancel).ConfigureAwait(false))
                return Unsent(link);
            try
            {
                if (link.Failure != earlier)
                    return Unsent(link, true);
                Attempt attempt = await ExchangeAsync(link, null, call, causal, progress, cancel).ConfigureAwait(false);
                return attempt.Suspends ? link.Failure = attempt : attempt;
            }
            finally
            {
                link.Slots.Release();
            }
        }

        private async Task<Attempt> ExchangeAsync(Link link, RequestSocket socket,
            Call call, CausalTokens.Entry causal, Progress progress, CancellationToken cancel)
        {
            if (cancel.IsCancellationRequested || Lifetime.IsCancellationRequested)
                return new Attempt(Outcome.NotApplied, new OperationCanceledException(), false);
            long deadline = Math.Min(Timing.Now + Attempt.TimeoutMs + call.WaitMs, progress.Deadline);
            long mark = Causal.Mark;
            string carried = causal?.Token;
            Attempt attempt = await (socket != null ? socket.SendAsync(call, carried, deadline, cancel)
                : http.SendAsync(link.Region, call, progress.Credential?.Token, carried, deadline, cancel))
                .ConfigureAwait(false);
            if (attempt.IsLoad)
                load.Note(link.Index, attempt.RetryAfterMs);
            if (attempt.Outcome == Outcome.Uncertain && attempt.Response == null && load.IsOverloaded(link.Index))
                return new Attempt(Outcome.Uncertain, attempt.Error, false);
            if (call.IsAction && attempt.Error == null && attempt.Response.Body.Kind != JsonKind.Map) // From a proxy.
                return new Attempt(Outcome.Uncertain, new FormatException($"{link.Region} sent no result."), true);
            if (attempt.Response?.Header("Idempotency-Region") is string name)
                link.SetName(name);
            if (call.AsksName)
                return attempt;
            if (Causal.Repair(carried, attempt.Problem))
                return new Attempt(Outcome.NotApplied, attempt.Problem, false) { IsRepaired = true };
            if (!Layout.IsAuto || attempt.Response == null)
            {
                Causal.Record(link, mark, causal, attempt.Response);
                return attempt;
            }
            Layout.Observe(this, link, call, mark, causal, attempt.Response);
            if (!IsMisrouted(call, attempt))
                return attempt;
            if (!Routes)
                await Timing.EndsBy(Layout.DiscoverAsync(link), progress.Deadline, cancel).ConfigureAwait(false);
            var cause = new InvalidOperationException($"{link.Region} has another number of shards.");
            return new Attempt(Outcome.NotApplied, cause, true);
        }
    }
}
