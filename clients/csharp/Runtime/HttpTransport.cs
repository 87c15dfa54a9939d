using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Http.Headers;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>Makes attempts over HTTP, and determines whether a failed request can have reached the node.</summary>
    internal sealed class HttpTransport : IDisposable
    {
        private const int MaxConnections = 256;
        private const int OverdueMs = 1000; // An attempt that is canceled after this time may be on a dead connection.
        private readonly Dictionary<Region, HttpPool> pools = new Dictionary<Region, HttpPool>();

        /// <summary>`shard` is the value of the Shard header, or null without shards.</summary>
        public HttpTransport(IEnumerable<Region> regions, string shard, int shards)
        {
            foreach (Region region in regions)
            {
                pools[region] = new HttpPool(shard);
                // Mono's default is two connections, which two waiting requests would occupy.
                ServicePoint point = ServicePointManager.FindServicePoint(new Uri(region.Origin));
                point.ConnectionLimit = Math.Max(point.ConnectionLimit, MaxConnections * Math.Max(shards, 1));
                point.UseNagleAlgorithm = false;
            }
        }

        public void Dispose()
        {
            foreach (HttpPool pool in pools.Values)
                pool.Dispose();
        }

        public async Task<Attempt> SendAsync(
            Region region, Call call, string token, string causal, long deadline, CancellationToken cancel)
        {
            HttpClient http = pools[region].Acquire();
            if (http == null)
                return new Attempt(Outcome.NotApplied, new OperationCanceledException(), false);
            long overdue = Timing.Now + call.WaitMs + OverdueMs;
            bool failed = false;
            using (var abort = new CancellationTokenSource())
            {
                WatchedContent content = call.Method == "GET" || call.Method == "HEAD" ? null
                    : new WatchedContent(call.Body);
                Task<Response> exchange =
                    ExchangeAsync(http, region, call, token, causal, deadline, content, abort.Token);
                bool ended = await Timing.EndsBy(exchange, deadline, cancel).ConfigureAwait(false);
                try
                {
                    if (ended)
                    {
                        var attempt = new Attempt(await exchange.ConfigureAwait(false));
                        return attempt.Outcome == Outcome.NotApplied && !call.IsRead && content?.WasResent == true
                            ? new Attempt(Outcome.Uncertain, attempt.Error, attempt.Suspends) : attempt;
                    }
                    abort.Cancel();
                    throw new TimeoutException($"{region} did not respond.");
                }
                catch (Exception error)
                {
                    failed = !cancel.IsCancellationRequested || Timing.Now > overdue;
                    // Without a body, the headers alone are a complete request, and they may be on their way.
                    bool unsent = content != null && content.Withhold() && (ended || call.Body != null);
                    return new Attempt(
                        unsent ? Outcome.NotApplied : Outcome.Uncertain, error, !cancel.IsCancellationRequested);
                }
                finally
                {
                    pools[region].Release(http, failed);
                }
            }
        }

        private static async Task<Response> ExchangeAsync(HttpClient http, Region region, Call call,
            string token, string causal, long deadline, HttpContent content, CancellationToken abort)
        {
            using (var request = new HttpRequestMessage(new HttpMethod(call.Method), region.Origin + call.Target))
            {
                request.Content = content;
                request.Headers.TryAddWithoutValidation("Prefer", call.Prefer(deadline));
                if (token != null)
                    request.Headers.TryAddWithoutValidation("Authorization", "Bearer " + token);
                if (call.Key != null)
                    request.Headers.TryAddWithoutValidation("Idempotency-Key", call.Key);
                if (call.RegionName != null)
                    request.Headers.TryAddWithoutValidation("Idempotency-Region", call.RegionName);
                if (causal != null)
                    request.Headers.TryAddWithoutValidation("Causal-Token", causal);
                foreach (var header in call.Headers ?? Enumerable.Empty<KeyValuePair<string, string>>())
                    request.Headers.TryAddWithoutValidation(header.Key, header.Value);
                // Task.Run keeps name resolution and proxy discovery, which can block, off the caller's thread.
                using (var response = await Task.Run(() => http.SendAsync(request, abort), abort).ConfigureAwait(false))
                    return Read(call, response, await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false));
            }
        }

        private static Response Read(Call call, HttpResponseMessage response, byte[] bytes)
        {
            int status = (int)response.StatusCode;
            HttpContentHeaders described = response.Content.Headers;
            if (call.Method != "HEAD" && status != 304 && bytes.Length < described.ContentLength)
                throw new IOException("The response is incomplete.");
            Json headers = Json.Map();
            foreach (KeyValuePair<string, IEnumerable<string>> header in response.Headers.Concat(described))
                headers[header.Key] = string.Join(", ", header.Value);
            string text = Encoding.UTF8.GetString(bytes);
            bool isJson = described.ContentType?.MediaType?.EndsWith("json", StringComparison.Ordinal) == true;
            bool mustBeJson = call.HasJsonResponse && (status == 200 || status == 201);
            Json body = mustBeJson || (isJson && text.Length > 0) ? Json.Parse(text)
                : text.Length > 0 ? (Json)text : Json.Null;
            return new Response(status, headers, body);
        }

        /// <summary>A body that records whether it was sent. A node cannot apply a write without its body.</summary>
        private sealed class WatchedContent : HttpContent
        {
            private const int Unsent = 0, Sent = 1, Withheld = 2;
            private readonly byte[] bytes;
            private int state, sendings;

            public WatchedContent(string body)
            {
                bytes = Encoding.UTF8.GetBytes(body ?? "");
                if (body != null)
                    Headers.ContentType = new MediaTypeHeaderValue("application/json");
            }

            /// <summary>True if the platform sent the request again, as some do when a connection closes.</summary>
            public bool WasResent => Volatile.Read(ref sendings) > 1;

            /// <summary>Returns true if the body was not sent. It is then never sent.</summary>
            public bool Withhold() => Interlocked.CompareExchange(ref state, Withheld, Unsent) != Sent;

            protected override Task SerializeToStreamAsync(Stream stream, TransportContext context)
            {
                Interlocked.Increment(ref sendings);
                return Interlocked.CompareExchange(ref state, Sent, Unsent) == Withheld
                    ? Task.FromException(new IOException("The attempt has ended."))
                    : stream.WriteAsync(bytes, 0, bytes.Length);
            }

            protected override bool TryComputeLength(out long length)
            {
                length = bytes.Length;
                return true;
            }
        }
    }
}
