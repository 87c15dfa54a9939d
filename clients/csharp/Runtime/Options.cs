using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>The addresses of one region.</summary>
    public sealed class Region
    {
        /// <summary>The default stream address is the URL followed by /stream.</summary>
        public Region(string url, string stream = null)
        {
            Uri http = Parse(url, "http", nameof(url));
            Origin = http.AbsoluteUri.TrimEnd('/');
            Stream = Parse(stream ?? "ws" + Origin.Remove(0, "http".Length) + "/stream", "ws", nameof(stream));
        }

        /// <summary>Copies a region, and adds the parameter shard to its stream address.</summary>
        internal Region(Region router, string shard)
        {
            Origin = router.Origin;
            Uri uri = router.Stream;
            Stream = new Uri(uri.GetLeftPart(UriPartial.Query) + (uri.Query.Length > 0 ? "&" : "?") + "shard=" + shard);
        }

        internal string Origin { get; }

        internal Uri Stream { get; }

        public override string ToString() => Origin;

        private static Uri Parse(string text, string scheme, string parameter) =>
            Uri.TryCreate(text, UriKind.Absolute, out Uri uri) && (uri.Scheme == scheme || uri.Scheme == scheme + "s")
                ? uri
                : throw new ArgumentException($"\"{text}\" is not a URL such as {scheme}s://eu.example.", parameter);
    }

    /// <summary>The settings of a client, which reads them once.</summary>
    public sealed class ClientOptions
    {
        /// <summary>The regions, nearest first.</summary>
        public IList<Region> Regions { get; } = new List<Region>();

        /// <summary>Fixes the number of shards, up to 64. With 0, the client learns it, and follows splits.</summary>
        public int Shards { get; set; }

        /// <summary>Asks for the number of shards before the first call. Shards must then be 0.</summary>
        public bool AutoShards { get; set; }

        public string AccessToken { get; set; }

        /// <summary>
        /// Returns a valid token, instead of AccessToken. The client calls it for every attempt, on the caller's
        /// synchronization context, so it should cache the token. If it throws, the client retries with backoff.
        /// </summary>
        public Func<CancellationToken, Task<string>> AccessTokenProvider { get; set; }

        /// <summary>How long a call retries, in addition to the time for which it asks the node to wait.</summary>
        public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

        /// <summary>False sends all requests over HTTP. Live queries always use a WebSocket.</summary>
        public bool WebSocketRequests { get; set; } = true;
    }

    /// <summary>The settings of one call.</summary>
    public sealed class CallOptions
    {
        internal List<KeyValuePair<string, string>> Parameters { get; } = new List<KeyValuePair<string, string>>();

        internal Dictionary<string, string> Headers { get; } =
            new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);

        /// <summary>Null generates a key for each write. An empty string sends no key.</summary>
        public string IdempotencyKey { get; set; }

        /// <summary>Replaces the client's timeout.</summary>
        public TimeSpan? Timeout { get; set; }

        /// <summary>Only for actions: the player id for which a server makes the call.</summary>
        public string Player { get; set; }

        /// <summary>Only for actions that a server calls: returns the event without writing it.</summary>
        public bool DryRun { get; set; }

        /// <summary>Adds a query parameter, such as "fields", "top" or "where". A name may be repeated.</summary>
        public CallOptions Query(string name, Json value)
        {
            Parameters.Add(new KeyValuePair<string, string>(name, value?.Text ?? value?.ToString() ?? ""));
            return this;
        }

        /// <summary>Sets a request header, such as "Base-Version", "Stored-In", "Wait" or "Prefer".</summary>
        public CallOptions Header(string name, string value)
        {
            Headers[Call.HeaderText(name, nameof(name))] = Call.HeaderText(value, nameof(value));
            return this;
        }

        /// <summary>Makes a write, action or rollback return each home that it acquires to its region.</summary>
        public CallOptions BorrowHome() => Header("Home", "borrow");

        /// <summary>Keeps the homes of a server's write, action or rollback in its region, if it succeeds.</summary>
        public CallOptions ClaimHome() => Header("Home", "claim");

        /// <summary>Makes a score or an append also return a state above 64 KiB. It sets the header Prefer.</summary>
        public CallOptions ReturnState() => Header("Prefer", "return=representation");
    }

    /// <summary>The settings of a worker.</summary>
    public sealed class WorkerOptions
    {
        /// <summary>One of the client's regions. The default is the first. A worker never fails over.</summary>
        public Region Region { get; set; }

        /// <summary>The most events to lease at once. The worker takes fewer if the handler is slow.</summary>
        public int Limit { get; set; } = 100;

        /// <summary>Receives each error that the worker survives, with the event if it concerns a handler.</summary>
        public Action<Exception, Json> OnError { get; set; }
    }
}
