using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Threading;

namespace GlobalState
{
    /// <summary>Determines the shard of a call or live query (specification, section 10).</summary>
    internal sealed class Routing
    {
        public const int MaxShards = 64;
        private int turn = Guid.NewGuid().GetHashCode();

        /// <summary>The count is 0 without shards.</summary>
        public Routing(int count) => Count = count;

        public int Count { get; }

        public static ProblemException Problem(int status, string code, string detail) =>
            new ProblemException(status, Json.Map().With("status", status).With("code", code).With("detail", detail));

        public static ProblemException ShardRequired() => Problem(400, "shard_required",
            "no aggregate or player determines the shard of this call: use EachShardAsync or client.Shard(0)");

        /// <summary>
        /// Returns the player id of an access token, or null for a server's or a malformed token. The token is not
        /// verified, because the id only selects a shard (specification, rule 13.6).
        /// </summary>
        public static string PlayerOfToken(string token)
        {
            string payload = (token?.Split('.').ElementAtOrDefault(1) ?? "").Replace('-', '+').Replace('_', '/');
            try
            {
                byte[] bytes = Convert.FromBase64String(payload.PadRight((payload.Length + 3) / 4 * 4, '='));
                Json claims = Json.Parse(Encoding.UTF8.GetString(bytes));
                string subject = claims["sub"].Text, scopes = claims["scope"].Text ?? "";
                bool isServer = scopes.Split(' ').Any(scope => scope == "admin" || scope == "events:write");
                return isServer || string.IsNullOrEmpty(subject) ? null : GlobalStateClient.PlayerIdOf(subject);
            }
            catch (FormatException)
            {
                return null;
            }
        }

        public static string FirstId(Json body) => IdsIn(body ?? Json.Null).FirstOrDefault(id => id != null) ?? "";

        public int OfId(string id)
        {
            int separator = id.IndexOf("::", StringComparison.Ordinal);
            return OfKey(separator < 0 ? id : id.Substring(0, separator));
        }

        /// <summary>Returns the CRC-32 of the whole text, modulo the count. .NET Standard has no CRC-32.</summary>
        public int OfKey(string text)
        {
            uint crc = uint.MaxValue;
            foreach (byte next in Encoding.UTF8.GetBytes(text))
            {
                crc ^= next;
                for (int bit = 0; bit < 8; bit++)
                    crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0xedb88320 : 0);
            }
            return Count == 0 ? 0 : (int)(~crc % (uint)Count);
        }

        /// <summary>Returns null if the call names no aggregate.</summary>
        public int? OfCall(Call call)
        {
            string[] target = call.Target.Split('?', 2), parts = target[0].Split('/');
            if (call.IsAction && call.Parameter("player") is string player)
                return OfId(player);
            if (target[0] == "/me")
                return 0;
            if (call.Method == "POST" && (target[0] == "/events" || target[0] == "/state/read"))
                return OfId(call.BodyId);
            if (parts.Length > 3 &&
                (parts[1] == "state" || parts[1] == "events" || parts[1] == "public" || parts[1] == "timers"))
                return OfId(Uri.UnescapeDataString(parts[3]));
            if (target[0] == "/events" || target[0] == "/timers" || target[0] == "/violations")
                return string.IsNullOrEmpty(call.Parameter("id")) ? (int?)null : OfId(call.Parameter("id"));
            if (!call.Creates)
                return parts.Length == 3 && parts[1] == "state" ? OfPrefix(call.Parameter("prefix")) : null;
            // Without a key of the application, any shard will do: its dispatcher generates a key that belongs to it.
            return OfPrefix(call.Parameter("prefix")) ??
                (call.Key != null ? OfKey(call.Key) : (Interlocked.Increment(ref turn) & int.MaxValue) % Count);
        }

        /// <summary>Throws ProblemException unless the selectors determine exactly one shard.</summary>
        public int OfSelectors(Json selectors)
        {
            var shards = new HashSet<int?>(selectors.Items.Select(selector =>
                selector["id"].Text is string id && id != "*" ? OfId(id) : OfPrefix(selector["prefix"].Text)));
            if (shards.Count == 0 || shards.Contains(null))
                throw ShardRequired();
            return shards.Count == 1 ? shards.First().Value : throw Problem(422, "cross_shard",
                "the live query selects aggregates of several shards: start one query for each shard");
        }

        private static bool HasTag(string prefix) => prefix != null && prefix.Contains("::", StringComparison.Ordinal);

        private static IEnumerable<string> IdsIn(Json body) =>
            body["aggregates"].Items.Select(aggregate => aggregate["id"].Text).Prepend(body["aggregateId"].Text)
                .Append(HasTag(body["prefix"].Text) ? body["prefix"].Text : null)
                .Concat(body["changes"].Items.Concat(body["events"].Items).SelectMany(IdsIn));

        private int? OfPrefix(string prefix) => HasTag(prefix) ? OfId(prefix) : (int?)null;
    }
}
