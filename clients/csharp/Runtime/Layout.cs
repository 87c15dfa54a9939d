using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.RegularExpressions;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// Owns the dispatchers of all shards, and replaces them with their successors after a split (specification,
    /// section 14).
    /// </summary>
    internal sealed class Layout : IDisposable
    {
        private const int MaxHeldTokens = 256;
        private readonly object gate = new object(); // Also guards changes of causal tokens, so successors miss none.
        private readonly List<Dispatcher> retired = new List<Dispatcher>();
        private readonly List<Imported> held = new List<Imported>(); // These belong to shards that are not known yet.
        private readonly Task[] discoveries; // Indexed by region.
        private volatile Dispatcher[] current;
        private volatile bool needsDiscovery;
        private bool disposed;

        public Layout(ClientOptions options)
        {
            if (options.Shards < 0 || options.Shards > Routing.MaxShards)
                throw new ArgumentException("Shards must be from 1 to 64, or 0 to learn the number.", nameof(options));
            if (options.AutoShards && options.Shards != 0)
                throw new ArgumentException("Set either Shards or AutoShards.", nameof(options));
            if (options.Regions.Count == 0)
                throw new ArgumentException("Add a region: new Region(\"https://eu.example\").", nameof(options));
            if (options.Timeout <= TimeSpan.Zero)
                throw new ArgumentException("Timeout must be positive, such as 30 seconds.", nameof(options));
            IsAuto = options.Shards == 0;
            needsDiscovery = options.AutoShards;
            Regions = options.Regions.ToArray();
            Timeout = options.Timeout;
            UsesSockets = options.WebSocketRequests;
            Tokens = new AccessTokens(options);
            discoveries = new Task[Regions.Length];
            Root = new Dispatcher(this, new Routing(0), 0);
            current = new[] { Root };
            if (options.Shards > 0)
                Grow(options.Shards);
        }

        public bool IsAuto { get; }

        public Region[] Regions { get; }

        public TimeSpan Timeout { get; }

        public bool UsesSockets { get; }

        public AccessTokens Tokens { get; }

        /// <summary>The dispatcher without a shard, from which all others descend.</summary>
        public Dispatcher Root { get; }

        public Dispatcher[] Current => current;

        /// <summary>True if the next call must wait for a discovery.</summary>
        public bool NeedsDiscovery => needsDiscovery;

        /// <summary>True if no call would carry an imported causal token, because its shard is unknown.</summary>
        public bool HoldsTokens
        {
            get
            {
                lock (gate)
                    return held.Count > 0;
            }
        }

        public void Dispose()
        {
            lock (gate)
                disposed = true;
            foreach (Dispatcher dispatcher in retired.Concat(current))
                dispatcher.Dispose();
            Tokens.Dispose();
        }

        /// <summary>Returns the current shards that have the dispatcher's aggregates.</summary>
        public List<Dispatcher> Within(Dispatcher whole) => current.Where(each => whole.Covers(each.Shard)).ToList();

        /// <summary>Asks a region for the number of shards. Concurrent callers share the request.</summary>
        public Task DiscoverAsync(Link link)
        {
            lock (gate)
            {
                if (discoveries[link.Index]?.IsCompleted == false)
                    return discoveries[link.Index];
                return discoveries[link.Index] = Task.Run(async () =>
                {
                    await Root.ProbeAsync(link.Index).ConfigureAwait(false);
                    needsDiscovery &= HoldsTokens;
                });
            }
        }

        /// <summary>Follows the split that a response reveals, and records its token for the issuing shard.</summary>
        public void Observe(
            Dispatcher sender, Link link, Call call, long mark, CausalTokens.Entry carried, Response response)
        {
            string named = response.Header("Shard");
            bool isOwn = named == null || named == sender.Name;
            int count = isOwn ? 0 : Number(named.Split('/').ElementAtOrDefault(1));
            lock (gate)
            {
                needsDiscovery &= !call.Discovers || (response.Status >= 400 && held.Count > 0);
                if ((response.Status < 500 || call.Discovers) && count > current[0].Routing.Count &&
                    count <= Routing.MaxShards && count % current.Length == 0 && !disposed)
                    Grow(count);
                foreach (Dispatcher each in current)
                {
                    if (isOwn && each == sender)
                        each.Causal.Record(link, mark, carried, response);
                    else if (isOwn ? sender.Covers(each.Shard) : each.Name == named)
                        each.Causal.Record(each.Links[link.Index], 0, null, response);
                }
            }
        }

        /// <summary>Adds a plain causal token, or a list such as "0:TOKEN,2:TOKEN" or "0/4:TOKEN".</summary>
        public void AddToken(Dispatcher whole, string token)
        {
            lock (gate)
            {
                if (IsAuto ? token.Contains(':', StringComparison.Ordinal) : whole.Routes)
                    token.Split(',').Select(Parse).ToList().ForEach(item => Add(current, item));
                else
                    Within(whole).ForEach(each => each.Causal.Add(token));
            }
        }

        public void ClearTokens(Dispatcher whole)
        {
            lock (gate)
            {
                held.RemoveAll(item => whole.Covers(item.Shard));
                Within(whole).ForEach(each => each.Causal.Clear());
            }
        }

        private static int Number(string text) =>
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : 0;

        private void Grow(int count)
        {
            var routing = new Routing(count);
            var successors = new Dispatcher[count];
            for (int i = 0; i < count; i++)
            {
                successors[i] = new Dispatcher(this, routing, i);
                successors[i].Causal.Inherit(current[i % current.Length].Causal, successors[i].Links);
            }
            List<Imported> waiting = held.ToList();
            held.Clear();
            waiting.ForEach(item => Add(successors, item));
            retired.AddRange(current);
            current = successors;
        }

        private Imported Parse(string token)
        {
            GroupCollection parts = Regex.Match(token, "^([0-9]{1,2})(?:/([1-9][0-9]?))?:(.+)$").Groups;
            var item = new Imported
            {
                Shard = Number(parts[1].Value),
                Count = Number(parts[2].Value),
                Token = parts[3].Value,
            };
            bool canExist = item.Shard < (item.Count > 0 ? item.Count : Routing.MaxShards);
            return parts[0].Success && (IsAuto ? canExist : item.StrideIn(current) > 0) ? item
                : throw new ArgumentException($"A client with {current.Length} shards needs a causal token such as " +
                    "\"0:TOKEN,1:TOKEN\". Add a plain token to its shard client.", nameof(token));
        }

        private void Add(Dispatcher[] shards, Imported item)
        {
            int stride = item.StrideIn(shards);
            if (stride > 0)
            {
                for (int i = item.Shard; i < shards.Length; i += stride)
                    shards[i].Causal.Add(item.Token);
                return;
            }
            if (held.Count == MaxHeldTokens)
                held.RemoveAt(0);
            held.Add(item);
            needsDiscovery = true;
        }

        // A causal token of another client. A Count of 0 stands for this client's number of shards.
        private sealed class Imported
        {
            public int Shard { get; set; }

            public int Count { get; set; }

            public string Token { get; set; }

            // Returns the distance between the shards that accept the token, or 0 if none does.
            public int StrideIn(Dispatcher[] shards)
            {
                int count = Count > 0 ? Count : shards[0].Routing.Count;
                return Shard < count && shards.Length % count == 0 ? count : 0;
            }
        }
    }
}
