using System.IO.Compression;
using System.Text;
using Fabric.Kubernetes;
using Microsoft.Extensions.Time.Testing;
using static Fabric.Cluster.Tests.ScriptedServer;

namespace Fabric.Cluster.Tests;

/// <summary>What the client makes of answers that go wrong on the wire.</summary>
public sealed class WireFaultTests
{
    private const string Node = """{"metadata":{"name":"a","resourceVersion":"7"}}""";

    private const string GzipHeader = "Content-Encoding: gzip\r\n";

    [Fact]
    public async Task A_write_refused_for_its_token_is_sent_again_with_the_rotated_one()
    {
        ScriptedServer? made = null;
        using var server = made = new ScriptedServer(Answer("401 Unauthorized", "{}"), Answer("201 Created", Node))
        {
            OnRequest = i => File.WriteAllText(made!.TokenFile, $"new{i}"),
        };
        using var api = server.Open();
        Assert.Equal("7", (await CreateAsync(api)).Metadata.ResourceVersion);
        Assert.Collection(server.Requests, r => Assert.Contains("Bearer old", r), r => Assert.Contains("Bearer new0", r));
    }

    [Fact]
    public async Task A_write_with_a_truncated_response_may_have_been_applied()
    {
        using var server = new ScriptedServer("HTTP/1.1 201 Created\r\nContent-Length: 500\r\n\r\n" + Node);
        using var api = server.Open();
        var failure = await Assert.ThrowsAsync<KubernetesException>(() => CreateAsync(api));
        Assert.Equal((ApiFault.Unreachable, false), (failure.Fault, failure.HadNoEffect));
    }

    [Fact]
    public async Task A_list_may_be_compressed()
    {
        using var server = new ScriptedServer(Answer("200 OK", Gzip($$"""{"metadata":{"resourceVersion":"7"},"items":[{{Node}}]}"""), GzipHeader));
        using var api = server.Open();

        var page = await api.ListAsync(NodeObject.Resource, ObjectQuery.All, 0, null, null, CancellationToken.None);

        Assert.Equal("a", Assert.Single(page.Items).Metadata.Name);
        Assert.Contains("Accept-Encoding: gzip", Assert.Single(server.Requests), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_response_that_only_claims_to_be_compressed_is_a_failed_request()
    {
        using var server = new ScriptedServer(Answer("201 Created", Node, GzipHeader));
        using var api = server.Open();

        Assert.False((await Assert.ThrowsAsync<KubernetesException>(() => CreateAsync(api))).HadNoEffect);
    }

    [Fact]
    public async Task A_compressed_error_keeps_its_message()
    {
        using var server = new ScriptedServer(Answer("422 Unprocessable Entity", Gzip("""{"kind":"Status","message":"the name is too long"}"""), GzipHeader));
        using var api = server.Open();

        Assert.Contains("the name is too long", (await Assert.ThrowsAsync<KubernetesException>(() => CreateAsync(api))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_429_response_carries_its_retry_delay()
    {
        using var server = new ScriptedServer(Answer("429 Too Many Requests", "slow down", "Retry-After: 7\r\n"));
        using var api = server.Open();
        var failure = await Assert.ThrowsAsync<KubernetesException>(() => CreateAsync(api));
        Assert.Equal((ApiFault.TooManyRequests, true, TimeSpan.FromSeconds(7)), (failure.Fault, failure.HadNoEffect, failure.RetryAfter!.Value));
        Assert.Contains("slow down", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("503 Service Unavailable", ApiFault.Unavailable, false)]
    [InlineData("500 Internal Server Error", ApiFault.Internal, false)]
    [InlineData("413 Request Entity Too Large", ApiFault.TooLarge, true)]
    [InlineData("422 Unprocessable Entity", ApiFault.Invalid, true)]
    public async Task A_response_without_a_Status_body_is_classified_by_its_HTTP_code(string status, ApiFault fault, bool undone)
    {
        using var server = new ScriptedServer(Answer(status, "<html>\nproxy</html>"));
        using var api = server.Open();
        var failure = await Assert.ThrowsAsync<KubernetesException>(() => CreateAsync(api));
        Assert.Equal((fault, undone), (failure.Fault, failure.HadNoEffect));
    }

    [Theory]
    [InlineData("AlreadyExists", ApiFault.AlreadyExists)]
    [InlineData("Conflict", ApiFault.Conflict)]
    [InlineData("", ApiFault.Conflict)]
    public async Task AlreadyExists_is_recognized_only_by_the_status_reason(string reason, ApiFault fault)
    {
        using var server = new ScriptedServer(Answer("409 Conflict", $$"""{"kind":"Status","code":409,"reason":"{{reason}}"}"""));
        using var api = server.Open();
        Assert.Equal(fault, (await Assert.ThrowsAsync<KubernetesException>(() => CreateAsync(api))).Fault);
    }

    [Fact]
    public async Task A_server_that_never_answers_leaves_a_write_unknown_at_the_deadline()
    {
        var time = new FakeTimeProvider();
        var asked = new TaskCompletionSource();
        using var server = new ScriptedServer((string?)null) { OnRequest = _ => asked.SetResult() };
        using var api = server.Open(time);
        var creating = CreateAsync(api);
        await asked.Task.WaitAsync(TimeSpan.FromSeconds(30));
        time.Advance(Fabric.Kubernetes.KubernetesApi.RequestTimeout);
        var failure = await Assert.ThrowsAsync<KubernetesException>(() => creating);
        Assert.Equal((ApiFault.Timeout, false), (failure.Fault, failure.HadNoEffect));
    }

    [Fact]
    public async Task A_request_that_was_never_sent_is_known_not_to_be_applied()
    {
        var server = new ScriptedServer();
        using var api = server.Open();
        server.Dispose();
        var failure = await Assert.ThrowsAsync<KubernetesException>(() => CreateAsync(api));
        Assert.True(failure.HadNoEffect);
    }

    [Fact]
    public async Task A_watch_gives_its_events_and_an_ERROR_ends_it_as_expired()
    {
        using var server = new ScriptedServer(VersionCheck, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
            + $$"""{"type":"ADDED","object":{{Node}}}""" + "\n"
            + """{"object":{"kind":"Node","metadata":{"resourceVersion":"9"}},"type":"BOOKMARK"}""" + "\n"
            + """{"type":"ERROR","object":{"kind":"Status","code":410,"reason":"Expired","message":"too old"}}""" + "\n");
        using var api = server.Open();
        var seen = new List<WatchEvent<NodeObject>>();
        var failure = await Assert.ThrowsAsync<KubernetesException>(async () =>
        {
            await foreach (var e in api.WatchAsync(NodeObject.Resource, ObjectQuery.All, "5", onAccepted: null, CancellationToken.None))
                seen.Add(e);
        });
        Assert.Equal(ApiFault.Expired, failure.Fault);
        Assert.Collection(seen,
            e => Assert.True(e is WatchEvent<NodeObject>.Upserted { IsNew: true, Object.Metadata.Name: "a" }),
            e => Assert.Equal(new WatchEvent<NodeObject>.Bookmark("9"), e));
    }

    [Fact]
    public async Task A_watch_cut_in_the_middle_of_an_event_is_a_failure()
    {
        using var server = new ScriptedServer(VersionCheck, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + """{"type":"ADDED","obj""");
        using var api = server.Open();
        var failure = await Assert.ThrowsAsync<KubernetesException>(async () =>
        {
            await foreach (var _ in api.WatchAsync(NodeObject.Resource, ObjectQuery.All, "5", onAccepted: null, CancellationToken.None))
            {
            }
        });
        Assert.Equal(ApiFault.Unreachable, failure.Fault);
    }

    [Fact]
    public void The_error_explains_that_there_is_neither_a_kubeconfig_nor_a_service_account()
    {
        var failure = Assert.Throws<KubernetesException>(() => Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(), TimeProvider.System));
        Assert.Contains("KUBERNETES_SERVICE_HOST", failure.Message, StringComparison.Ordinal);
    }

    private static string Gzip(string text)
    {
        using var bytes = new MemoryStream();
        using (var gzip = new GZipStream(bytes, CompressionLevel.Fastest))
            gzip.Write(Encoding.UTF8.GetBytes(text));
        return Encoding.Latin1.GetString(bytes.ToArray());
    }

    private static Task<NodeObject> CreateAsync(Fabric.Kubernetes.KubernetesApi api) =>
        api.CreateAsync(NodeObject.Resource, new NodeObject(new ObjectMeta("a")), CancellationToken.None);
}
