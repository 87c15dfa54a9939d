using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>The causal tokens that no later token is known to cover (specification, section 4).</summary>
    internal sealed class CausalTokens
    {
        private const int MaxTokens = 4096; // Limits only Add. Responses add at most one token per call in progress.
        private readonly List<Entry> entries = new List<Entry>();
        private long count, reported;
        private ProblemException loss;

        public string Newest
        {
            get
            {
                lock (entries)
                    return entries.Count == 0 ? null : entries[entries.Count - 1].Token;
            }
        }

        /// <summary>The number of tokens received so far. Read it before sending a request.</summary>
        public long Mark
        {
            get
            {
                lock (entries)
                    return count;
            }
        }

        public void Add(string token)
        {
            lock (entries)
            {
                entries.RemoveAll(entry => entry.Link == null && entry.Token == token);
                if (entries.Count >= MaxTokens)
                    throw new InvalidOperationException("4,096 causal tokens are unused. Make a call first.");
                entries.Add(new Entry { Token = token, Number = ++count });
            }
        }

        /// <summary>Starts with the tokens of the shard that was split. The links are the successor's.</summary>
        public void Inherit(CausalTokens predecessor, Link[] links)
        {
            lock (predecessor.entries)
            {
                foreach (Entry entry in predecessor.entries)
                {
                    Link link = entry.Link == null ? null : links[entry.Link.Index];
                    entries.Add(new Entry { Token = entry.Token, Link = link, Number = ++count });
                }
            }
        }

        public void Clear()
        {
            lock (entries)
            {
                entries.Clear();
                loss = null;
            }
        }

        /// <summary>Replaces a token that covers lost writes with the rest of it. False for other problems.</summary>
        public bool Repair(string token, ProblemException problem)
        {
            string rest = problem?.Code == "causal_token_lost" ? problem.Problem["causalToken"].Text : null;
            if (token == null || string.IsNullOrEmpty(rest) || rest == token || rest.Any(char.IsControl))
                return false;
            lock (entries)
            {
                foreach (Entry entry in entries.FindAll(each => each.Token == token))
                {
                    entry.Token = rest;
                    entry.Link = null;
                    loss = entry.Number > reported ? problem : loss;
                }
            }
            return true;
        }

        /// <summary>Throws the problem that reports lost writes. The report covers all tokens so far.</summary>
        public void ThrowLoss()
        {
            lock (entries)
            {
                ProblemException problem = loss;
                if (problem == null)
                    return;
                loss = null;
                reported = count;
                throw problem;
            }
        }

        /// <summary>Returns the tokens that came from elsewhere, oldest first, or null if there are none.</summary>
        public List<Entry> ForeignTo(Link link)
        {
            List<Entry> foreign = null;
            lock (entries)
            {
                foreach (Entry entry in entries)
                {
                    if (entry.Link != link)
                        (foreign = foreign ?? new List<Entry>()).Add(entry);
                }
            }
            return foreign;
        }

        public void Record(Link link, long mark, Entry carried, Response response)
        {
            string token = response?.Header("Causal-Token");
            if (string.IsNullOrEmpty(token))
                return;
            Entry covered = response.Status < 400 ? carried : null;
            lock (entries)
            {
                entries.RemoveAll(entry =>
                    entry == covered || (entry.Link == link && (entry.Number <= mark || entry.Token == token)));
                entries.Add(new Entry { Token = token, Link = link, Number = ++count });
            }
        }

        internal sealed class Entry
        {
            private readonly object gate = new object();
            private Link deliveredTo;
            private Task<Attempt> delivery;

            public string Token { get; set; }

            public Link Link { get; set; }

            public long Number { get; set; }

            /// <summary>Sends the token to a region. Concurrent calls share one request.</summary>
            public Task<Attempt> Deliver(Link link, Func<Entry, Task<Attempt>> send)
            {
                lock (gate)
                {
                    if (deliveredTo != link || (delivery.IsCompleted && delivery.Result.Error != null))
                    {
                        deliveredTo = link;
                        delivery = send(this);
                    }
                    return delivery;
                }
            }
        }
    }
}
