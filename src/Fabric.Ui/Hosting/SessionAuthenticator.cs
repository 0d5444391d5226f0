using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Components.Endpoints;

namespace Fabric.Ui.Hosting;

/// <summary>Authentication middleware that admits only the browser that opened the link that <c>fabric ui</c> prints.</summary>
/// <remarks>
/// Other local users can reach the port, but lack the session key. Web pages can reach it through DNS rebinding, but their Host or Origin header is not the
/// loopback address. The key is not a cookie, because browsers send cookies to every port of a host, including other users' servers. start.js keeps it in the
/// origin's local storage.
/// </remarks>
internal sealed class SessionAuthenticator
{
    public const string TokenParameter = "token";

    // Allow only same-origin scripts, styles and connections, so that content injected through a pod name can't load anything.
    private const string ContentPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'self'; frame-ancestors 'none'";

    private const string InvalidLinkMessage = "This link has been used, or belongs to another web UI: start fabric ui again, and open the link that it prints.";

    private readonly string _key = NewSecret();
    private string? _token = NewSecret();

    /// <summary>The single-use token in the printed link.</summary>
    public string Token => _token ?? "";

    /// <summary>Runs after routing. Pages and assets are public, because all data goes through the Blazor connection.</summary>
    public async Task AuthenticateAsync(HttpContext context, RequestDelegate next)
    {
        var (request, response) = (context.Request, context.Response);
        response.Headers.ContentSecurityPolicy = ContentPolicy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "same-origin";
        response.Headers.CacheControl = "no-store";
        if (!IsLoopbackHost(request.Host) || request.Headers.Origin is { Count: > 0 } origin && origin != $"http://{request.Host}")
            await RefuseAsync(context, "The web UI answers only on the loopback address: open http://127.0.0.1 with its port.");
        else if (HttpMethods.IsPost(request.Method) && request.Path == "/session")
            await OpenSessionAsync(context);
        else if (SecretEquals(SecretOf(request), _key) || IsPublic(context))
            await next(context);
        else
            await RefuseAsync(context, InvalidLinkMessage);
    }

    /// <summary>Returns the session key to a client that presents the link's token or the key itself.</summary>
    private Task OpenSessionAsync(HttpContext context)
    {
        var isToken = SecretEquals(context.Request.Query[TokenParameter], _token) && Interlocked.Exchange(ref _token, null) is not null;
        return isToken || SecretEquals(SecretOf(context.Request), _key) ? context.Response.WriteAsync(_key) : RefuseAsync(context, InvalidLinkMessage);
    }

    // Blazor sends two requests without the key: for its list of start scripts, and a closing tab's beacon, which has the connection's secret id.
    private static bool IsPublic(HttpContext context) => context.Request.Path.Value is "/_blazor/initializers" or "/_blazor/disconnect"
        || HttpMethods.IsGet(context.Request.Method) && context.GetEndpoint()?.Metadata.Any(m => m is ComponentTypeMetadata or IAllowAnonymous) == true;

    /// <summary>Reads the session key. Browsers can't set headers on a WebSocket, so SignalR passes the key in the query string.</summary>
    private static string? SecretOf(HttpRequest request) =>
        request.Headers.Authorization.ToString().Split(' ') is ["Bearer", var key] ? key : request.Query["access_token"];

    private static Task RefuseAsync(HttpContext context, string message)
    {
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync($"{message}\n");
    }

    // Any port: it may be forwarded from another host (ssh -L).
    private static bool IsLoopbackHost(HostString host) =>
        host.Host is "localhost" || IPAddress.TryParse(host.Host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address);

    private static bool SecretEquals(string? presented, string? secret) =>
        secret is not null && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(presented ?? ""), Encoding.UTF8.GetBytes(secret));

    private static string NewSecret() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(24));
}
