using System;
using System.Collections.Generic;
using System.Net.Http;
using System.Threading;

namespace GlobalState
{
    /// <summary>
    /// The HTTP connections to one region. When one is dead, the idle ones probably are too, and each would cost an
    /// attempt. HttpClient cannot close only its idle connections, so the pool replaces it, and disposes the old one
    /// after its last request.
    /// </summary>
    internal sealed class HttpPool : IDisposable
    {
        private readonly object gate = new object();
        private readonly Dictionary<HttpClient, int> requests = new Dictionary<HttpClient, int>();
        private readonly string shard;
        private HttpClient current;
        private bool disposed;

        /// <summary>`shard` is the value of the Shard header, or null without shards.</summary>
        public HttpPool(string shard) => this.shard = shard;

        /// <summary>Returns the client for one request, or null after Dispose.</summary>
        public HttpClient Acquire()
        {
            lock (gate)
            {
                if (disposed)
                    return null;
                if (current == null)
                    requests.Add(current = Create(), 0);
                requests[current]++;
                return current;
            }
        }

        public void Release(HttpClient http, bool failed)
        {
            lock (gate)
            {
                if (failed && http == current)
                    current = null;
                if (disposed || --requests[http] > 0 || http == current)
                    return;
                requests.Remove(http);
            }
            http.Dispose();
        }

        public void Dispose()
        {
            lock (gate)
                disposed = true;
            foreach (HttpClient http in requests.Keys)
                http.Dispose();
        }

        private HttpClient Create()
        {
            var http = new HttpClient(new HttpClientHandler { AllowAutoRedirect = false, UseCookies = false })
            {
                Timeout = Timeout.InfiniteTimeSpan,
                MaxResponseContentBufferSize = Wire.MaxMessageBytes,
            };
            http.DefaultRequestHeaders.ExpectContinue = false;
            if (shard != null)
                http.DefaultRequestHeaders.Add("Shard", shard);
            return http;
        }
    }
}
