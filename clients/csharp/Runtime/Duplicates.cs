using System;
using System.Collections.Generic;
using System.Linq;

namespace GlobalState
{
    /// <summary>Detects the changes and events that a resumed live query repeats (specification, rule 7.4).</summary>
    internal sealed class Duplicates
    {
        private const int Remembered = 10000;
        private readonly Recent<string> events = new Recent<string>(Remembered);
        private Recent<Json> positions = new Recent<Json>(Remembered); // For aggregates whose states are not held.

        public void Restart(IEnumerable<State> snapshot)
        {
            positions = new Recent<Json>(Remembered);
            foreach (State state in snapshot)
                positions.Set(state.Type + "/" + state.Id, Position(state.Document["vectorClock"], state.Version));
        }

        /// <summary>Returns false for a duplicate. Otherwise removes the delivered events from the change.</summary>
        public bool Admit(string name, Change change, State held, bool holdsStates)
        {
            Json known = held?.Document ?? positions.Find(name) ?? Json.Null;
            Json clock = change.Document["vectorClock"], knownClock = known["vectorClock"];
            long knownVersion = known["version"].Int64OrZero();
            // A region's new incarnation counts from 1 again, so the version must be compared too.
            if (clock.Members.Count > 0 && change.Version <= knownVersion &&
                clock.Members.All(region => region.Value.Int64OrZero() <= knownClock[region.Key].Int64OrZero()))
                return false;
            Json fresh = Json.List();
            foreach (Json item in change.Events)
            {
                string key = name + " " + item["eventId"].Text;
                if (events.Find(key) == null)
                    fresh.Add(item);
                events.Set(key, key);
            }
            long merged = change.Merged - (change.Events.Count - fresh.Items.Count);
            change.Document.With("events", fresh).With("merged", merged);
            if (change.Deleted)
                positions.Set(name, Position(clock, change.Version));
            else if (!holdsStates)
                positions.Set(name, Position(Join(knownClock, clock), Math.Max(knownVersion + merged, change.Version)));
            return true;
        }

        private static Json Position(Json clock, long version) =>
            Json.Map().With("vectorClock", clock).With("version", version);

        // An earlier incarnation appears as "name~XXXX". The known count for "name" then no longer applies.
        private static Json Join(Json known, Json next)
        {
            if (next.Members.Keys.Any(name => name.Contains('~', StringComparison.Ordinal) && known[name].IsNull))
                return next;
            Json joined = Json.Map();
            foreach (KeyValuePair<string, Json> region in known.Members.Concat(next.Members))
                joined[region.Key] = Math.Max(joined[region.Key].Int64OrZero(), region.Value.Int64OrZero());
            return joined;
        }
    }
}
