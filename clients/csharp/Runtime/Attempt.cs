using System;
using System.Globalization;

namespace GlobalState
{
    internal enum Outcome { Final, NotApplied, Uncertain }

    /// <summary>The result of sending a call to one region once (specification, section 3).</summary>
    internal sealed class Attempt
    {
        public const int TimeoutMs = 5000;

        /// <summary>An attempt without a response.</summary>
        public Attempt(Outcome outcome, Exception error, bool suspends)
        {
            Outcome = outcome;
            Error = error;
            Suspends = suspends;
        }

        public Attempt(Response response)
        {
            Response = response;
            if (response.Status < 400)
                return;
            Problem = new ProblemException(response.Status, response.Body);
            Error = Problem;
            Outcome = Classify(Problem, out bool suspends);
            IsLoad = Problem.Code == "overloaded" && response.Body["load"].IsTrue;
            Suspends = suspends && !IsLoad;
            string retryAfter = response.Header("Retry-After");
            if (int.TryParse(retryAfter, NumberStyles.None, CultureInfo.InvariantCulture, out int seconds))
                RetryAfterMs = seconds * 1000L;
            if (IsLoad && response.Body["retryAfterMs"].Int64OrZero() > 0)
                RetryAfterMs = Math.Min(response.Body["retryAfterMs"].Int64OrZero(), int.MaxValue);
        }

        public Outcome Outcome { get; }

        public bool Suspends { get; }

        /// <summary>True for a load rejection.</summary>
        public bool IsLoad { get; }

        public long RetryAfterMs { get; }

        /// <summary>True if the causal token covered lost writes, and was replaced.</summary>
        public bool IsRepaired { get; set; }

        public Response Response { get; }

        public ProblemException Problem { get; }

        /// <summary>Null after a success.</summary>
        public Exception Error { get; }

        public static Outcome Classify(ProblemException problem, out bool suspends)
        {
            suspends = false;
            switch (problem.Code)
            {
                case "overloaded":
                case "starting":
                case "clock_wrong":
                case "store_unavailable":
                case "out_of_memory":
                case "request_timeout":
                case "region_retired":
                case "standby":
                case "draining":
                    suspends = true;
                    return Outcome.NotApplied;
                case "rate_limited":
                case "not_caught_up":
                case "wrong_region":
                    return Outcome.NotApplied;
                case "store_outcome_unknown":
                case "not_yet_stored":
                    return Outcome.Uncertain;
                default:
                    suspends = problem.Code == "shutting_down" || (problem.Code == null && problem.Status >= 500);
                    return suspends ? Outcome.Uncertain
                        : problem.Problem["failover"].Text == "pending" ? Outcome.NotApplied : Outcome.Final;
            }
        }
    }
}
