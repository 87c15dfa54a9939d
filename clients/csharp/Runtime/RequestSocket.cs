using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>Makes attempts over one WebSocket, without waiting between them (specification, section 6).</summary>
    internal sealed class RequestSocket : IDisposable
    {
        private const int SweepMs = 100; // One timer checks all deadlines, because timers are expensive in Mono.
        private const int MinSilenceMs = 500; // A shorter request that times out says nothing about the connection.
        private readonly object gate = new object();
        private readonly Dictionary<long, Pending> pending = new Dictionary<long, Pending>();
        private readonly Queue<TaskCompletionSource<bool>> renewals = new Queue<TaskCompletionSource<bool>>();
        private readonly Wire wire;
        private readonly Suspension region;
        private readonly Timer sweeper;
        private Credential credential;
        private Task<bool> authorized = Task.FromResult(true);
        private long requests, messages, renewalDeadline;
        private volatile bool closed, proven;

        public RequestSocket(Wire wire, Credential credential, Suspension region)
        {
            this.wire = wire;
            this.credential = credential;
            this.region = region;
            sweeper = new Timer(_ => Sweep(), null, SweepMs, SweepMs);
        }

        public bool IsClosed => closed;

        /// <summary>Starts receiving, and returns whether the node has responded to a first request.</summary>
        public async Task<bool> StartAsync(Link link, Action onTokenExpires, CancellationToken cancel)
        {
            Timing.Abandon(ReceiveAsync(onTokenExpires));
            Task<Attempt> probe = SendAsync(Call.Probe(), null, Timing.Now + Attempt.TimeoutMs, cancel);
            Response response = (await probe.ConfigureAwait(false)).Response;
            proven = response != null;
            if (proven)
                link.SetName(response.Header("Idempotency-Region"));
            return proven;
        }

        /// <summary>Sends the token if it is new. The result is false if the connection is unusable.</summary>
        public Task<bool> AuthorizeAsync(Credential current)
        {
            lock (gate)
            {
                if (closed)
                    return Task.FromResult(false);
                if (current.Number <= credential.Number)
                    return authorized;
                if (current.Token != credential.Token)
                {
                    var renewal = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
                    renewals.Enqueue(renewal);
                    renewalDeadline = Timing.Now + Attempt.TimeoutMs;
                    authorized = renewal.Task;
                    wire.Send(Json.Map().With("token", current.Token).ToString());
                }
                credential = current;
                return authorized;
            }
        }

        public async Task<Attempt> SendAsync(Call call, string causal, long deadline, CancellationToken cancel)
        {
            var request = new Pending { Deadline = deadline };
            long id = Interlocked.Increment(ref requests);
            string message = Format(id, call, causal, deadline);
            lock (gate)
            {
                if (closed || wire.IsFull)
                    return new Attempt(Outcome.NotApplied, new IOException("The WebSocket is closed or full."), false);
                request.MessagesBefore = Timing.Until(deadline) > MinSilenceMs ? messages : (long?)null;
                pending.Add(id, request);
                wire.Send(message);
            }
            using (cancel.CanBeCanceled ? cancel.Register(request.Cancel) : default(CancellationTokenRegistration))
                return await request.Task.ConfigureAwait(false);
        }

        public void Dispose() => Close(new IOException("The client closed the WebSocket."), false);

        private static string Format(long id, Call call, string causal, long deadline)
        {
            var text = new StringBuilder("{\"request\":{\"id\":", 256);
            Json.Quote(text.Append(id.ToString(CultureInfo.InvariantCulture)).Append(",\"method\":"), call.Method);
            Json.Quote(text.Append(",\"path\":"), call.Target);
            Json headers = Json.Map().WithOptional("Idempotency-Key", call.Key).WithOptional("Causal-Token", causal)
                .WithOptional("Idempotency-Region", call.RegionName).With("Prefer", call.Prefer(deadline));
            foreach (var header in call.Headers ?? Enumerable.Empty<KeyValuePair<string, string>>())
                headers[header.Key] = header.Value;
            text.Append(",\"headers\":").Append(headers.ToString());
            if (call.Body != null)
                text.Append(",\"body\":").Append(call.Body);
            return text.Append("}}").ToString();
        }

        private async Task ReceiveAsync(Action onTokenExpires)
        {
            Json message;
            while ((message = await wire.ReceiveAsync().ConfigureAwait(false)) != null)
            {
                Interlocked.Increment(ref messages);
                string notice = message["notice"]["code"].Text;
                if (!message["response"].IsNull)
                    Complete(message["response"]);
                else if (notice == "token_expires")
                    onTokenExpires();
                else if (notice == "token_accepted")
                    ConfirmToken();
                else if (Wire.IsGeneral(message["error"]))
                    Reject(message["error"]);
            }
            Close(wire.Failure, wire.IsRegionFailure);
        }

        private void Complete(Json message)
        {
            int status = (int)message["status"].Int64OrZero();
            Pending request;
            lock (gate)
            {
                if (status < 200 || !pending.Remove(message["id"].Int64OrZero(), out request))
                    return;
            }
            request.TrySetResult(new Attempt(new Response(status, message["headers"], message["body"])));
        }

        private void ConfirmToken()
        {
            lock (gate)
            {
                if (renewals.Count > 0)
                    renewals.Dequeue().SetResult(true);
            }
        }

        // An error without an id rejects either the first request or a new token.
        private void Reject(Json problem)
        {
            lock (gate)
            {
                if (proven && renewals.Count == 0)
                    return;
            }
            Close(new IOException($"The node rejected a message: {problem["detail"].Text}"), false);
        }

        private void Sweep()
        {
            var timeout = default(TimeoutException);
            bool silent = false;
            lock (gate)
            {
                long now = Timing.Now;
                if (renewals.Count > 0 && renewalDeadline <= now && pending.Count == 0)
                    Close(new TimeoutException("The node did not confirm the new token."), false);
                if (pending.Count == 0)
                    return;
                foreach (KeyValuePair<long, Pending> late in pending.Where(p => p.Value.Deadline <= now).ToList())
                {
                    timeout = timeout ?? new TimeoutException("The region did not respond.");
                    pending.Remove(late.Key);
                    silent |= late.Value.MessagesBefore == Interlocked.Read(ref messages);
                    late.Value.TrySetResult(new Attempt(Outcome.Uncertain, timeout, true));
                }
                // The lock prevents the retries from being sent on this connection.
                if (silent)
                    Close(timeout, true);
            }
        }

        private void Close(Exception cause, bool suspends)
        {
            lock (gate)
            {
                if (closed)
                    return;
                closed = true;
                if (suspends && proven)
                    region.Begin();
                foreach (Pending request in pending.Values)
                    request.TrySetResult(new Attempt(Outcome.Uncertain, cause, false));
                pending.Clear();
                while (renewals.Count > 0)
                    renewals.Dequeue().SetResult(false);
            }
            sweeper.Dispose();
            wire.Dispose();
        }

        // Continuations run on the thread pool, so that application code never blocks the receiving task.
        private sealed class Pending : TaskCompletionSource<Attempt>
        {
            public Pending() : base(TaskCreationOptions.RunContinuationsAsynchronously) { }

            public long Deadline { get; set; }

            public long? MessagesBefore { get; set; }

            public void Cancel() =>
                TrySetResult(new Attempt(Outcome.Uncertain, new OperationCanceledException(), false));
        }
    }
}
