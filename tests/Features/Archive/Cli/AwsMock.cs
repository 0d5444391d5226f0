using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Fabric.Cli.Tests;

/// <summary>On the loopback address: an empty bucket, and the services from which AWS's SDK gets credentials.</summary>
internal sealed class AwsMock : IAsyncDisposable
{
    private readonly WebApplication _application;

    private AwsMock()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _application = builder.Build();
        _application.Run(HandleAsync);
    }

    public string Url => _application.Urls.First();

    /// <summary>The method and path of each request, and the key or token that it had.</summary>
    public ConcurrentQueue<string> Requests { get; } = [];

    public static async Task<AwsMock> StartAsync()
    {
        var mock = new AwsMock();
        await mock._application.StartAsync();
        return mock;
    }

    public ValueTask DisposeAsync() => _application.DisposeAsync();

    private async Task HandleAsync(HttpContext context)
    {
        var (request, expiry) = (context.Request, $"{DateTime.UtcNow.AddHours(1):s}Z");
        var secret = request.HasFormContentType ? $"{(await request.ReadFormAsync())["WebIdentityToken"]}" : $"{request.Headers.Authorization}";
        Requests.Enqueue($"{request.Method} {request.Path.Value!.TrimEnd('/')} {secret.Split("Credential=")[^1].Split('/')[0]}");
        (context.Response.StatusCode, var body) = (request.Method, request.Path.Value!.TrimEnd('/')) switch
        {
            ("POST", "/sts") when secret == "wrong" =>
                (403, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>no such role</Message></Error></ErrorResponse>"),
            ("POST", "/sts") => (200, $"""
                <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>role-key</AccessKeyId>
                <SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>{expiry}</Expiration></Credentials>
                <AssumedRoleUser><Arn>arn:aws:sts::1:assumed-role/r/s</Arn></AssumedRoleUser>
                </AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
                """),
            ("GET", "/pod-identity") => (200, $$"""{"AccessKeyId": "pod-key", "SecretAccessKey": "s", "Token": "t", "Expiration": "{{expiry}}"}"""),
            ("GET", "/history") => (200, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"),
            // This server lacks DeleteObjects, and refuses to delete a missing object.
            ("POST", "/history") => (400, "<Error><Code>NotImplemented</Code></Error>"),
            ("DELETE", "/history/a") => (204, ""),
            _ => (404, "<Error><Code>NoSuchKey</Code></Error>"),
        };
        if (body.Length > 0)
            await context.Response.WriteAsync(body);
    }
}
