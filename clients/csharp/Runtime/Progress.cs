using System;
using System.Collections.Generic;
using System.Threading;

namespace GlobalState
{
    /// <summary>What the attempts of one call have established (specification, rules 3.2 and 3.4).</summary>
    internal sealed class Progress
    {
        private const int AsksAfterMs = 1000; // Most uncertain writes are settled earlier, in their own region.
        private readonly Call call;
        private long asksAt = Timing.Now + AsksAfterMs;
        private HashSet<int> uncertain; // The regions that may have applied the write.
        private ProblemException lastProblem;
        private Exception lastError;
        private int misses; // The responses with the code wrong_region.

        public Progress(Call call, TimeSpan timeout)
        {
            this.call = call;
            Deadline = Timing.Now + (long)timeout.TotalMilliseconds + call.WaitMs;
            Pinned = call.Link;
        }

        public long Deadline { get; }

        public SynchronizationContext Context { get; set; } = SynchronizationContext.Current;

        /// <summary>When the call began or last got an answer about the heir. It uses only later answers.</summary>
        public long AnsweredAt { get; set; } = Timing.Now;

        /// <summary>The access token of the latest attempt.</summary>
        public Credential Credential { get; set; }

        /// <summary>False if the latest response belongs to a request that only delivered a causal token.</summary>
        public bool WasCallSent { get; set; }

        /// <summary>If set, the only region that further attempts may use.</summary>
        public Link Pinned { get; private set; }

        public bool IsUncertain => uncertain?.Count > 0;

        /// <summary>
        /// True if the next attempt names the region that is now at its address. A write that took every new name would
        /// never meet it behind a balancer that alternates between regions.
        /// </summary>
        public bool TakesName =>
            call.Key != null && !call.IsRead && !call.IsRepeatable && !IsUncertain && (misses & (misses - 1)) == 0;

        /// <summary>True if the next attempt first asks the other regions for the heir of the pinned one.</summary>
        public bool AsksForHeir => IsUncertain && call.RegionName != null && call.Link == null && Timing.Now >= asksAt;

        public int[] UncertainIn => new List<int>(uncertain).ToArray();

        /// <summary>Continues an earlier call with the same key.</summary>
        public void Resume(Link pinned, IEnumerable<int> uncertainIn)
        {
            Pinned = pinned;
            uncertain = new HashSet<int>(uncertainIn);
            asksAt = 0;
        }

        private void MarkUncertain(Link link)
        {
            Pinned = call.IsRepeatable || IsUncertain ? Pinned : link;
            (uncertain = uncertain ?? new HashSet<int>()).Add(link.Index);
        }

        public void Record(Link link, Attempt attempt, bool isHeir)
        {
            ProblemException problem = attempt.Problem;
            lastError = attempt.Error;
            if (problem?.Code == "wrong_region")
                misses++;
            if (problem != null && (problem.Code != null || attempt.Outcome == Outcome.Final))
                lastProblem = problem;
            if (attempt.Outcome == Outcome.Uncertain && !call.IsRead)
                MarkUncertain(link);
            else if (attempt.Error == null)
                uncertain = null;
            else if (attempt.Outcome == Outcome.Final && WasCallSent && problem.Code != null &&
                FollowsLookup(problem) && !Handshake.IsMisrouted(problem) && problem.Code != "cross_shard")
                uncertain?.RemoveWhere(index => isHeir || index == link.Index);
        }

        /// <summary>Returns the outcome after a final error response.</summary>
        public Exception Rejection() => IsUncertain ? new UncertainException(call.Key, lastError) : lastError;

        /// <summary>Returns the outcome when no further attempt is possible.</summary>
        public Exception Failure()
        {
            if (IsUncertain && lastProblem?.Code != "not_yet_stored")
                return new UncertainException(call.Key, lastError);
            return (Exception)lastProblem ?? new NotSentException(lastError);
        }

        // True if the region looked up the key before it rejected the call (specification, rules 3.4 and 13.4).
        private bool FollowsLookup(ProblemException problem) => !call.IsAction
            ? !Handshake.IsDenial(problem) && problem.Status < 500
            : (problem.Status == 422 && problem.Code != "too_large") || problem.Code == "insufficient_rights" ||
                problem.Code == "wrong_season" || problem.Code == "erased";
    }
}
