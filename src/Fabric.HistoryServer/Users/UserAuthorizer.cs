using System.Net;
using System.Text.Json;
using Fabric.Archive;
using Fabric.Kubernetes;
using Microsoft.Extensions.Caching.Memory;

namespace Fabric.HistoryServer;

/// <summary>Authorizes a request with a SubjectAccessReview, and repeats the review while the request runs. Thread-safe.</summary>
internal sealed class UserAuthorizer(IKubernetesApi api, TimeProvider time) : IDisposable
{
    private const int MaxCached = 10_000;

    /// <summary>How long an approval is cached. A revoked role ends a running request within twice this time; the API server refuses new ones.</summary>
    private static readonly TimeSpan s_approvalLifetime = TimeSpan.FromSeconds(15);

    /// <summary>The expiry time of each cached approval.</summary>
    private readonly MemoryCache _allowed = new(new MemoryCacheOptions { SizeLimit = MaxCached });

    /// <exception cref="ArchiveException">Access is denied, or was revoked during the request.</exception>
    /// <exception cref="KubernetesException">The access review failed.</exception>
    public async Task RunAsync(AccessReviewSpec review, Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        await AuthorizeAsync(review, cancellationToken);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] tasks = [ReauthorizeAsync(stop.Token), work(stop.Token)];
        var first = await Task.WhenAny(tasks);
        await stop.CancelAsync();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first;

        async Task ReauthorizeAsync(CancellationToken token)
        {
            while (true)
            {
                await Task.Delay(s_approvalLifetime, time, token);
                await AuthorizeAsync(review, token);
            }
        }
    }

    public void Dispose() => _allowed.Dispose();

    private async Task AuthorizeAsync(AccessReviewSpec review, CancellationToken cancellationToken)
    {
        var (key, now) = (JsonSerializer.Serialize(review, HistoryApiJson.Default.AccessReviewSpec), time.GetUtcNow());
        if (_allowed.TryGetValue(key, out DateTimeOffset expiresAt) && now < expiresAt)
            return;
        var response = await api.CreateAsync(AccessReviewObject.Resource, new AccessReviewObject(new ObjectMeta(), review), cancellationToken);
        if (response is not { Status.Allowed: true })
            throw new ArchiveException(HttpStatusCode.Forbidden, $"the user {review.User} has no role for this query: ask an administrator for one");
        _allowed.Set(key, now + s_approvalLifetime, new MemoryCacheEntryOptions { Size = 1 });
    }
}
