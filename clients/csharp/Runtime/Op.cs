using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Linq;

namespace GlobalState
{
    /// <summary>One operation on a field. A path is a JSON Pointer, such as "/stats/wins".</summary>
    public sealed class Op
    {
        private readonly Json json;

        private Op(string name, string path) => json = Json.Map().With("op", name).WithOptional("path", path);

        /// <summary>Builds a path from any names: Op.Path("members", "a/b") is "/members/a~1b".</summary>
        public static string Path(params string[] names) => string.Concat(names.Select(name =>
            "/" + (name ?? throw new ArgumentNullException(nameof(names)))
                .Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal)));

        public static Op Set(string path, Json value) => new Op("set", path).With("value", value);

        /// <summary>Removes a field. A bounded counter that is above its bound requires force.</summary>
        public static Op Unset(string path, bool force = false) =>
            force ? new Op("unset", path).With("force", true) : new Op("unset", path);

        /// <summary>Adds to a counter. With a name in once, the counter applies the increment only once.</summary>
        public static Op Increment(string path, long by, string once = null) =>
            new Op("increment", path).With("by", by).Optional("once", once);

        /// <summary>Adds an element to a set.</summary>
        public static Op Add(string path, Json value) => new Op("add", path).With("value", value);

        /// <summary>Removes an element from a set, or a member from a leaderboard.</summary>
        public static Op Remove(string path, Json value) => new Op("remove", path).With("value", value);

        /// <summary>Keeps the largest number that was ever written to the field.</summary>
        public static Op Max(string path, Json number) => new Op("max", path).With("by", number);

        /// <summary>Keeps the smallest number that was ever written to the field.</summary>
        public static Op Min(string path, Json number) => new Op("min", path).With("by", number);

        public static Op Enable(string path) => new Op("enable", path);

        public static Op Disable(string path) => new Op("disable", path);

        /// <summary>Adds a value to an estimate of the number of distinct values.</summary>
        public static Op Observe(string path, Json value) => new Op("observe", path).With("value", value);

        /// <summary>Sets the score of a leaderboard member.</summary>
        public static Op ScoreTo(string path, string member, long score) => Score(path, member).With("to", score);

        /// <summary>Adds to the score of a leaderboard member.</summary>
        public static Op ScoreBy(string path, string member, long by) => Score(path, member).With("by", by);

        /// <summary>Keeps the greater of the member's score and this score.</summary>
        public static Op ScoreMax(string path, string member, long score) => Score(path, member).With("max", score);

        /// <summary>Keeps the smaller of the member's score and this score.</summary>
        public static Op ScoreMin(string path, string member, long score) => Score(path, member).With("min", score);

        /// <summary>Makes this score fail with wrong_season unless the leaderboard is in that season.</summary>
        public Op InSeason(long season) => With("season", season);

        /// <summary>Permanently removes a member from an ended season of a leaderboard.</summary>
        public static Op Strike(string path, string member, long season) =>
            new Op("strike", path).With("member", member).With("season", season);

        /// <summary>Starts a new, empty season of a leaderboard.</summary>
        public static Op Reset(string path, long season) => new Op("reset", path).With("season", season);

        /// <summary>Appends to a log. With keep, the log drops all but that number of its newest entries.</summary>
        public static Op Append(string path, Json value, long? keep = null) =>
            new Op("append", path).With("value", value).Optional("keep", keep);

        public static Op AppendRange(string path, IEnumerable<Json> values, long? keep = null) =>
            new Op("append", path).With("values", Json.List(values)).Optional("keep", keep);

        /// <summary>Inserts into a list at a zero-based index.</summary>
        public static Op Insert(string path, long index, Json value) =>
            new Op("insert", path).With("index", index).With("value", value);

        public static Op InsertRange(string path, long index, IEnumerable<Json> values) =>
            new Op("insert", path).With("index", index).With("values", Json.List(values));

        /// <summary>Deletes elements from a list or log.</summary>
        public static Op Delete(string path, long index, long count = 1) =>
            new Op("delete", path).With("index", index).With("count", count);

        /// <summary>Replaces the value of a log entry. The write fails if the entry does not exist.</summary>
        public static Op UpdateEntry(string path, string id, Json value) =>
            new Op("update", path).With("id", id).With("value", value);

        /// <summary>Deletes an entry of a log or list. The write fails if the entry does not exist.</summary>
        public static Op DeleteEntry(string path, string id) => new Op("delete", path).With("id", id);

        /// <summary>Creates an empty field of a type such as "bounded_counter", unless the field exists.</summary>
        public static Op Create(string path, string type, long? bound = null, long? initial = null) =>
            new Op("create", path).With("type", type).Optional("bound", bound).Optional("initial", initial);

        /// <summary>Transfers rights of a bounded counter to another region.</summary>
        public static Op Transfer(string path, string region, long by) =>
            new Op("transfer", path).With("to", region).With("by", by);

        /// <summary>
        /// Rejects the whole change with guard_failed unless all given conditions hold. The problem repeats the reason.
        /// To compare with JSON's null, pass Json.Null.
        /// </summary>
        public static Op Require(string path, Json min = null, Json max = null, Json equals = null,
            bool? exists = null, Json contains = null, string reason = null)
        {
            Op op = new Op("require", path).Optional("min", min).Optional("max", max).Optional("reason", reason);
            if (exists.HasValue)
                op.With("exists", exists.Value);
            if (contains != null)
                op.With("contains", contains);
            return equals == null ? op : op.With("equals", equals);
        }

        /// <summary>Schedules the deletion of the aggregate. The delay is rounded up to whole seconds.</summary>
        public static Op ExpireIn(TimeSpan delay) =>
            new Op("expire", null).With("inSeconds", (long)Math.Ceiling(delay.TotalSeconds));

        /// <summary>Schedules the deletion of the aggregate. Null cancels the deletion.</summary>
        public static Op ExpireAt(DateTimeOffset? time) => new Op("expire", null).With(
            "at", time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));

        public Json ToJson() => json;

        private static Op Score(string path, string member) => new Op("score", path).With("member", member);

        private Op With(string name, Json value)
        {
            json[name] = value;
            return this;
        }

        private Op Optional(string name, long? value) => value.HasValue ? With(name, value.Value) : this;

        private Op Optional(string name, Json value) => value == null || value.IsNull ? this : With(name, value);
    }

    /// <summary>Operations that change one aggregate atomically.</summary>
    public sealed class Patch
    {
        private readonly Op[] ops;

        public Patch(params Op[] ops) => this.ops = ops ?? throw new ArgumentNullException(nameof(ops));

        /// <summary>Names the whole change, so that the aggregate accepts it only once.</summary>
        public string Once { get; set; }

        public string EventType { get; set; }

        public Json Data { get; set; }

        public Json Metadata { get; set; }

        public long? ExpectedVersion { get; set; }

        public static implicit operator Patch(Op op) => new Patch(op);

        public Json ToJson()
        {
            Json json = Json.Map().With("ops", Json.List(ops.Select(op => op.ToJson())));
            if (ExpectedVersion.HasValue)
                json["expectedVersion"] = ExpectedVersion.Value;
            return json.WithOptional("once", Once).WithOptional("eventType", EventType)
                .WithOptional("data", Data).WithOptional("metadata", Metadata);
        }

        /// <summary>Returns an event for PostEventsAsync, or an item for the member "changes" of an event.</summary>
        public Json For(string type, string id) => ToJson().With("aggregateType", type).With("aggregateId", id);

        /// <summary>Like For, but for a new aggregate. The node chooses an id that begins with the prefix.</summary>
        [SuppressMessage("Naming", "CA1711", Justification = "The aggregate is new, not the method.")]
        public Json ForNew(string type, string prefix = "") =>
            ToJson().With("aggregateType", type).With("prefix", prefix);
    }
}
