using System;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>A monotonic clock, backoff delays and time limits, all in milliseconds.</summary>
    internal static class Timing
    {
        private static readonly Stopwatch Clock = Stopwatch.StartNew();
        private static readonly Random Jitter = new Random(Guid.NewGuid().GetHashCode());

        public static long Now => Clock.ElapsedMilliseconds;

        public static int Until(long deadline) => (int)Math.Max(0, Math.Min(deadline - Now, int.MaxValue));

        /// <summary>Returns the delay before a retry. The first retry has the number 0.</summary>
        public static int Backoff(int retry) => Jittered(Math.Min(50 << Math.Min(retry, 6), 2000));

        public static int Jittered(int longest)
        {
            lock (Jitter)
                return Jitter.Next(longest / 2, longest + 1);
        }

        /// <summary>Returns true if the task ends before the deadline and before cancellation. Never throws.</summary>
        public static async Task<bool> EndsBy(Task task, long deadline, CancellationToken cancel)
        {
            if (task.IsCompleted)
                return true;
            using (var timer = CancellationTokenSource.CreateLinkedTokenSource(cancel))
            {
                await Task.WhenAny(task, Task.Delay(Until(deadline), timer.Token)).ConfigureAwait(false);
                timer.Cancel();
            }
            if (task.IsCompleted)
                return true;
            Abandon(task);
            return false;
        }

        /// <summary>Lets a task run on, and discards its exception.</summary>
        public static void Abandon(Task task) => task.ContinueWith(ended => ended.Exception, CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    /// <summary>
    /// Delays new WebSockets after the node has closed one in favor of another of the same player. A successful
    /// connection does not reset the delay, because the player's clients would otherwise replace each other endlessly.
    /// </summary>
    internal sealed class Replacements
    {
        private const int MemoryMs = 5 * 60 * 1000;
        private readonly object gate = new object();
        private long end;
        private int count;

        public int DelayMs => Timing.Until(Interlocked.Read(ref end));

        public void Record()
        {
            lock (gate)
            {
                count = Timing.Now - end > MemoryMs ? 0 : Math.Min(count, 5);
                Interlocked.Exchange(ref end, Timing.Now + Timing.Jittered(Math.Min(1000 << count++, 30000)));
            }
        }
    }

    /// <summary>The time for which an address is avoided after failures (specification, rule 1.2).</summary>
    internal sealed class Suspension
    {
        private readonly object gate = new object();
        private long end;
        private int failures;

        public long End => Interlocked.Read(ref end);

        public bool IsActive => End > Timing.Now;

        public void Begin(long retryAfterMs = 0)
        {
            lock (gate)
            {
                // Concurrent calls fail together, and count as one failure.
                if (retryAfterMs == 0 && IsActive)
                    return;
                long ms = retryAfterMs > 0 ? retryAfterMs : Math.Min(250 << failures, 30000);
                failures = Math.Min(failures + 1, 7);
                Interlocked.Exchange(ref end, Timing.Now + ms);
            }
        }

        public void Clear()
        {
            lock (gate)
            {
                failures = 0;
                Interlocked.Exchange(ref end, 0);
            }
        }
    }
}
