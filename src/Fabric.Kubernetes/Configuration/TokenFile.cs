using System.Net.Http.Headers;
using k8s.Authentication;

namespace Fabric.Kubernetes;

/// <summary>A bearer token in a file that another process renews. It is cached for 30 s.</summary>
/// <remarks>The kubelet writes a service account's new token when a fifth of its life is left, so 30 s is early enough.</remarks>
internal sealed class TokenFile(string path, TimeProvider time) : ITokenProvider
{
    private static readonly TimeSpan CacheDuration = TimeSpan.FromSeconds(30);

    private volatile CachedToken? _last;

    public string Path => path;

    public async Task<AuthenticationHeaderValue> GetAuthenticationHeaderAsync(CancellationToken cancellationToken)
    {
        if (_last is { } last && time.GetElapsedTime(last.ReadAt) < CacheDuration)
            return last.Header;
        var token = (await File.ReadAllTextAsync(path, cancellationToken)).Trim();
        if (token.Length == 0)
            throw new InvalidDataException($"the token file {path} is empty");
        var cached = new CachedToken(new AuthenticationHeaderValue("Bearer", token), time.GetTimestamp());
        _last = cached;
        return cached.Header;
    }

    private sealed record CachedToken(AuthenticationHeaderValue Header, long ReadAt);
}
