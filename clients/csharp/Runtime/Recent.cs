using System.Collections.Generic;

namespace GlobalState
{
    /// <summary>A map that holds at least the given number of its newest entries, and at most twice that.</summary>
    internal sealed class Recent<T> where T : class
    {
        private readonly object gate = new object();
        private readonly int capacity;
        private Dictionary<string, T> newer = new Dictionary<string, T>();
        private Dictionary<string, T> older = new Dictionary<string, T>();

        public Recent(int capacity) => this.capacity = capacity;

        public T Find(string key)
        {
            lock (gate)
                return newer.TryGetValue(key, out T value) || older.TryGetValue(key, out value) ? value : null;
        }

        public void Set(string key, T value)
        {
            lock (gate)
            {
                if (newer.Count >= capacity)
                {
                    older = newer;
                    newer = new Dictionary<string, T>();
                }
                newer[key] = value;
            }
        }

        public void Remove(string key)
        {
            lock (gate)
            {
                newer.Remove(key);
                older.Remove(key);
            }
        }
    }
}
