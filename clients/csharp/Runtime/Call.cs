using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace GlobalState
{
    /// <summary>A request, and the properties of it that decide how it is retried (specification, section 2).</summary>
    internal sealed class Call
    {
        private const int MaxWaitMs = 3600 * 1000;
        private const int MaxWayBackMs = 1000;
        private const int MaxSocketBodyChars = 1 << 20; // The node closes a WebSocket after a message of over 4 MiB.
        private static readonly char[] Slash = { '/' };
        private static readonly HashSet<string> RepeatableOps = new HashSet<string>
        {
            "add", "remove", "unset", "max", "min", "observe", "reset", "enable", "disable", "require", "expire",
        };
        private string preferences;

        public Call(string method, string path, Json body, CallOptions options = null)
        {
            if (path == null || path.Length == 0 || path[0] != '/')
                throw new ArgumentException("The path must begin with a slash, as in /cluster.", nameof(path));
            Method = HeaderText(method, nameof(method)).ToUpperInvariant();
            Body = body?.ToString();
            Target = path;
            if (options != null)
                Apply(options);
            int question = Target.IndexOf('?', StringComparison.Ordinal);
            AddWait(Parameter("wait"));
            Classify(question < 0 ? Target : Target.Substring(0, question), body ?? Json.Null);
            if (!IsAction && options != null && (options.DryRun || options.Player != null))
                throw new ArgumentException("Player and DryRun apply only to CallActionAsync.", nameof(options));
            if (IsWorkerCall && body != null)
                WaitMs += body["waitMs"].Int64OrZero();
            WaitMs = Math.Max(0, Math.Min(WaitMs, MaxWaitMs));
        }

        public string Method { get; }

        /// <summary>The path with its query.</summary>
        public string Target { get; private set; }

        public string Body { get; }

        /// <summary>The application's headers except Prefer, or null.</summary>
        public Dictionary<string, string> Headers { get; private set; }

        public string Key { get; set; }

        /// <summary>The header Idempotency-Region, or null.</summary>
        public string RegionName { get; set; }

        /// <summary>True if the write has a key, and an earlier attempt is uncertain.</summary>
        public bool IsRetry { get; set; }

        public bool NeedsGeneratedKey { get; private set; }

        public TimeSpan? Timeout { get; set; }

        public long WaitMs { get; private set; }

        public bool IsRead { get; private set; }

        public bool IsRepeatable { get; private set; }

        /// <summary>True for POST /state/{type}, for which the node chooses the id.</summary>
        public bool Creates { get; private set; }

        public bool IsAction { get; private set; }

        /// <summary>True for a subscription's take and done.</summary>
        public bool IsWorkerCall { get; private set; }

        /// <summary>True if a successful response that is not JSON cannot have come from the node.</summary>
        public bool HasJsonResponse { get; private set; }

        public bool IsSocketRoute { get; private set; }

        /// <summary>The aggregate type that the call writes, if there is exactly one.</summary>
        public string Type { get; private set; }

        /// <summary>If set, the only region that the call may use.</summary>
        public Link Link { get; set; }

        /// <summary>True if the call asks for the number of shards.</summary>
        public bool Discovers { get; private set; }

        /// <summary>True if only the Idempotency-Region of the response counts.</summary>
        public bool AsksName { get; set; }

        /// <summary>The id that selects the shard of POST /events or POST /state/read.</summary>
        public string BodyId { get; set; } = "";

        public bool CanRetryIfUncertain => Key != null || IsWorkerCall || (Method != "POST" && Method != "PATCH");

        /// <summary>Returns a call that changes nothing and reads no aggregate.</summary>
        public static Call Probe() => new Call("POST", "/state/read", Json.Map().With("aggregates", Json.List()));

        public static Call AskRoom()
        {
            Call probe = Probe();
            probe.AsksName = true;
            probe.preferences = "room";
            return probe;
        }

        public static Call Discovery() => new Call("GET", "/health", null) { Discovers = true };

        public static string HeaderText(string text, string parameter)
        {
            foreach (char c in text ?? throw new ArgumentNullException(parameter))
            {
                if (c < ' ' || c > '~')
                    throw new ArgumentException("Headers and tokens must be printable ASCII.", parameter);
            }
            return text;
        }

        public static string Segment(string name)
        {
            if (string.IsNullOrEmpty(name) || name == "." || name == "..")
                throw new ArgumentException("A type, id or name must not be null, empty, \".\" or \"..\".");
            return "/" + Uri.EscapeDataString(name);
        }

        /// <summary>Returns the Prefer header of an attempt that times out at the deadline.</summary>
        public string Prefer(long deadline)
        {
            int left = Math.Max(1, Timing.Until(deadline)), ms = left - Math.Min(left / 5, MaxWayBackMs);
            return (string.IsNullOrEmpty(preferences) ? "" : preferences + ", ") + (IsRetry ? "retry, " : "") +
                "deadline=" + ms.ToString(CultureInfo.InvariantCulture);
        }

        /// <summary>Returns the last value of a query parameter, or null.</summary>
        public string Parameter(string name)
        {
            int question = Target.IndexOf('?', StringComparison.Ordinal);
            string found = question < 0 ? null : Target.Substring(question + 1).Split('&')
                .LastOrDefault(parameter => parameter.StartsWith(name + "=", StringComparison.Ordinal));
            return found == null ? null : Uri.UnescapeDataString(found.Substring(name.Length + 1));
        }

        private static bool IsRepeatableChange(Json change) =>
            change["once"].Text != null || (change["prefix"].IsNull && change["ops"].Items.All(IsRepeatableOp) &&
                change["changes"].Items.All(IsRepeatableChange) && change["events"].Items.All(IsRepeatableChange));

        // A set of a number, array or map may become an increment or an insertion, depending on the field's type.
        private static bool IsRepeatableOp(Json op)
        {
            JsonKind kind = op["value"].Kind;
            switch (op["op"].Text)
            {
                case null: return false;
                case "increment": return op["once"].Text != null;
                case "set": return kind == JsonKind.Text || kind == JsonKind.Boolean || kind == JsonKind.Null;
                default: return RepeatableOps.Contains(op["op"].Text);
            }
        }

        private void Apply(CallOptions options)
        {
            foreach (KeyValuePair<string, string> parameter in options.Parameters)
                AddParameter(parameter.Key, parameter.Value);
            if (options.Player != null)
                AddParameter("player", options.Player);
            if (options.DryRun)
                AddParameter("dryRun", "true");
            Headers = new Dictionary<string, string>(options.Headers, StringComparer.OrdinalIgnoreCase);
            if (Headers.ContainsKey("Authorization") || Headers.ContainsKey("Causal-Token"))
                throw new ArgumentException("Use the client's AccessToken and AddCausalToken instead of headers.");
            Headers.Remove("Prefer", out preferences);
            Headers.Remove("Idempotency-Key", out string header);
            string key = options.IdempotencyKey ?? header;
            Key = key == null ? null : HeaderText(key, nameof(options));
            Timeout = options.Timeout;
            AddWait(Headers.GetValueOrDefault("Wait"));
            AddWait(Headers.GetValueOrDefault("Causal-Wait"));
        }

        private void AddParameter(string name, string value) =>
            Target += (Target.Contains('?', StringComparison.Ordinal) ? "&" : "?") +
                Uri.EscapeDataString(name) + "=" + Uri.EscapeDataString(value);

        private void AddWait(string text) =>
            WaitMs += int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int ms) ? ms : 0;

        private void Classify(string path, Json body)
        {
            string[] parts = path.Split(Slash);
            bool post = Method == "POST";
            bool state = parts[1] == "state" && parts.Length > 2;
            bool events = post && path == "/events";
            IsAction = post && parts.Length == 3 && parts[1] == "actions";
            IsRead = Method == "GET" || Method == "HEAD" || (IsAction && Parameter("dryRun") == "true") ||
                (post && (path == "/state/read" || path == "/stream/ticket"));
            Creates = post && state && parts.Length == 3 && !IsRead;
            IsWorkerCall = post && parts.Length == 4 && parts[1] == "subscriptions" &&
                (parts[3] == "take" || parts[3] == "done");
            IsRepeatable = (events || (state && Method == "PATCH")) && IsRepeatableChange(body);
            HasJsonResponse = Method != "HEAD" &&
                (events || IsAction || IsWorkerCall || (state && (parts.Length <= 4 || parts[4] == "entries")));
            // Only HTTP can cancel a waiting take, which would otherwise lease events to a stopped worker.
            IsSocketRoute = HasJsonResponse && (Body == null || Body.Length <= MaxSocketBodyChars) &&
                !(IsWorkerCall && body["waitMs"].Int64OrZero() > 0);
            Type = state ? parts[2] : IsAction ? null : body["aggregateType"].Text;
            NeedsGeneratedKey = Key == null && !IsRead && (state || events || IsAction);
            if (Key?.Length == 0)
                Key = null;
        }
    }
}
