using System.Globalization;
using System.Net;

namespace Fabric.Kubernetes;

/// <summary>Chooses the proxy for an API server by the rules of Go's httpproxy package, which kubectl uses. .NET ignores CIDRs in NO_PROXY.</summary>
internal static class ApiProxy
{
    /// <param name="proxyUrl">The kubeconfig's <c>proxy-url</c>, which overrides the environment.</param>
    /// <returns>Null for a direct connection.</returns>
    /// <exception cref="FormatException">The proxy's URL is invalid.</exception>
    public static WebProxy? For(Uri server, string? proxyUrl, Func<string, string?> environment)
    {
        if (proxyUrl is not null)
            return Parse("proxy-url", proxyUrl);
        var exclusions = Variable("NO_PROXY")?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];
        if (server.IsLoopback || exclusions.Any(entry => Matches(entry.ToLowerInvariant(), server)))
            return null;
        foreach (var name in (string[])[server.Scheme == "https" ? "HTTPS_PROXY" : "HTTP_PROXY", "ALL_PROXY"])
        {
            if (Variable(name) is { } url)
                return Parse(name, url.Contains("://", StringComparison.Ordinal) ? url : $"http://{url}");
        }
        return null;

        string? Variable(string name) => new[] { name, name.ToLowerInvariant() }.Select(environment).FirstOrDefault(text => !string.IsNullOrWhiteSpace(text));
    }

    private static bool Matches(string entry, Uri server)
    {
        if (entry == "*")
            return true;
        var port = string.Create(CultureInfo.InvariantCulture, $":{server.Port}");
        if (IPAddress.TryParse(server.IdnHost, out var address))
        {
            return IPNetwork.TryParse(entry, out var network) ? network.Contains(address)
                : IPEndPoint.TryParse(entry, out var endpoint) && endpoint.Address.Equals(address) && (endpoint.Port == 0 || endpoint.Port == server.Port);
        }
        var domain = entry.EndsWith(port, StringComparison.Ordinal) ? entry[..^port.Length] : entry;
        var suffix = domain switch
        {
            ['*', '.', ..] => domain[1..],
            ['.', ..] => domain,
            _ => $".{domain}",
        };
        return server.IdnHost == domain || server.IdnHost.EndsWith(suffix, StringComparison.Ordinal);
    }

    // The URL may contain a password, so messages and the proxy's address leave that part out.
    private static WebProxy Parse(string source, string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url is not { Scheme: "http" or "https" or "socks5" or "socks5h", Host.Length: > 0 })
            throw new FormatException($"{source} must be a URL that begins with http://, https:// or socks5://");
        var address = new UriBuilder(url.Scheme == "socks5h" ? "socks5" : url.Scheme, url.Host, url.Port < 0 ? 1080 : url.Port).Uri;
        var login = url.UserInfo.Split(':', 2).Select(part => Uri.UnescapeDataString(part)).ToArray();
        return new WebProxy(address) { Credentials = url.UserInfo.Length == 0 ? null : new NetworkCredential(login[0], login.ElementAtOrDefault(1)) };
    }
}
