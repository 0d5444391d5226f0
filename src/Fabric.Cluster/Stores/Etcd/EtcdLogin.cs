using Fabric.Cluster.EtcdApi;

namespace Fabric.Cluster;

/// <summary>Caches etcd's auth token. Logs in when the token is first needed, and after it was rejected.</summary>
/// <remarks>
/// A login costs etcd a bcrypt hash, which it finishes even if the client has timed out. Retrying slow logins would keep a busy etcd from ever completing
/// one in time. So all calls share one login per member, which continues when they stop waiting.
/// </remarks>
internal sealed class EtcdLogin(
    EtcdOptions options, TimeProvider time, Func<EtcdEndpoint, AuthenticateRequest, CancellationToken, Task<AuthenticateResponse>> authenticate)
{
    /// <summary>Long, because it only has to end a login whose response was lost.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly Dictionary<EtcdEndpoint, Task<string>> _logins = [];
    private string? _token;

    public void Invalidate() => _token = null;

    /// <summary>Keeps a newer token that another call has fetched meanwhile.</summary>
    public void Invalidate(string refused)
    {
        if (_token == refused)
            Invalidate();
    }

    /// <returns>Empty if there is no user, or etcd's authentication is off. All members accept the token.</returns>
    public async Task<string> GetTokenAsync(EtcdEndpoint member, CancellationToken cancellationToken)
    {
        if (options.User is null)
            return "";
        if (_token is not null)
            return _token;
        if (!_logins.TryGetValue(member, out var login) || login.IsCompleted)
            _logins[member] = login = LogInAsync(member);
        return await login.WaitAsync(cancellationToken);
    }

    private async Task<string> LogInAsync(EtcdEndpoint member)
    {
        using var timeout = new CancellationTokenSource(Timeout, time);
        var request = new AuthenticateRequest { Name = options.User, Password = options.Password ?? ReadPassword() };
        try
        {
            return _token = (await authenticate(member, request, timeout.Token)).Token;
        }
        catch (EtcdException e) when (e.Detail.Contains("authentication is not enabled", StringComparison.Ordinal))
        {
            return _token = "";
        }
        catch (EtcdException e)
        {
            // The requests that wait for the token have not been sent.
            throw new EtcdException(member, e.Detail, e.Fault, isKnownNotApplied: true, e);
        }
    }

    private string ReadPassword()
    {
        try
        {
            var text = File.ReadAllText(options.PasswordFile!);
            return text.EndsWith("\r\n", StringComparison.Ordinal) ? text[..^2] : text.EndsWith('\n') ? text[..^1] : text;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new EtcdException(options.Endpoints[0], $"password-file={options.PasswordFile}: {e.Message}", EtcdFault.Refusal,
                isKnownNotApplied: true, e);
        }
    }
}
