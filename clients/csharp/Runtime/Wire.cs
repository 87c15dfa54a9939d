using System;
using System.IO;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>An open WebSocket that carries JSON messages. Any thread may send, and one task receives.</summary>
    internal sealed class Wire : IDisposable
    {
        public const int MaxMessageBytes = 256 << 20;
        private const int MaxBacklogBytes = 16 << 20;
        private const int TokenEnded = 4001;
        private readonly object gate = new object();
        private readonly TcpClient tcp;
        private readonly BatchingStream stream;
        private readonly WebSocket socket;
        private readonly byte[] usualBuffer = new byte[16 * 1024];

        public Wire(TcpClient tcp, Stream connected)
        {
            this.tcp = tcp;
            stream = new BatchingStream(connected);
            socket = WebSocket.CreateFromStream(stream, false, null, Timeout.InfiniteTimeSpan);
        }

        /// <summary>True if the node closed the connection because the access token is no longer valid.</summary>
        public bool HasTokenEnded { get; private set; }

        /// <summary>Why ReceiveAsync returned null.</summary>
        public Exception Failure { get; private set; }

        public bool IsFull => stream.Backlog > MaxBacklogBytes;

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
                    var part = await socket.ReceiveAsync(free, CancellationToken.None).ConfigureAwait(false);
                    if (part.MessageType == WebSocketMessageType.Close)
                    {
                        int code = (int)part.CloseStatus.GetValueOrDefault();
                        HasTokenEnded = code == TokenEnded;
                        throw new IOException($"The node closed the connection: {code} {part.CloseStatusDescription}");
                    }
                    count += part.Count;
                    if (part.EndOfMessage)
                        return Json.Parse(Encoding.UTF8.GetString(buffer, 0, count));
                }
            }
            catch (Exception error)
            {
                Failure = error;
                return null;
            }
        }

        public void Dispose()
        {
            tcp.Dispose();
            socket.Dispose();
            stream.Dispose();
        }
    }
}
