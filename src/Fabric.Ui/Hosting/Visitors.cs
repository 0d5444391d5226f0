using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Net.Http.Headers;

namespace Fabric.Ui.Hosting;

/// <summary>Admits the browser that was opened with the printed link, and nobody else.</summary>
/// <remarks>
/// Other users of the machine can reach the port, and so can every web page that the browser shows, by a name that its owner points to 127.0.0.1 (DNS
/// rebinding). The first lack the cookie; the others come with a Host or an Origin that is not this machine's.
/// </remarks>
internal sealed class Visitors
{
    public const string TokenParameter = "token";

    // Scripts, styles and connections of this page only; whatever is in a pod's name can't load anything.
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'self'; frame-ancestors 'none'";

    private readonly string _cookie = NewSecret();
    private string? _token = NewSecret();

    /// <summary>Opens the page once.</summary>
    public string Token => _token ?? "";

    public async Task AdmitAsync(HttpContext context, RequestDelegate next)
    {
        var (request, response) = (context.Request, context.Response);
        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "no-referrer";
        response.Headers.CacheControl = "no-store";
        if (!IsThisMachine(request.Host) || request.Headers.Origin is { Count: > 0 } origin && origin != $"http://{request.Host}")
            await RefuseAsync(context, "The web UI answers only on the loopback address: open http://127.0.0.1 with its port.");
        else if (IsSame(request.Cookies[NameOf(request)], _cookie))
            await next(context);
        else if (request.Query.TryGetValue(TokenParameter, out var token) && IsSame(token, _token))
            await WelcomeAsync(context);
        // A link in another site's page makes the browser keep the cookie back. Following it from here, it does not.
        else if (request.Headers["Sec-Fetch-Site"] == "cross-site" && request.Headers["Sec-Fetch-Mode"] == "navigate")
            await GoOnAsync(context, $"{request.Path}{request.QueryString}");
        else
            await RefuseAsync(context, "This link has been used, or belongs to another web UI: start fabric ui again, and open the link that it prints.");
    }

    private async Task WelcomeAsync(HttpContext context)
    {
        _token = null;
        var cookie = new SetCookieHeaderValue(NameOf(context.Request), _cookie)
        {
            HttpOnly = true, Path = "/", SameSite = Microsoft.Net.Http.Headers.SameSiteMode.Strict,
        };
        context.Response.Headers.SetCookie = cookie.ToString();
        var left = QueryString.Create(context.Request.Query.Where(q => q.Key != TokenParameter));
        await GoOnAsync(context, $"{context.Request.Path}{left}");
    }

    /// <summary>Leads to an address by a page instead of a redirection: the browser then counts this site as where it comes from.</summary>
    private static Task GoOnAsync(HttpContext context, string address)
    {
        context.Response.ContentType = "text/html; charset=utf-8";
        // Without an icon of its own, a browser asks for one.
        return context.Response.WriteAsync("<!DOCTYPE html><title>Fabric</title><link rel=\"icon\" href=\"data:,\">"
            + $"<meta http-equiv=\"refresh\" content=\"0;url={WebUtility.HtmlEncode(address)}\">");
    }

    private static Task RefuseAsync(HttpContext context, string why)
    {
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync($"{why}\n");
    }

    // Any port: it may be forwarded from another machine (ssh -L).
    private static bool IsThisMachine(HostString host) =>
        host.Host is "localhost" || IPAddress.TryParse(host.Host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address);

    /// <summary>Browsers send a cookie to every port of a host, so two pages need two names.</summary>
    private static string NameOf(HttpRequest request) => $"fabric-ui-{request.Host.Port ?? 80}";

    private static bool IsSame(string? given, string? secret) =>
        secret is not null && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(given ?? ""), Encoding.UTF8.GetBytes(secret));

    private static string NewSecret() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(24));
}
