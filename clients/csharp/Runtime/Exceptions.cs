using System;

namespace GlobalState
{
    /// <summary>The base class of the three ways in which a call can fail.</summary>
    public abstract class GlobalStateException : Exception
    {
        protected GlobalStateException(string message, Exception cause) : base(message, cause) { }
    }

    /// <summary>A region rejected the call. A write was not applied, unless the code is not_yet_stored.</summary>
    public sealed class ProblemException : GlobalStateException
    {
        internal ProblemException(int status, Json problem)
            : base($"{status} {problem["code"].Text}: {problem["detail"].Text ?? "no problem document"}", null)
        {
            Status = status;
            Problem = problem;
        }

        public int Status { get; }

        /// <summary>The problem code, such as "guard_failed". Null if the response came from a proxy.</summary>
        public string Code => Problem["code"].Text;

        /// <summary>The reason of ctx.reject, a failed Op.Require or insufficient_rights, otherwise null.</summary>
        public string Reason => Problem["reason"].Text;

        /// <summary>The whole problem document (RFC 9457).</summary>
        public Json Problem { get; }
    }

    /// <summary>The call got no response in time, and no region has applied it.</summary>
    public sealed class NotSentException : GlobalStateException
    {
        internal NotSentException(Exception cause) : base($"No region responded in time: {cause?.Message}", cause) { }
    }

    /// <summary>The write may have been applied. To find out, send it again with the same idempotency key.</summary>
    public sealed class UncertainException : GlobalStateException
    {
        internal UncertainException(string key, Exception cause)
            : base($"The write may have been applied: {cause?.Message}", cause) => IdempotencyKey = key;

        /// <summary>Null if the write had no key.</summary>
        public string IdempotencyKey { get; }
    }
}
