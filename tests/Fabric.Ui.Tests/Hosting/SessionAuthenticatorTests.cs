using System.Net;
using Fabric.CommandLine;
using Fabric.Ui.Hosting;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Tests.Hosting;

public sealed class SessionAuthenticatorTests : IAsyncLifetime
{
    private readonly SessionAuthenticator _authenticator = new();
    private readonly HttpClient _browser = new(new SocketsHttpHandler { UseCookies = false, UseProxy = false });
    private UiFixture _fixture = null!;
    private Microsoft.AspNetCore.Builder.WebApplication _page = null!;

    public async Task InitializeAsync()
    {
        _fixture = await UiFixture.CreateAsync();
        _page = await UiServer.StartAsync(null, new ClusterIndex(_fixture.Source), _authenticator, CancellationToken.None);
    }

    public async Task DisposeAsync()
    {
        _browser.Dispose();
        await _page.DisposeAsync();
        await _fixture.DisposeAsync();
    }

    [Fact]
    public async Task The_link_gives_the_session_key_once_and_sets_no_cookie()
    {
        var link = $"/session?token={_authenticator.Token}";

        using var session = await AskAsync(HttpMethod.Post, link);
        using var again = await AskAsync(HttpMethod.Post, link);
        using var connection = await AskAsync(HttpMethod.Post, "/_blazor/negotiate", await session.Content.ReadAsStringAsync());

        Assert.False(session.Headers.Contains("Set-Cookie"));
        Assert.Equal((HttpStatusCode.Forbidden, HttpStatusCode.OK), (again.StatusCode, connection.StatusCode));
    }

    [Theory]
    [InlineData("POST", "/")]
    [InlineData("POST", "/session")]
    [InlineData("POST", "/session?token=00")]
    [InlineData("POST", "/_blazor/negotiate")]
    [InlineData("GET", "/_blazor?access_token=00")]
    public async Task Without_the_key_no_connection_opens(string method, string address)
    {
        using var answer = await AskAsync(new HttpMethod(method), address, "00");

        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
    }

    [Fact]
    public async Task A_page_has_no_data_without_a_connection()
    {
        using var page = await AskAsync(HttpMethod.Get, "/pods");

        Assert.Equal(HttpStatusCode.OK, page.StatusCode);
        Assert.DoesNotContain("node-a", await page.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_path_that_looks_like_a_host_does_not_redirect()
    {
        using var answer = await AskAsync(HttpMethod.Get, $"//elsewhere.example/?token={_authenticator.Token}");

        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
        Assert.DoesNotContain("elsewhere", await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("rebound.example", null)]
    [InlineData("127.0.0.1.example:9444", null)]
    [InlineData("localhost:9444", "http://rebound.example")]
    [InlineData("localhost:9444", "null")]
    public async Task A_cross_origin_request_is_refused_even_with_the_key(string host, string? origin)
    {
        using var session = await AskAsync(HttpMethod.Post, $"/session?token={_authenticator.Token}");

        using var answer = await AskAsync(HttpMethod.Post, "/_blazor/negotiate", await session.Content.ReadAsStringAsync(), host, origin);

        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
    }

    [Fact]
    public async Task The_page_has_no_external_resources_or_inline_scripts()
    {
        using var page = await AskAsync(HttpMethod.Get, "/");

        var policy = Assert.Single(page.Headers.GetValues("Content-Security-Policy"));
        Assert.StartsWith("default-src 'none'; script-src 'self'; style-src 'self'; ", policy, StringComparison.Ordinal);
        Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);
        Assert.DoesNotMatch("(src|href)=\"(https?:|//)", await page.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task An_explicit_port_that_is_in_use_is_reported()
    {
        var port = new Uri(_page.Urls.Single()).Port;

        var refused = await Assert.ThrowsAsync<CommandException>(
            () => UiServer.StartAsync(port, new ClusterIndex(_fixture.Source), new SessionAuthenticator(), CancellationToken.None));
        await using var other = await UiServer.StartAsync(null, new ClusterIndex(_fixture.Source), new SessionAuthenticator(), CancellationToken.None);

        Assert.Equal($"port {port} is taken on this host: choose another with --port, or omit the option", refused.Message);
        Assert.NotEqual(port, new Uri(other.Urls.Single()).Port);
    }

    private async Task<HttpResponseMessage> AskAsync(HttpMethod method, string address, string? key = null, string? host = null, string? origin = null)
    {
        using var request = new HttpRequestMessage(method, new Uri(_page.Urls.Single() + address));
        if (host is not null)
            request.Headers.Host = host;
        if (origin is not null)
            request.Headers.Add("Origin", origin);
        if (key is not null)
            request.Headers.Add("Authorization", $"Bearer {key}");
        return await _browser.SendAsync(request);
    }
}
