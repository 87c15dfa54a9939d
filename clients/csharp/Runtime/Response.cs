using System;
using System.Collections.Generic;

namespace GlobalState
{
    /// <summary>A response from either transport.</summary>
    public sealed class Response
    {
        private readonly Json headers;

        internal Response(int status, Json headers, Json body)
        {
            Status = status;
            this.headers = headers;
            Body = body;
        }

        public int Status { get; }

        /// <summary>Json.Null if there is no body, and a string if the body is not JSON.</summary>
        public Json Body { get; }

        /// <summary>Returns a header, or null. Names are case-insensitive.</summary>
        public string Header(string name)
        {
            if (headers.Members.TryGetValue(name, out Json exact))
                return exact.Text ?? exact.ToString();
            foreach (KeyValuePair<string, Json> header in headers.Members)
            {
                if (string.Equals(header.Key, name, StringComparison.OrdinalIgnoreCase))
                    return header.Value.Text ?? header.Value.ToString();
            }
            return null;
        }
    }

    /// <summary>The state of one aggregate.</summary>
    public class State
    {
        internal State(Json document, string etag = null)
        {
            Document = document;
            ETag = etag;
        }

        public string Type => Document["aggregateType"].Text;

        public string Id => Document["aggregateId"].Text;

        public long Version => Document["version"].Int64OrZero();

        /// <summary>The fields of the aggregate. Json.Null if the response or change has no state.</summary>
        /// <exception cref="InvalidOperationException">StateOmitted is true.</exception>
        public Json Value => !StateOmitted ? Document["state"] : throw new InvalidOperationException(
            "The write succeeded, but omitted its large state. Use CallOptions.ReturnState().");

        /// <summary>True if the write only scored or appended, and the state exceeds 64 KiB.</summary>
        public bool StateOmitted => Document["stateOmitted"].IsTrue;

        /// <summary>The value for the header Base-Version or If-Match. Null in lists and live queries.</summary>
        public string ETag { get; }

        /// <summary>True if the name in Patch.Once was already used, so that nothing was written.</summary>
        public bool AlreadyApplied { get; internal set; }

        /// <summary>The whole document, including vectorClock, conflicts and rights.</summary>
        public Json Document { get; }
    }

    /// <summary>The response to a successful call of an action.</summary>
    public sealed class ActionReply
    {
        internal ActionReply(Response response)
        {
            Document = response.Body;
            Replayed = response.Header("Idempotency-Replayed") == "true";
        }

        /// <summary>What the function returned. Json.Null if it returned nothing, or if ResultGone is true.</summary>
        public Json Result => Document["result"];

        /// <summary>Null if the call wrote nothing.</summary>
        public string EventId => Document["eventId"].Text;

        /// <summary>True if an earlier attempt was applied, but this region no longer has its result.</summary>
        public bool ResultGone => Document["resultGone"].IsTrue;

        /// <summary>True if the response is that of an earlier attempt with the same idempotency key.</summary>
        public bool Replayed { get; }

        /// <summary>The event that a dry run would have written, or Json.Null.</summary>
        public Json Event => Document["event"];

        public Json Document { get; }
    }

    /// <summary>One page of a list of states.</summary>
    public sealed class StatePage
    {
        internal StatePage(IReadOnlyList<State> items, string next)
        {
            Items = items;
            Next = next;
        }

        public IReadOnlyList<State> Items { get; }

        /// <summary>The query parameter "cursor" for the next page, or null on the last page.</summary>
        public string Next { get; }
    }
}
