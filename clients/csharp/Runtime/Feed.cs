using System;
using System.Collections.Generic;
using System.Globalization;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>The messages that one live query has received on a LiveSocket, whose lock protects the feed.</summary>
    internal sealed class Feed
    {
        private const int FullMessages = 16, FullBytes = 1 << 20;
        private static long count;
        private readonly Queue<KeyValuePair<Json, int>> backlog = new Queue<KeyValuePair<Json, int>>();
        private long bytes;

        public Feed(int selectors, SynchronizationContext context)
        {
            Selectors = selectors;
            Context = context;
        }

        public string Id { get; } = Interlocked.Increment(ref count).ToString(CultureInfo.InvariantCulture);

        public int Selectors { get; }

        public SynchronizationContext Context { get; }

        /// <summary>Raised when a message arrives or the feed ends.</summary>
        public Signal Changed { get; } = new Signal();

        public bool IsFull => backlog.Count >= FullMessages && bytes >= FullBytes;

        public bool HasEnded { get; private set; }

        /// <summary>Why the connection ended, or null if only this feed was unsubscribed.</summary>
        public Exception Failure { get; private set; }

        public void Add(Json message, int size)
        {
            backlog.Enqueue(new KeyValuePair<Json, int>(message, size));
            bytes += size;
            Changed.Raise();
        }

        /// <summary>Returns null if the backlog is empty.</summary>
        public Json Take()
        {
            backlog.TryDequeue(out KeyValuePair<Json, int> oldest);
            bytes -= oldest.Value;
            return oldest.Key;
        }

        public void End(Exception failure)
        {
            HasEnded = true;
            Failure = failure;
            Changed.Raise();
        }
    }

    /// <summary>An asynchronous condition variable. Use it while holding a lock, and await outside the lock.</summary>
    internal sealed class Signal
    {
        private TaskCompletionSource<bool> next;

        public Task Next() =>
            (next = next ?? new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        public void Raise()
        {
            next?.SetResult(true);
            next = null;
        }
    }
}
