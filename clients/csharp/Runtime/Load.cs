using System;

namespace GlobalState
{
    /// <summary>The rules for overloaded regions (specification, section 16). A region is given by its index.</summary>
    internal sealed class Load
    {
        private const int LingerMs = 3000; // Longer than any backoff, so that one call's retries are one overload.
        private const int FreeRetriesMs = 2000, Budget = 10, RegainMs = 500, LeaveMs = 10000, StayMs = 30000;
        private readonly object gate = new object();
        private readonly long[] since, until;
        private long asksAt, fullAt; // At fullAt, the budget of retries is full again.
        private int turn;
        private volatile int preferred;

        public Load(int regions)
        {
            since = new long[regions];
            until = new long[regions];
        }

        public int Preferred => preferred;

        public bool IsOverloaded(int region)
        {
            lock (gate)
                return Timing.Now < until[region];
        }

        /// <summary>Begins or extends the region's overload after a load rejection.</summary>
        public void Note(int region, long delayMs)
        {
            lock (gate)
            {
                long now = Timing.Now;
                if (until[region] <= now)
                {
                    since[region] = now;
                    asksAt = Math.Max(asksAt, now + Timing.Jittered(LeaveMs));
                }
                until[region] = Math.Max(until[region], now + delayMs + LingerMs);
            }
        }

        /// <summary>Returns false if the budget allows no retry in the overloaded region.</summary>
        public bool TakeRetry(int region)
        {
            lock (gate)
            {
                long now = Timing.Now, later = Math.Max(fullAt, now) + RegainMs;
                if (now < since[region] + FreeRetriesMs)
                    return true;
                if (later > now + (Budget * RegainMs))
                    return false;
                fullAt = later;
                return true;
            }
        }

        /// <summary>Returns the region to ask for room, or null, after an attempt where new calls go.</summary>
        public int? Candidate(int region, bool isRejected)
        {
            lock (gate)
            {
                int count = isRejected ? until.Length : preferred;
                if (count == 0 || Timing.Now < asksAt)
                    return null;
                turn += turn % count == region ? 1 : 0;
                asksAt = Timing.Now + Timing.Jittered(isRejected ? LeaveMs : StayMs);
                int other = turn++ % count;
                return other == region ? (int?)null : other;
            }
        }

        /// <summary>Moves new calls to a region that has room.</summary>
        public void Prefer(int region)
        {
            lock (gate)
            {
                preferred = region;
                turn = 0;
                asksAt = Timing.Now + Timing.Jittered(StayMs);
            }
        }
    }
}
