using System;

namespace GlobalState
{
    /// <summary>The rules for overloaded regions (specification, section 16). A region is given by its index.</summary>
    internal sealed class Load
    {
        private const int LingerMs = 3000; // Longer than any backoff, so that one call's retries are one overload.
        private const int JudgeMs = 5000; // By then, the first attempts have ended, and show the region's speed.
        private const int BurstMs = 1000, Budget = 10, RegainMs = 500, LeaveMs = 10000, StayMs = 30000;
        private readonly object gate = new object();
        private readonly Overload[] overloads;
        private long asksAt, fullAt; // At fullAt, the budget of retries is full again.
        private int turn;
        private volatile int preferred;

        public Load(int regions) => overloads = new Overload[regions];

        public int Preferred => preferred;

        public bool IsOverloaded(int region)
        {
            lock (gate)
                return Timing.Now < overloads[region].Until;
        }

        /// <summary>Begins or extends the region's overload after a load rejection.</summary>
        public void Note(int region, long delayMs)
        {
            lock (gate)
            {
                long now = Timing.Now;
                ref Overload overload = ref overloads[region];
                if (overload.Until <= now)
                {
                    overload = new Overload { Since = now };
                    asksAt = Math.Max(asksAt, now + Timing.Jittered(LeaveMs));
                }
                overload.Until = Math.Max(overload.Until, now + delayMs + LingerMs);
            }
        }

        /// <summary>Adds a call to the region's backlog, which may make the overload hopeless.</summary>
        public void Join(int region, bool reads, long began, long deadline)
        {
            lock (gate)
            {
                ref Overload overload = ref overloads[region];
                overload.Backlog++;
                overload.Burst += began < overload.Since + BurstMs ? 1 : 0;
                overload.PatienceMs = Math.Max(overload.PatienceMs, Timing.Until(deadline));
                overload.HasReads |= reads;
                long age = Timing.Now - overload.Since;
                overload.IsHopeless |= age >= JudgeMs && overload.Backlog > 2 * overload.Burst &&
                    3 * overload.Backlog * age > 2 * (overload.Served + Budget) * overload.PatienceMs;
            }
        }

        /// <summary>Records a final response.</summary>
        public void Serve(int region, bool reads, bool isBacklog)
        {
            lock (gate)
            {
                ref Overload overload = ref overloads[region];
                if (overload.IsHopeless || (reads && !overload.HasReads))
                    return;
                overload.Served++;
                overload.Backlog -= isBacklog && overload.Backlog > 0 ? 1 : 0;
                overload.Tokens = Math.Min(overload.Tokens + 2, overload.Backlog);
            }
        }

        /// <summary>Returns false if a retry after a load rejection must wait, or end if that is hopeless.</summary>
        public bool TakeToken(int region, out bool isHopeless)
        {
            lock (gate)
            {
                ref Overload overload = ref overloads[region];
                long now = Timing.Now, later = Math.Max(fullAt, now) + RegainMs;
                isHopeless = overload.IsHopeless;
                if (overload.Until <= now)
                    return true;
                if (overload.Tokens > 0)
                {
                    overload.Tokens--;
                    return true;
                }
                if (later <= now + (Budget * RegainMs))
                {
                    fullAt = later;
                    return true;
                }
                overload.Until = Math.Max(overload.Until, now + LingerMs);
                return false;
            }
        }

        /// <summary>Returns the region to ask for room, or null, after an attempt where new calls go.</summary>
        public int? Candidate(int region, bool isRejected)
        {
            lock (gate)
            {
                int count = isRejected ? overloads.Length : preferred;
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

        private struct Overload
        {
            public long Since, Until, Backlog, Served, Tokens;
            public long PatienceMs; // The longest time that a call had left when it joined the backlog.
            public long Burst; // The calls of its first second that have joined the backlog.
            public bool HasReads, IsHopeless;
        }
    }
}
