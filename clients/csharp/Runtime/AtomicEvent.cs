using System;
using System.Collections.Generic;

namespace GlobalState
{
    /// <summary>An event that changes several aggregates, all or none. Pass it to PostEventsAsync.</summary>
    public sealed class AtomicEvent
    {
        private readonly string eventType;
        private readonly List<Json> changes = new List<Json>();

        public AtomicEvent(string eventType) =>
            this.eventType = eventType ?? throw new ArgumentNullException(nameof(eventType));

        public Json Data { get; set; }

        public Json Metadata { get; set; }

        public static implicit operator Json(AtomicEvent value) => value?.ToJson();

        /// <summary>Adds the operations for one aggregate, which the event can name only once.</summary>
        public AtomicEvent Change(string type, string id, params Op[] ops) => Add(new Patch(ops).For(type, id));

        /// <summary>Also makes the event fail with version_conflict unless the aggregate has this version.</summary>
        public AtomicEvent Change(string type, string id, long expectedVersion, params Op[] ops) =>
            Add(new Patch(ops) { ExpectedVersion = expectedVersion }.For(type, id));

        /// <summary>Adds a new aggregate. The node chooses an id that begins with the prefix.</summary>
        public AtomicEvent Create(string type, string prefix, params Op[] ops) =>
            Add(new Patch(ops).ForNew(type, prefix ?? ""));

        public Json ToJson() => Json.Map().With("eventType", eventType).With("changes", Json.List(changes))
            .WithOptional("data", Data).WithOptional("metadata", Metadata);

        private AtomicEvent Add(Json change)
        {
            changes.Add(change);
            return this;
        }
    }
}
