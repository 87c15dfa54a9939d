using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>The progress of a task in shard Index of Count. A deployment without shards is shard 0 of 1.</summary>
    public sealed class ShardPosition
    {
        public ShardPosition(int index, int count, string cursor)
        {
            if (index < 0 || index >= count)
                throw new ArgumentOutOfRangeException(nameof(index), "The index must be from 0 to count - 1.");
            Index = index;
            Count = count;
            Cursor = cursor;
        }

        public int Index { get; }

        public int Count { get; }

        /// <summary>The task starts at this cursor, which may be null, and updates it as it proceeds.</summary>
        public string Cursor { get; set; }
    }

    /// <summary>
    /// Runs a task on every shard, and continues it on the successors after a split (specification, section 15). Each
    /// task starts on the caller's synchronization context.
    /// </summary>
    internal static class EachShard
    {
        /// <summary>Throws the first exception, after all tasks have ended.</summary>
        public static async Task RunAsync(Dispatcher whole,
            Func<Dispatcher, ShardPosition, CancellationToken, Task> task, IEnumerable<ShardPosition> saved,
            CancellationToken cancel)
        {
            List<ShardPosition> known = saved?.ToList() ?? new List<ShardPosition>();
            if (!whole.Routes)
            {
                ShardPosition position = PositionOf(whole.Shard, Math.Max(whole.Routing.Count, 1), known);
                try
                {
                    await task(whole, position, cancel).ConfigureAwait(true);
                    return;
                }
                catch (ProblemException problem) when (problem.Code == "shard_required" && whole.Routes)
                {
                    known.Add(position);
                }
            }
            using (var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel))
            {
                List<Task> running = whole.Layout.Within(whole)
                    .ConvertAll(shard => RunAsync(shard, task, known, stop.Token));
                Task failed = null;
                while (running.Count > 0)
                {
                    Task ended = await Task.WhenAny(running).ConfigureAwait(true);
                    running.Remove(ended);
                    Timing.Abandon(ended);
                    if (failed == null && ended.Status != TaskStatus.RanToCompletion)
                    {
                        failed = ended;
                        stop.CancelAfter(0);
                    }
                }
                await (failed ?? Task.CompletedTask).ConfigureAwait(true);
            }
        }

        // Takes the last saved cursor of the shard, or else of its nearest predecessor.
        private static ShardPosition PositionOf(int index, int count, List<ShardPosition> saved) =>
            new ShardPosition(index, count, saved
                .Where(each => count % each.Count == 0 && index % each.Count == each.Index)
                .OrderBy(each => each.Count).LastOrDefault()?.Cursor);
    }
}
