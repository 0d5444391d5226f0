using System.Net;
using System.Threading.RateLimiting;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>Rate and concurrency limits that keep one user or namespace from monopolizing the server or the agents. Thread-safe.</summary>
internal sealed class UserQuotas(QueryLimits limits) : IDisposable
{
    /// <summary>Enough to pipe <c>policy suggest</c> into <c>what-if</c> while a live <c>observe</c> runs.</summary>
    private const int MaxQueriesPerUser = 3;

    /// <summary>Limits for requests that are proxied to agents. One command sends 16 requests at a time, and a few to each of up to 5,000 nodes.</summary>
    private const int ReadsPerUser = 16, QueuedReads = 200, ReadsPerMinute = 30_000;

    private readonly Quota[] _queryQuotas =
    [
        RateQuota(limits.MaxPerMinute, $"you may run {limits.MaxPerMinute} queries a minute: wait a moment"),
        ConcurrencyQuota(caller => caller.User, MaxQueriesPerUser, 0, $"you may run {MaxQueriesPerUser} queries at a time: end one"),
        // Limit each namespace too, because its users can create any number of service accounts.
        ConcurrencyQuota(caller => caller.Namespace, (limits.MaxConcurrent + 1) / 2, 0,
            "too many queries about this namespace are running: try again, or stop a running 'observe' command"),
        ConcurrencyQuota(_ => "", limits.MaxConcurrent, 0, "the history server is busy: try again. Its administrators can raise history.questions.parallel"),
    ];

    private readonly Quota[] _readQuotas =
    [
        RateQuota(ReadsPerMinute, $"your commands may send {ReadsPerMinute} requests a minute: wait a moment"),
        ConcurrencyQuota(caller => caller.User, ReadsPerUser, QueuedReads, "you are running too many commands at a time: end one"),
    ];

    /// <param name="ns">The namespace of a query; null for a cluster-scoped request that is proxied to an agent.</param>
    /// <exception cref="ArchiveException">A limit is reached.</exception>
    public async Task RunAsync(string user, string? ns, Func<Task> work, CancellationToken cancellationToken)
    {
        var leases = new List<RateLimitLease>();
        try
        {
            foreach (var quota in ns is null ? _readQuotas : _queryQuotas)
            {
                leases.Add(await quota.Limiter.AcquireAsync(new Caller(user, ns ?? ""), 1, cancellationToken));
                if (!leases[^1].IsAcquired)
                    throw new ArchiveException(HttpStatusCode.TooManyRequests, quota.Message);
            }

            await work();
        }
        finally
        {
            leases.ForEach(lease => lease.Dispose());
        }
    }

    public void Dispose()
    {
        foreach (var quota in _queryQuotas.Concat(_readQuotas))
            quota.Limiter.Dispose();
    }

    private static Quota RateQuota(int perMinute, string message) => new(message, PartitionedRateLimiter.Create((Caller caller) =>
        RateLimitPartition.GetFixedWindowLimiter(caller.User, _ => new() { PermitLimit = perMinute, Window = TimeSpan.FromMinutes(1) })));

    private static Quota ConcurrencyQuota(Func<Caller, string> keyOf, int running, int queued, string message) => new(message, PartitionedRateLimiter.Create(
        (Caller caller) => RateLimitPartition.GetConcurrencyLimiter(keyOf(caller), _ => new() { PermitLimit = running, QueueLimit = queued })));

    private sealed record Caller(string User, string Namespace);

    private sealed record Quota(string Message, PartitionedRateLimiter<Caller> Limiter);
}
