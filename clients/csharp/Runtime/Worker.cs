using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// Processes a subscription in one region (specification, section 8). Every await that precedes a callback resumes
    /// on the caller's synchronization context.
    /// </summary>
    internal sealed class Worker
    {
        private const int WaitMs = 30000;
        private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);
        private readonly Dispatcher dispatcher;
        private readonly string path;
        private readonly Func<Json, CancellationToken, Task> handler;
        private readonly WorkerOptions options;
        private readonly Link link;
        private readonly SemaphoreSlim turn; // Shared by the workers of all shards, and held during callbacks.

        public Worker(Dispatcher dispatcher, string subscription, Func<Json, CancellationToken, Task> handler,
            WorkerOptions options, SemaphoreSlim turn)
        {
            this.dispatcher = dispatcher;
            this.handler = handler ?? throw new ArgumentNullException(nameof(handler));
            this.options = options;
            this.turn = turn;
            path = "/subscriptions" + Call.Segment(subscription);
            Region region = options.Region ?? dispatcher.Links[0].Region;
            link = dispatcher.Links.FirstOrDefault(known => known.Region.Origin == region.Origin)
                ?? throw new ArgumentException("Region must be one of the client's regions.", nameof(options));
        }

        /// <summary>The given number of shards share the limit. Throws shard_required after a split.</summary>
        public async Task RunAsync(int shards, CancellationToken cancel)
        {
            int limit = Math.Max(options.Limit / shards, Math.Min(options.Limit, 1));
            for (int failures = 0, size = 1; !dispatcher.Routes;)
            {
                cancel.ThrowIfCancellationRequested();
                try
                {
                    Json take = Json.Map().With("limit", Math.Min(size, limit)).With("waitMs", WaitMs);
                    var call = new Call("POST", path + "/take", take) { Link = link };
                    long sent = Timing.Now;
                    Json batch = (await dispatcher.RunAsync(call, cancel).ConfigureAwait(true)).Body;
                    failures = 0;
                    if (batch["events"].Items.Count > 0)
                        size = await ProcessAsync(new Lease(batch, sent), cancel).ConfigureAwait(true);
                }
                catch (GlobalStateException) when (dispatcher.Routes)
                {
                    break;
                }
                catch (GlobalStateException error) when (IsTemporary(error))
                {
                    size = 1;
                    await InTurnAsync(() =>
                    {
                        options.OnError?.Invoke(error, null);
                        return Task.CompletedTask;
                    }).ConfigureAwait(true);
                    await Task.Delay(Timing.Backoff(failures++), cancel).ConfigureAwait(true);
                }
            }
            throw Routing.ShardRequired();
        }

        private static bool IsTemporary(GlobalStateException error) =>
            !(error is ProblemException problem) || problem.Code == "gone" ||
            Attempt.Classify(problem, out bool _) != Outcome.Final;

        private static IEnumerable<string> AggregatesOf(Json item) =>
            item["changes"].Items.Concat(item["alsoChanged"].Items).Append(item)
                .Where(change => !change["aggregateId"].IsNull)
                .Select(change => change["aggregateType"].Text + "/" + change["aggregateId"].Text);

        private async Task InTurnAsync(Func<Task> callbacks)
        {
            await turn.WaitAsync().ConfigureAwait(true);
            try
            {
                await callbacks().ConfigureAwait(true);
            }
            finally
            {
                turn.Release();
            }
        }

        // Handles and acknowledges the events of one lease. Returns the number of events for the next one.
        private async Task<int> ProcessAsync(Lease lease, CancellationToken cancel)
        {
            var handled = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            Task early = AcknowledgeAtMidpointAsync(lease, handled.Task, cancel);
            try
            {
                await InTurnAsync(() => HandleAsync(lease, cancel)).ConfigureAwait(true);
            }
            finally
            {
                handled.SetResult(true);
            }
            long targetMs = lease.Seconds > 0 ? lease.Seconds * 1000 / 8 : 1000;
            long size = lease.Started * targetMs / Math.Max(Timing.Now - lease.Arrived, 1);
            await early.ConfigureAwait(true);
            if (!lease.IsEnded)
                await AcknowledgeAsync(lease.Report(), cancel).ConfigureAwait(true);
            return (int)Math.Max(1, Math.Min(size, options.Limit));
        }

        private async Task AcknowledgeAtMidpointAsync(Lease lease, Task handled, CancellationToken cancel)
        {
            if (!await Timing.EndsBy(handled, lease.Midpoint, CancellationToken.None).ConfigureAwait(true))
                await AcknowledgeAsync(lease.Report(), cancel).ConfigureAwait(true);
        }

        private void ReportSlow(Lease lease, string what, Json item) => options.OnError?.Invoke(Routing.Problem(410,
            "gone", $"{what} took too long for a lease of {lease.Seconds} s: if this recurs, raise ackSeconds"), item);

        private async Task HandleAsync(Lease lease, CancellationToken cancel)
        {
            if (lease.Arrived >= lease.Midpoint)
                ReportSlow(lease, "the response to take", null);
            for (Json item; !cancel.IsCancellationRequested && (item = lease.Start()) != null;)
            {
                long began = Timing.Now;
                bool hasFailed = false;
                try
                {
                    await handler(item, cancel).ConfigureAwait(true);
                }
                catch (Exception error)
                {
                    hasFailed = true;
                    if (!(error is OperationCanceledException && cancel.IsCancellationRequested))
                        options.OnError?.Invoke(error, item);
                }
                lease.Finish(hasFailed);
                if (lease.Seconds > 0 && Timing.Now - began > lease.Seconds * 1000)
                    ReportSlow(lease, "the handler of event " + item["eventId"].Text, item);
            }
        }

        private async Task AcknowledgeAsync(Json body, CancellationToken cancel)
        {
            try
            {
                await dispatcher.RunAsync(Done(body), cancel).ConfigureAwait(true);
            }
            catch (Exception) when (cancel.IsCancellationRequested)
            {
                // A stopping worker acknowledges the completed events if it can do so quickly.
                Call done = Done(body);
                done.Timeout = StopTimeout;
                Task last = dispatcher.RunAsync(done, CancellationToken.None);
                await Task.WhenAny(last).ConfigureAwait(true);
                if (last.Exception != null || last.IsCanceled)
                    throw new OperationCanceledException(cancel);
            }
        }

        private Call Done(Json body) => new Call("POST", path + "/done", body) { Link = link };

        // The progress of a response's events. The midpoint's report can run on another thread than the handler.
        private sealed class Lease
        {
            public readonly long Arrived = Timing.Now, Seconds, Midpoint;
            public int Started;
            public bool IsEnded;
            private readonly Json id;
            private readonly Queue<Json> waiting;
            private readonly List<Json> failed = new List<Json>(), skipped;
            private readonly HashSet<string> blocked = new HashSet<string>();
            private Json running;

            public Lease(Json batch, long sent)
            {
                id = batch["lease"];
                waiting = new Queue<Json>(batch["events"].Items);
                Seconds = batch["ackSeconds"].AsInt64(0); // A node of 0.8 does not report it.
                Midpoint = Seconds > 0 ? sent + batch["waitedMs"].AsInt64(0) + Seconds * 1000 / 2 : long.MaxValue;
                skipped = Seconds > 0 ? new List<Json>() : failed;
            }

            // Returns the next event for the handler, or null. Skipping preserves the order within an aggregate.
            public Json Start()
            {
                lock (waiting)
                {
                    while (waiting.Count > 0 && blocked.Overlaps(AggregatesOf(waiting.Peek())))
                        Block(waiting.Dequeue(), skipped);
                    if (waiting.Count == 0 || Timing.Now >= Midpoint)
                        return null;
                    Started++;
                    return running = waiting.Dequeue();
                }
            }

            public void Finish(bool hasFailed)
            {
                lock (waiting)
                {
                    if (hasFailed)
                        Block(running, failed);
                    running = null;
                }
            }

            // Returns the body of a done request, and forgets the events that it removes from the lease.
            public Json Report()
            {
                lock (waiting)
                {
                    while (waiting.Count > 0)
                        skipped.Add(waiting.Dequeue()["eventId"]);
                    Json body = Json.Map().With("lease", id).With("failed", Json.List(failed));
                    failed.Clear();
                    if (skipped.Count > 0)
                        body.With("released", Json.List(skipped));
                    skipped.Clear();
                    IsEnded = running == null;
                    return IsEnded ? body : body.With("running", Json.List(running["eventId"]));
                }
            }

            private void Block(Json item, List<Json> ids)
            {
                ids.Add(item["eventId"]);
                blocked.UnionWith(AggregatesOf(item));
            }
        }
    }
}
