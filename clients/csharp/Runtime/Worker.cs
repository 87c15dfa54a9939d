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
            Json take = Json.Map().With("limit", limit).With("waitMs", WaitMs);
            for (int failures = 0; !dispatcher.Routes;)
            {
                cancel.ThrowIfCancellationRequested();
                try
                {
                    var call = new Call("POST", path + "/take", take) { Link = link };
                    Json batch = (await dispatcher.RunAsync(call, cancel).ConfigureAwait(true)).Body;
                    failures = 0;
                    if (batch["events"].Items.Count == 0)
                        continue;
                    Json failed = await InTurnAsync(() => HandleAsync(batch, cancel)).ConfigureAwait(true);
                    await AcknowledgeAsync(batch, failed, cancel).ConfigureAwait(true);
                }
                catch (GlobalStateException) when (dispatcher.Routes)
                {
                    break;
                }
                catch (GlobalStateException error) when (IsTemporary(error))
                {
                    await ReportAsync(error).ConfigureAwait(true);
                    await Task.Delay(Timing.Backoff(failures++), cancel).ConfigureAwait(true);
                }
            }
            throw Routing.ShardRequired();
        }

        private static bool IsTemporary(GlobalStateException error) =>
            !(error is ProblemException problem) || Attempt.Classify(problem, out bool _) != Outcome.Final;

        private static IEnumerable<string> AggregatesOf(Json item) =>
            item["changes"].Items.Concat(item["alsoChanged"].Items).Append(item)
                .Where(change => !change["aggregateId"].IsNull)
                .Select(change => change["aggregateType"].Text + "/" + change["aggregateId"].Text);

        private async Task<Json> InTurnAsync(Func<Task<Json>> callbacks)
        {
            await turn.WaitAsync().ConfigureAwait(true);
            try
            {
                return await callbacks().ConfigureAwait(true);
            }
            finally
            {
                turn.Release();
            }
        }

        private Task<Json> ReportAsync(Exception error) => InTurnAsync(() =>
        {
            options.OnError?.Invoke(error, null);
            return Task.FromResult(Json.Null);
        });

        // Returns the ids of the events that the handler did not complete.
        private async Task<Json> HandleAsync(Json batch, CancellationToken cancel)
        {
            Json failed = Json.List();
            var blocked = new HashSet<string>();
            foreach (Json item in batch["events"].Items)
            {
                Json id = item["eventId"];
                List<string> aggregates = AggregatesOf(item).ToList();
                try
                {
                    if (!cancel.IsCancellationRequested && !blocked.Overlaps(aggregates))
                    {
                        await handler(item, cancel).ConfigureAwait(true);
                        continue;
                    }
                }
                catch (Exception error)
                {
                    if (!(error is OperationCanceledException && cancel.IsCancellationRequested))
                        options.OnError?.Invoke(error, item);
                }
                failed.Add(id);
                blocked.UnionWith(aggregates);
            }
            return failed;
        }

        private async Task AcknowledgeAsync(Json batch, Json failed, CancellationToken cancel)
        {
            try
            {
                await dispatcher.RunAsync(Done(batch, failed), cancel).ConfigureAwait(true);
            }
            catch (ProblemException expired) when (expired.Code == "gone")
            {
                await ReportAsync(expired).ConfigureAwait(true);
            }
            catch (Exception) when (cancel.IsCancellationRequested)
            {
                // A stopping worker acknowledges the completed events if it can do so quickly.
                Call done = Done(batch, failed);
                done.Timeout = StopTimeout;
                Task last = dispatcher.RunAsync(done, CancellationToken.None);
                Timing.Abandon(last);
                await Task.WhenAny(last).ConfigureAwait(true);
            }
        }

        private Call Done(Json batch, Json failed) =>
            new Call("POST", path + "/done", Json.Map().With("lease", batch["lease"]).With("failed", failed))
            {
                Link = link,
            };
    }
}
