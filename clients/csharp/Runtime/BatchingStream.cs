using System;
using System.IO;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// A stream whose writes complete immediately. A background task sends everything that has accumulated with one
    /// system call. Reads are buffered. The owner limits <see cref="Backlog"/>. A failed write closes the stream.
    /// </summary>
    internal sealed class BatchingStream : Stream
    {
        private const int BufferBytes = 64 * 1024;
        private readonly object gate = new object();
        private readonly Stream inner;
        private readonly byte[] received = new byte[BufferBytes];
        private int start, end;
        private readonly MemoryStream waiting = new MemoryStream();
        private bool sending;

        public BatchingStream(Stream inner) => this.inner = inner;

        public long Backlog
        {
            get
            {
                lock (gate)
                    return waiting.Length;
            }
        }

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Flush() { }

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override Task<int> ReadAsync(
            byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            if (start == end)
            {
                end = await inner.ReadAsync(received.AsMemory(), cancellationToken).ConfigureAwait(false);
                start = 0;
            }
            int count = Math.Min(buffer.Length, end - start);
            received.AsMemory(start, count).CopyTo(buffer);
            start += count;
            return count;
        }

        public override void Write(byte[] buffer, int offset, int count)
        {
            lock (gate)
            {
                waiting.Write(buffer, offset, count);
                if (sending)
                    return;
                sending = true;
            }
            Task.Run(SendAsync);
        }

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken)
        {
            Write(buffer, offset, count);
            return Task.CompletedTask;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
        {
            Write(buffer.ToArray(), 0, buffer.Length);
            return default(ValueTask);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                inner.Dispose();
            base.Dispose(disposing);
        }

        private async Task SendAsync()
        {
            while (true)
            {
                byte[] batch;
                lock (gate)
                {
                    sending = waiting.Length > 0;
                    if (!sending)
                        return;
                    batch = waiting.ToArray();
                    waiting.SetLength(0);
                    waiting.Capacity = Math.Min(waiting.Capacity, BufferBytes);
                }
                try
                {
                    await inner.WriteAsync(batch.AsMemory()).ConfigureAwait(false);
                }
                catch (Exception)
                {
                    inner.Dispose(); // The reader reports the failure.
                    return;
                }
            }
        }
    }
}
