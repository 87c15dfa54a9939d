using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;

namespace GlobalState
{
    /// <summary>What each change contains: the state, the operations, or only a notification.</summary>
    public enum LiveContent { State, Changes, None, Versions }

    /// <summary>One or more events on an aggregate, with the state after them if the live query selects it.</summary>
    public sealed class Change : State
    {
        internal Change(Json document) : base(document) { }

        public bool Deleted => Document["deleted"].IsTrue;

        /// <summary>The operations, with LiveContent.Changes.</summary>
        public IReadOnlyList<Json> Ops => Document["ops"].Items;

        /// <summary>The newest 20 of the events, each with eventId, eventType, actor and region.</summary>
        public IReadOnlyList<Json> Events => Document["events"].Items;

        /// <summary>The number of events that this change reports.</summary>
        public long Merged => Document["merged"].Int64OrZero();

        public string Cursor => Document["cursor"].Text;
    }

    /// <summary>
    /// Selects aggregates, and holds their current states while GlobalStateClient.ListenAsync runs. The properties
    /// change and the callbacks run on the synchronization context of that call, one at a time.
    /// </summary>
    public sealed class LiveQuery
    {
        private const int MaxBytes = 64 * 1024; // The node would close the connection, which other queries share.
        private static readonly string[] ContentNames = { "state", "changes", "none", "versions" };
        private readonly Json selectors = Json.List();
        private readonly Dictionary<string, State> states = new Dictionary<string, State>();
        private readonly Duplicates duplicates = new Duplicates();
        private List<State> pages = new List<State>();
        private string pageCursor;
        private bool hasVolatile;

        public LiveContent Content { get; set; }

        /// <summary>If not empty, only changes that touch these paths are delivered.</summary>
        public IList<string> Fields { get; } = new List<string>();

        /// <summary>If not empty, states contain only these paths.</summary>
        public IList<string> Show { get; } = new List<string>();

        /// <summary>
        /// The position after the last delivered message. Set a saved cursor before listening to resume there, or "now"
        /// to skip the initial states.
        /// </summary>
        public string Cursor { get; set; }

        /// <summary>The states received so far, by "type/id". Empty unless Content is LiveContent.State.</summary>
        public IReadOnlyDictionary<string, State> States => states;

        /// <summary>Receives all states: at the start, after a reset, and after reloading volatile types.</summary>
        public Action<IReadOnlyList<State>> OnSnapshot { get; set; }

        public Action<Change> OnChange { get; set; }

        /// <summary>Receives the reason why missed changes are unavailable. A snapshot follows.</summary>
        public Action<string> OnReset { get; set; }

        /// <summary>Receives the cause of each lost or failed connection. The client reconnects by itself.</summary>
        public Action<Exception> OnDisconnect { get; set; }

        internal bool IsRunning { get; set; }

        internal Json Selectors => selectors;

        /// <summary>Selects one aggregate, or by default all aggregates of the type.</summary>
        public LiveQuery Follow(string type, string id = "*")
        {
            selectors.Add(Json.Map().With("type", type).With("id", id));
            return this;
        }

        /// <summary>Selects the aggregates whose ids begin with the prefix.</summary>
        public LiveQuery FollowPrefix(string type, string prefix)
        {
            selectors.Add(Json.Map().With("type", type).With("prefix", prefix));
            return this;
        }

        /// <summary>Returns the message that starts or resumes the live query (specification, rule 7.3).</summary>
        internal string Subscribe(string id)
        {
            Json request = Json.Map().With("id", id).With("aggregates", selectors)
                .With("content", ContentNames[(int)Content])
                .WithOptional("fields", Paths(Fields)).WithOptional("show", Paths(Show));
            if (pageCursor != null)
            {
                request["page"] = pageCursor;
            }
            else
            {
                pages.Clear();
                request.WithOptional("since", hasVolatile ? null : Cursor);
            }
            string message = Json.Map().With("subscribe", request).ToString();
            return Encoding.UTF8.GetByteCount(message) <= MaxBytes ? message : throw Routing.Problem(
                422, "too_large", "the live query exceeds 64 KiB: select aggregates by type or prefix");
        }

        /// <summary>Returns true if the problem only means that the snapshot must start again.</summary>
        internal bool RestartsSnapshot(Json problem)
        {
            bool restarts = pageCursor != null && problem["field"].Text == "/page";
            pageCursor = null;
            return restarts;
        }

        internal void Receive(Json message)
        {
            if (!message["change"].IsNull)
            {
                ReceiveChange(new Change(message["change"]));
            }
            else if (!message["snapshot"].IsNull)
            {
                ReceivePage(message["snapshot"]);
            }
            else if (!message["reset"].IsNull)
            {
                pages.Clear();
                pageCursor = Cursor = null;
                OnReset?.Invoke(message["reset"]["reason"].Text);
            }
        }

        private static Json Paths(IList<string> paths) =>
            paths.Count == 0 ? null : Json.List(paths.Select(path => (Json)path));

        private void ReceivePage(Json page)
        {
            pages.AddRange(page["items"].Items.Select(item => new State(item)));
            pageCursor = page["more"].IsTrue && page["resumable"].IsTrue ? page["cursor"].Text : null;
            if (page["more"].IsTrue)
                return;
            List<State> snapshot = pages;
            pages = new List<State>();
            states.Clear();
            duplicates.Restart(Content == LiveContent.State ? Enumerable.Empty<State>() : snapshot);
            foreach (State state in snapshot)
                Store(state.Type + "/" + state.Id, state);
            Cursor = page["cursor"].Text;
            OnSnapshot?.Invoke(snapshot);
        }

        private void ReceiveChange(Change change)
        {
            string name = change.Type + "/" + change.Id;
            Cursor = change.Cursor;
            states.TryGetValue(name, out State known);
            if (!duplicates.Admit(name, change, known, Content == LiveContent.State))
                return;
            if (change.Deleted)
                states.Remove(name);
            else
                Store(name, change);
            OnChange?.Invoke(change);
        }

        private void Store(string name, State state)
        {
            hasVolatile |= state.Document["vectorClock"].Members.Count == 0;
            if (Content == LiveContent.State)
                states[name] = state;
        }
    }
}
