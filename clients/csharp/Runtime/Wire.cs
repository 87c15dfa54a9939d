using System;
using System.IO;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// An open WebSocket that carries JSON messages, and ends if the node stops replying to pings. Any thread may send,
    /// and one task receives.
    /// </summary>
    internal sealed class Wire : IDisposable
    {
        public const int MaxMessageBytes = 256 << 20;
        private const int MaxBacklogBytes = 16 << 20;
        private const int TokenEnded = 4001, Replaced = 4002;
        private const int TickMs = 5000, TicksPerPing = 4;
        private readonly object gate = new object();
        private readonly TcpClient tcp;
        private readonly BatchingStream stream;
        private readonly WebSocket socket;
        private readonly byte[] usualBuffer = new byte[16 * 1024];
        private readonly Replacements replacements;
        private readonly Timer ticker;
        private int ticks, silentTicks;
        private volatile bool receiving, timedOut;

        public Wire(TcpClient tcp, Stream connected, Replacements replacements)
        {
            this.tcp = tcp;
            this.replacements = replacements;
            stream = new BatchingStream(connected);
            socket = WebSocket.CreateFromStream(stream, false, null, Timeout.InfiniteTimeSpan);
            ticker = new Timer(_ => Tick(), null, TickMs, TickMs);
        }

        /// <summary>False if the node closed the connection because of its token or its player's limit.</summary>
        public bool IsRegionFailure { get; private set; } = true;

        /// <summary>The size of the message that ReceiveAsync returned last.</summary>
        public int ReceivedBytes { get; private set; }

        /// <summary>Why ReceiveAsync returned null.</summary>
        public Exception Failure { get; private set; }

        public bool IsFull => stream.Backlog > MaxBacklogBytes;

        /// <summary>True for an error that concerns neither a live query nor a ping.</summary>
        public static bool IsGeneral(Json error) =>
            !error.IsNull && error["id"].IsNull && error["field"].Text != "/unsubscribe";

        /// <summary>Queues a message without waiting for the network. ReceiveAsync reports failures.</summary>
        public void Send(string message)
        {
            var bytes = new ArraySegment<byte>(Encoding.UTF8.GetBytes(message));
            try
            {
                lock (gate)
                    socket.SendAsync(bytes, WebSocketMessageType.Text, true, CancellationToken.None).Wait();
            }
            catch (Exception)
            {
                tcp.Dispose();
            }
        }

        /// <summary>Returns the next message, or null when the connection has ended. Never throws.</summary>
        public async Task<Json> ReceiveAsync()
        {
            try
            {
                byte[] buffer = usualBuffer;
                for (int count = 0; ;)
                {
                    if (count == MaxMessageBytes)
                        throw new IOException("A message is larger than 256 MiB.");
                    if (count == buffer.Length)
                        Array.Resize(ref buffer, count * 2);
                    var free = new ArraySegment<byte>(buffer, count, buffer.Length - count);
                    Interlocked.Exchange(ref silentTicks, 0);
                    receiving = true;
                    var part = await socket.ReceiveAsync(free, CancellationToken.None).ConfigureAwait(false);
                    receiving = false;
                    if (part.MessageType == WebSocketMessageType.Close)
                    {
                        int code = (int)part.CloseStatus.GetValueOrDefault();
                        IsRegionFailure = code != TokenEnded && code != Replaced;
                        if (code == Replaced)
                            replacements.Record();
                        throw new IOException($"The node closed the connection: {code} {part.CloseStatusDescription}");
                    }
                    ReceivedBytes = count += part.Count;
                    if (part.EndOfMessage)
                        return Json.Parse(Encoding.UTF8.GetString(buffer, 0, count));
                }
            }
            catch (Exception error)
            {
                Failure = timedOut ? new TimeoutException("The node has stopped sending messages.") : error;
                return null;
            }
        }

        public void Dispose()
        {
            ticker.Dispose();
            tcp.Dispose();
            socket.Dispose();
            stream.Dispose();
        }

        // Silence is measured in ticks instead of time, because a timer drops the ticks that a paused process misses.
        private void Tick()
        {
            if (receiving && Interlocked.Increment(ref silentTicks) >= 2 * TicksPerPing)
            {
                timedOut = true;
                tcp.Dispose();
            }
            else if (Interlocked.Increment(ref ticks) % TicksPerPing == 0)
            {
                Send("{\"unsubscribe\":\"-\"}"); // The node replies with an error.
            }
        }
    }
}
