using System;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>An access token, numbered so that a slow call cannot put an older token back on a WebSocket.</summary>
    internal sealed class Credential
    {
        public Credential(string token, long number)
        {
            Token = string.IsNullOrEmpty(token) ? null : Call.HeaderText(token, nameof(token));
            Number = number;
        }

        public string Token { get; }

        public long Number { get; }
    }

    /// <summary>Supplies the current access token (specification, section 5).</summary>
    internal sealed class AccessTokens : IDisposable
    {
        private readonly Func<CancellationToken, Task<string>> provider;
        private readonly CancellationTokenSource lifetime = new CancellationTokenSource();
        private volatile Task<Credential> given;
        private long count;

        public AccessTokens(ClientOptions options)
        {
            provider = options.AccessTokenProvider;
            if (provider != null && options.AccessToken != null)
                throw new ArgumentException("Set AccessToken or AccessTokenProvider, but not both.", nameof(options));
            if (provider == null)
                Set(options.AccessToken);
        }

        /// <summary>Ends the waits for the provider, with their timers.</summary>
        public void Dispose() => lifetime.Cancel();

        public void Set(string token) =>
            given = Task.FromResult(new Credential(token, Interlocked.Increment(ref count)));

        /// <summary>Calls the provider on the given context. Throws if the provider fails or is too slow.</summary>
        public Task<Credential> GetAsync(SynchronizationContext context, long deadline, CancellationToken cancel) =>
            given ?? AskAsync(context, deadline, cancel);

        private async Task<Credential> AskAsync(SynchronizationContext context, long deadline, CancellationToken cancel)
        {
            long number = Interlocked.Increment(ref count);
            Task<string> token;
            if (context == null || context == SynchronizationContext.Current)
            {
                token = provider(cancel);
            }
            else
            {
                var started = new TaskCompletionSource<Task<string>>();
                context.Post(_ => started.SetResult(InvokeAsync(cancel)), null);
                token = started.Task.Unwrap();
            }
            if (!token.IsCompleted)
            {
                using (var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, lifetime.Token))
                {
                    if (!await Timing.EndsBy(token, deadline, stop.Token).ConfigureAwait(false))
                        throw new TimeoutException("The AccessTokenProvider did not return a token in time.");
                }
            }
            return new Credential(await token.ConfigureAwait(false), number);
        }

        // Turns a synchronous exception of the provider into a failed task.
        private async Task<string> InvokeAsync(CancellationToken cancel) =>
            await provider(cancel).ConfigureAwait(false);
    }
}
