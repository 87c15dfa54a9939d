using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Security.Cryptography;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// A thread-safe client for a deployment. Calls retry and fail over without applying a write twice. A call that
    /// fails throws ProblemException, NotSentException or UncertainException. A canceled write may still be applied.
    /// </summary>
    public sealed class GlobalStateClient : IDisposable
    {
        private readonly Layout layout;
        private readonly ConcurrentDictionary<Dispatcher, GlobalStateClient> clients;
        private readonly Dispatcher own;

        public GlobalStateClient(ClientOptions options)
        {
            layout = new Layout(options ?? throw new ArgumentNullException(nameof(options)));
            own = layout.Root;
            clients = new ConcurrentDictionary<Dispatcher, GlobalStateClient> { [own] = this };
        }

        private GlobalStateClient(GlobalStateClient parent, Dispatcher dispatcher)
        {
            layout = parent.layout;
            clients = parent.clients;
            own = dispatcher;
        }

        /// <summary>
        /// The newest causal token, or null. Another client can add it to read this client's writes. With shards, it
        /// lists a token for each shard that the client has used.
        /// </summary>
        public string CausalToken
        {
            get
            {
                if (!own.Routes)
                    return own.Causal.Newest;
                string list = string.Join(",", layout.Within(own).Select(shard => shard.Causal.Newest is string token
                    ? shard.Name + ":" + token : null).Where(item => item != null));
                return list.Length > 0 ? list : null;
            }
        }

        /// <summary>The number of shards that was given, or learned so far. It is 1 without shards.</summary>
        public int ShardCount => layout.Current.Length;

        /// <summary>Returns the player id for the sub claim of a player token.</summary>
        public static string PlayerIdOf(string subject)
        {
            byte[] text = Encoding.UTF8.GetBytes(subject ?? throw new ArgumentNullException(nameof(subject)));
            using (var sha256 = SHA256.Create())
            {
                return "pl_" + string.Concat(
                    sha256.ComputeHash(text).Take(16).Select(b => b.ToString("x2", CultureInfo.InvariantCulture)));
            }
        }

        /// <summary>
        /// Returns the client that sends all calls to one shard, such as lists, schemas, workers and live queries of a
        /// whole type. It shares this client's access token and lifetime. Without shards, shard 0 is this client.
        /// </summary>
        public GlobalStateClient Shard(int index) => index >= 0 && index < ShardCount ? ClientOf(layout.Current[index])
            : throw new ArgumentOutOfRangeException(nameof(index), $"The shards are 0 to {ShardCount - 1}.");

        /// <summary>
        /// Runs a task concurrently on all shards, for example to read a list or a feed. If a split interrupts a task,
        /// the task runs again on each successor, with the cursor that it has reached. The saved positions are those of
        /// an earlier run. The first other exception cancels all tasks, and is thrown when they have ended.
        /// </summary>
        public Task EachShardAsync(Func<GlobalStateClient, ShardPosition, CancellationToken, Task> task,
            IEnumerable<ShardPosition> saved = null, CancellationToken cancel = default) =>
            task == null ? throw new ArgumentNullException(nameof(task))
            : EachShard.RunAsync(own, (shard, position, stop) => task(ClientOf(shard), position, stop), saved, cancel);

        /// <summary>Returns the shard of the aggregates with this id, or 0 without shards.</summary>
        public int ShardOf(string id) =>
            layout.Current[0].Routing.OfId(id ?? throw new ArgumentNullException(nameof(id)));

        /// <summary>Returns ShardCount. Unless that is fixed, it first asks a region for the current number.</summary>
        public async Task<int> DiscoverShardsAsync(CancellationToken cancel = default)
        {
            if (layout.IsAuto)
                await layout.Root.RunAsync(Call.Discovery(), cancel).ConfigureAwait(false);
            return ShardCount;
        }

        /// <summary>Makes later calls wait until their region has the writes that the token covers.</summary>
        public void AddCausalToken(string token)
        {
            if (string.IsNullOrEmpty(token))
                return;
            layout.AddToken(own, Call.HeaderText(token, nameof(token)));
        }

        /// <summary>Stops waiting for earlier writes, for example for those of a destroyed region.</summary>
        public void ClearCausalTokens() => layout.ClearTokens(own);

        /// <summary>Replaces the access token, or the AccessTokenProvider.</summary>
        public void SetAccessToken(string token) => layout.Tokens.Set(token);

        /// <summary>Returns the state, or null if the aggregate does not exist.</summary>
        public async Task<State> GetStateAsync(
            string type, string id, CallOptions options = null, CancellationToken cancel = default)
        {
            try
            {
                return await StateAsync("GET", Path(type, id), null, options, cancel).ConfigureAwait(false);
            }
            catch (ProblemException problem) when (problem.Code == "not_found")
            {
                return null;
            }
        }

        /// <summary>Reads each (type, id) from one consistent snapshot, in order. A missing one is null.</summary>
        public async Task<IReadOnlyList<State>> ReadStatesAsync(IEnumerable<(string, string)> aggregates,
            CallOptions options = null, CancellationToken cancel = default)
        {
            Json body = Json.Map().With("aggregates",
                Json.List(aggregates.Select(each => Json.Map().With("type", each.Item1).With("id", each.Item2))));
            Json read = await BodyAsync("POST", "/state/read", body, options, cancel).ConfigureAwait(false);
            return read["items"].Items.Select(item => item.IsNull ? null : new State(item)).ToList();
        }

        /// <summary>
        /// Calls an action, which takes effect at most once. ctx.reject causes a ProblemException with its Reason.
        /// </summary>
        public async Task<ActionReply> CallActionAsync(
            string name, Json args = null, CallOptions options = null, CancellationToken cancel = default)
        {
            string path = "/actions" + Call.Segment(name);
            Json body = args == null || args.IsNull ? Json.Map() : args;
            return new ActionReply(await SendAsync("POST", path, body, options, cancel).ConfigureAwait(false));
        }

        /// <summary>Applies operations atomically, and returns the resulting state.</summary>
        public Task<State> PatchStateAsync(
            string type, string id, Patch patch, CallOptions options = null, CancellationToken cancel = default) =>
            StateAsync("PATCH", Path(type, id), (patch ?? throw new ArgumentNullException(nameof(patch))).ToJson(),
                options, cancel);

        /// <summary>Saves a whole state. Pass the ETag that you read in the header Base-Version.</summary>
        public Task<State> PutStateAsync(
            string type, string id, Json state, CallOptions options = null, CancellationToken cancel = default) =>
            StateAsync("PUT", Path(type, id), state, options, cancel);

        /// <summary>Creates an aggregate with an id that the node chooses.</summary>
        public Task<State> CreateStateAsync(
            string type, Json state, CallOptions options = null, CancellationToken cancel = default) =>
            StateAsync("POST", "/state" + Call.Segment(type), state, options, cancel);

        public Task DeleteStateAsync(
            string type, string id, CallOptions options = null, CancellationToken cancel = default) =>
            SendAsync("DELETE", Path(type, id), null, options, cancel);

        /// <summary>Lists one page of states. Query parameters include where, order, limit and cursor.</summary>
        public async Task<StatePage> ListStatesAsync(
            string type, CallOptions options = null, CancellationToken cancel = default)
        {
            string path = "/state" + Call.Segment(type);
            Json page = await BodyAsync("GET", path, null, options, cancel).ConfigureAwait(false);
            return new StatePage(page["items"].Items.Select(item => new State(item)).ToList(), page["next"].Text);
        }

        /// <summary>Reads part of a leaderboard, log, list, set or map. Select it with query parameters.</summary>
        public Task<Json> GetEntriesAsync(
            string type, string id, string path, CallOptions options = null, CancellationToken cancel = default) =>
            BodyAsync("GET", Path(type, id) + "/entries?path=" + Uri.EscapeDataString(path), null, options, cancel);

        /// <summary>Writes an event or a batch of events. AtomicEvent and Patch.For build events.</summary>
        public Task<Json> PostEventsAsync(Json body, CallOptions options = null, CancellationToken cancel = default) =>
            BodyAsync("POST", "/events", body, options, cancel);

        /// <summary>Returns the access token's subject, and its playerId if it is a player token.</summary>
        public Task<Json> GetMeAsync(CallOptions options = null, CancellationToken cancel = default) =>
            BodyAsync("GET", "/me", null, options, cancel);

        /// <summary>Calls any route, such as PUT /schema/player, with the same retry rules.</summary>
        public Task<Response> SendAsync(string method, string path, Json body = null, CallOptions options = null,
            CancellationToken cancel = default)
        {
            var call = new Call(method, path, body, options);
            if (call.Headers?.ContainsKey("Shard") == true)
                throw new ArgumentException("Use client.Shard(0) instead of the header Shard.", nameof(options));
            if (call.Method == "POST")
                call.BodyId = Routing.FirstId(body);
            return own.Routes || layout.IsAuto ? RouteAsync(call, cancel) : own.RunAsync(call, cancel);
        }

        /// <summary>
        /// Runs a live query, and resumes it after every disconnect. The task ends when it is canceled, when the node
        /// rejects the query or the token, or when a callback throws.
        /// </summary>
        public async Task ListenAsync(LiveQuery query, CancellationToken cancel = default)
        {
            if ((query ?? throw new ArgumentNullException(nameof(query))).IsRunning)
                throw new InvalidOperationException("This live query is already running.");
            query.IsRunning = true;
            try
            {
                using (var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, own.Lifetime))
                    await new Listener(own, query, stop.Token).RunAsync().ConfigureAwait(false);
            }
            finally
            {
                query.IsRunning = false;
            }
        }

        /// <summary>
        /// Calls the handler for each event of an existing subscription, at least once, on the caller's synchronization
        /// context. If the handler throws, the node redelivers the event. The task ends when it is canceled or when the
        /// node rejects the worker.
        /// </summary>
        public async Task WorkAsync(string subscription, Func<Json, CancellationToken, Task> handler,
            WorkerOptions options = null, CancellationToken cancel = default)
        {
            if (own.Routes && !layout.IsAuto)
                throw Routing.ShardRequired();
            options = options ?? new WorkerOptions();
            using (var turn = new SemaphoreSlim(1))
            using (var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, own.Lifetime))
            {
                await EachShard.RunAsync(own,
                    (shard, position, token) => new Worker(shard, subscription, handler, options, turn)
                        .RunAsync(position.Count / Math.Max(own.Routing.Count, 1), token),
                    null, stop.Token).ConfigureAwait(false);
            }
        }

        /// <summary>
        /// Closes all connections, and cancels all calls, live queries and workers. Does nothing for a shard client.
        /// </summary>
        public void Dispose()
        {
            if (own == layout.Root)
                layout.Dispose();
        }

        private static string Path(string type, string id) => "/state" + Call.Segment(type) + Call.Segment(id);

        private GlobalStateClient ClientOf(Dispatcher shard) =>
            clients.GetOrAdd(shard, dispatcher => new GlobalStateClient(this, dispatcher));

        // Without a fixed number of shards, the dispatcher chooses the shard of each attempt.
        private async Task<Response> RouteAsync(Call call, CancellationToken cancel)
        {
            Progress progress = own.Begin(call);
            Dispatcher first = layout.IsAuto ? own : await own.RouteAsync(call, progress, cancel).ConfigureAwait(false);
            Response response = await first.RunAsync(call, progress, cancel).ConfigureAwait(false);
            string location = layout.IsAuto && layout.Root.Routes && call.Creates ? response.Header("Location") : null;
            if (location == null || response.Status != 204)
                return response;
            // The successor that replays a creation from before a split may not have the aggregate.
            var read = new Call("GET", location, null) { Timeout = call.Timeout };
            if (layout.Root.Successor(routing => routing.OfCall(read))?.Name == response.Header("Shard"))
                return response;
            try
            {
                Progress reading = own.Begin(read);
                reading.Context = progress.Context;
                return await layout.Root.RunAsync(read, reading, cancel).ConfigureAwait(false);
            }
            catch (GlobalStateException error)
            {
                throw new UncertainException(call.Key, error);
            }
        }

        private async Task<Json> BodyAsync(
            string method, string path, Json body, CallOptions options, CancellationToken cancel) =>
            (await SendAsync(method, path, body, options, cancel).ConfigureAwait(false)).Body;

        private async Task<State> StateAsync(
            string method, string path, Json body, CallOptions options, CancellationToken cancel)
        {
            Response response = await SendAsync(method, path, body, options, cancel).ConfigureAwait(false);
            return new State(response.Body, response.Header("ETag"))
            {
                AlreadyApplied = response.Header("Already-Applied") == "true",
            };
        }
    }
}
