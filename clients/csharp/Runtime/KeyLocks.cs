using System;
using System.Collections.Concurrent;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>Makes writes with the same idempotency key take turns (specification, rule 3.6).</summary>
    internal sealed class KeyLocks
    {
        private readonly ConcurrentDictionary<string, TaskCompletionSource<bool>> held =
            new ConcurrentDictionary<string, TaskCompletionSource<bool>>();

        public bool IsHeld(string key) => held.ContainsKey(key);

        /// <summary>Throws UncertainException if another call still holds the key at the deadline.</summary>
        public async Task AcquireAsync(string key, long deadline, CancellationToken cancel)
        {
            var own = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            for (var holder = held.GetOrAdd(key, own); holder != own; holder = held.GetOrAdd(key, own))
            {
                if (await Timing.EndsBy(holder.Task, deadline, cancel).ConfigureAwait(false))
                    continue;
                cancel.ThrowIfCancellationRequested();
                throw new UncertainException(key, new TimeoutException("Another call with this key is in progress."));
            }
        }

        public void Release(string key)
        {
            if (held.TryRemove(key, out TaskCompletionSource<bool> holder))
                holder.SetResult(true);
        }
    }
}
