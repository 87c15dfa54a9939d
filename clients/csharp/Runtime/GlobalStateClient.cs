using System;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// A thread-safe client for one cluster. Calls retry and fail over without applying a write twice. A call that
    /// fails throws ProblemException, NotSentException or UncertainException. A canceled write may still be applied.
    /// </summary>
    public sealed class GlobalStateClient : IDisposable
    {
        private readonly Dispatcher dispatcher;

        public GlobalStateClient(ClientOptions options) =>
            dispatcher = new Dispatcher(options ?? throw new ArgumentNullException(nameof(options)));

        /// <summary>The newest causal token, or null. Another client can add it to read this client's writes.</summary>
        public string CausalToken => dispatcher.Causal.Newest;

        /// <summary>Makes later calls wait until their region has the writes that the token covers.</summary>
        public void AddCausalToken(string token)
        {
            if (!string.IsNullOrEmpty(token))
                dispatcher.Causal.Add(Call.HeaderText(token, nameof(token)));
        }

        /// <summary>Stops waiting for earlier writes, for example for those of a destroyed region.</summary>
        public void ClearCausalTokens() => dispatcher.Causal.Clear();

        /// <summary>Replaces the access token, or the AccessTokenProvider.</summary>
        public void SetAccessToken(string token) => dispatcher.Tokens.Set(token);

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

        /// <summary>Writes an event or a batch of events. Patch.For builds their parts.</summary>
        public Task<Json> PostEventsAsync(Json body, CallOptions options = null, CancellationToken cancel = default) =>
            BodyAsync("POST", "/events", body, options, cancel);

        /// <summary>Calls any route, such as PUT /schema/player, with the same retry rules.</summary>
        public Task<Response> SendAsync(string method, string path, Json body = null, CallOptions options = null,
            CancellationToken cancel = default) => dispatcher.RunAsync(new Call(method, path, body, options), cancel);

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
                using (var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, dispatcher.Lifetime))
                    await new Listener(dispatcher, query, stop.Token).RunAsync().ConfigureAwait(false);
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
            var worker = new Worker(dispatcher, subscription, handler, options ?? new WorkerOptions());
            using (var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, dispatcher.Lifetime))
                await worker.RunAsync(stop.Token).ConfigureAwait(false);
        }

        /// <summary>Closes all connections, and cancels all calls, live queries and workers.</summary>
        public void Dispose() => dispatcher.Dispose();

        private static string Path(string type, string id) => "/state" + Call.Segment(type) + Call.Segment(id);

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
