using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Threading.RateLimiting;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Caching.Memory;

namespace Fabric.HistoryServer;

/// <summary>Lets an agent upload only its own node's history. It proves its node with a token that is bound to its pod. Thread-safe.</summary>
internal sealed class NodeAuthorizer(IKubernetesApi api, TimeProvider time) : IDisposable
{
    /// <summary>A token for this audience is of no use at the API server.</summary>
    public const string Audience = ArchiveTls.ServerName;

    private const string AgentUser = $"system:serviceaccount:{KubernetesTarget.DefaultNamespace}:{ArchiveTls.AgentName}";
    private const string NodeNameKey = "authentication.kubernetes.io/node-name", PodUidKey = "authentication.kubernetes.io/pod-uid";
    private const int MaxCached = 50_000, MaxTokenLength = 16 << 10;

    /// <summary>Long enough that 5,000 nodes stay far below the API client's rate limit.</summary>
    private static readonly TimeSpan s_tokenRecheck = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan s_outageRecheck = TimeSpan.FromMinutes(5), s_refusalRecheck = TimeSpan.FromSeconds(30);

    /// <summary>An approval outlasts an outage of the API server by this long, because that is when history is needed.</summary>
    private static readonly TimeSpan s_maxAge = TimeSpan.FromDays(1);

    private readonly MemoryCache _verdicts = new(new MemoryCacheOptions { SizeLimit = MaxCached });

    /// <summary>Keeps uploads that wait for the API server from holding up the others.</summary>
    private readonly ConcurrencyLimiter _reviews = new(new ConcurrencyLimiterOptions { PermitLimit = 8, QueueLimit = 32 });

    /// <param name="token">Null if the request has none.</param>
    /// <exception cref="ArchiveException">The upload is refused, or can't be checked at present.</exception>
    public async Task AuthorizeAsync(NodeName node, string? token, CancellationToken cancellationToken)
    {
        if (token is null)
        {
            throw new ArchiveException(HttpStatusCode.Forbidden,
                $"an upload for {node} needs the token of its agent's pod. For agents outside the DaemonSet, set history.verifyNodes=false");
        }

        if (token.Length > MaxTokenLength)
            throw new ArchiveException(HttpStatusCode.Forbidden, $"the token has more than {MaxTokenLength} characters");
        var (key, now) = ((node, Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token)))), time.GetUtcNow());
        var verdict = _verdicts.Get<Verdict>(key);
        if (verdict is null || now >= verdict.RecheckAt)
        {
            try
            {
                var refusal = await ReviewAsync(node, token, cancellationToken);
                verdict = new Verdict(refusal, now, now + (refusal is not null ? s_refusalRecheck : s_tokenRecheck));
            }
            catch (ArchiveException) when (verdict is { Refusal: null } && now - verdict.CheckedAt < s_maxAge)
            {
                verdict = verdict with { RecheckAt = now + s_outageRecheck };
            }
            _verdicts.Set(key, verdict, new MemoryCacheEntryOptions
            {
                Size = 1, AbsoluteExpirationRelativeToNow = verdict.Refusal is null ? s_maxAge : s_refusalRecheck,
            });
        }

        if (verdict.Refusal is not null)
            throw new ArchiveException(HttpStatusCode.Forbidden, verdict.Refusal);
    }

    public void Dispose()
    {
        _verdicts.Dispose();
        _reviews.Dispose();
    }

    /// <returns>Why the upload is refused; null if it is allowed.</returns>
    private async Task<string?> ReviewAsync(NodeName node, string token, CancellationToken cancellationToken)
    {
        using var lease = await _reviews.AcquireAsync(1, cancellationToken);
        if (!lease.IsAcquired)
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable, "it is still checking other agents' tokens");
        try
        {
            return await ReviewTokenAsync(node, token, cancellationToken);
        }
        catch (KubernetesException e)
        {
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable, $"it can't ask the API server which node uploads: {e.Message}", e);
        }
    }

    private async Task<string?> ReviewTokenAsync(NodeName node, string token, CancellationToken cancellationToken)
    {
        var request = new TokenReviewObject(new ObjectMeta(), new TokenReviewSpec(token, [Audience]));
        var status = (await api.CreateAsync(TokenReviewObject.Resource, request, cancellationToken)).Status;
        if (status is not { Authenticated: true, User: { } user } || status.Audiences?.Contains(Audience) != true)
            return $"the agent's token is not valid for the audience {Audience}{(status?.Error is { } error ? $": {error}" : "")}";
        if (user.Username != AgentUser)
            return $"the token is that of {user.Username}, not of an agent";
        if (user.Extra?.GetValueOrDefault(NodeNameKey) is [var owner])
            return owner == node.Value ? null : $"the agent of {owner} may not write the history of {node}";

        // Before Kubernetes 1.30, a token names only its pod.
        return user.Extra?.GetValueOrDefault(PodUidKey) is [var uid]
            && (await AgentPodObject.ListAsync(api, node, cancellationToken)).Any(pod => pod.Metadata.Uid == uid)
            ? null
            : $"the token belongs to no agent's pod on {node}";
    }

    /// <param name="Refusal">Null if uploads are allowed.</param>
    private sealed record Verdict(string? Refusal, DateTimeOffset CheckedAt, DateTimeOffset RecheckAt);
}
