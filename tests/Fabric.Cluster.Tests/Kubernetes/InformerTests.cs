using System.Collections.Concurrent;
using System.Threading.Channels;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static Fabric.Cluster.Tests.ScriptedServer;

namespace Fabric.Cluster.Tests;

/// <summary>What an informer has after whatever its server answered.</summary>
public sealed class InformerTests
{
    private static readonly string s_emptyList = Answer("200 OK", """{"metadata":{"resourceVersion":"5"},"items":[]}""");

    [Fact]
    public async Task After_a_410_it_relists_in_pages_and_drops_objects_deleted_meanwhile()
    {
        using var server = new ScriptedServer(
            Answer("200 OK", """{"metadata":{"resourceVersion":"5"},"items":[{"metadata":{"name":"a"}},{"metadata":{"name":"b"}}]}"""),
            Answer("200 OK", """{"type":"ERROR","object":{"code":410,"reason":"Expired","message":"too old"}}""" + "\n"),
            Answer("200 OK", """{"metadata":{"resourceVersion":"9","continue":"n"},"items":[{"metadata":{"name":"b"}}]}"""),
            Answer("200 OK", """{"metadata":{"resourceVersion":"9"},"items":[{"metadata":{"name":"c"}}]}"""),
            null);
        using var api = server.Open();
        var informer = new Informer<NodeObject, string>(
            api, NodeObject.Resource, ObjectQuery.All, n => n.Metadata.Name!, TimeProvider.System, NullLogger.Instance);
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var running = informer.RunAsync(stop.Token);
        while (true)
        {
            var seen = informer.Changed.Count;
            if (informer.Objects.Values.Order().SequenceEqual(["b", "c"]))
                break;
            await informer.Changed.WaitAsync(seen, stop.Token);
        }
        Assert.True(informer.HasSynced);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Theory]
    [InlineData("rejected", 0)]
    [InlineData("rejected worked rejected", 0)]
    [InlineData("rejected rejected", 2)]
    [InlineData("rejected rejected rejected rejected", 2)]
    [InlineData("refused refused refused refused", 2)]
    public async Task A_410_for_a_new_list_is_reported_once_and_only_when_it_repeats(string watches, int expectedReports)
    {
        const string Status = """{"kind":"Status","code":410,"reason":"Expired","message":"too old"}""";
        const string Gone = $$"""{"type":"ERROR","object":{{Status}} }""" + "\n";
        const string Added = """{"type":"ADDED","object":{"metadata":{"name":"a","resourceVersion":"6"}}}""" + "\n";
        string AnswerTo(string watch) => watch == "refused" ? Answer("410 Gone", Status) : Answer("200 OK", watch == "worked" ? Added + Gone : Gone);

        var reports = await ReportsUntilRecoveryAsync([.. watches.Split(' ').SelectMany(watch => new[] { s_emptyList, AnswerTo(watch) }), s_emptyList]);

        Assert.Equal(expectedReports, reports.Count);
    }

    [Fact]
    public async Task Watches_that_are_accepted_and_then_fail_at_once_are_one_outage()
    {
        var failing = Answer("200 OK", """{"type":"ERROR","object":{"code":500,"reason":"InternalError","message":"no leader"}}""" + "\n");

        var reports = await ReportsUntilRecoveryAsync([s_emptyList, failing, VersionCheck, failing, VersionCheck, failing, VersionCheck]);

        Assert.Collection(reports,
            report => Assert.Contains("can't be watched", report, StringComparison.Ordinal),
            report => Assert.EndsWith("the Kubernetes API answers again", report, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_object_seen_only_in_an_interrupted_list_is_reported_as_deleted()
    {
        using var server = new ScriptedServer(
            Answer("200 OK", """{"metadata":{"resourceVersion":"5","continue":"n"},"items":[{"metadata":{"name":"a"}}]}"""),
            Answer("410 Gone", """{"kind":"Status","code":410,"reason":"Expired","message":"too old"}"""),
            Answer("200 OK", """{"metadata":{"resourceVersion":"9"},"items":[{"metadata":{"name":"b"}}]}"""),
            null);
        using var api = server.Open();
        var index = new HashSet<string>();
        var informer = new Informer<NodeObject, bool>(
            api, NodeObject.Resource, ObjectQuery.All, n => index.Add(n.Metadata.Name!), TimeProvider.System, NullLogger.Instance, () => -1)
        {
            OnChanged = (key, isThere) => index.RemoveWhere(name => name == key.Name && !isThere),
        };
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var running = informer.RunAsync(stop.Token);

        await informer.Changed.UntilAsync(() => informer.HasSynced, stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        Assert.Equal(["b"], index);
    }

    [Fact]
    public async Task A_fault_ends_when_the_watch_resumes_although_no_event_follows()
    {
        using var server = new ScriptedServer(
            Answer("200 OK", """{"metadata":{"resourceVersion":"5"},"items":[{"metadata":{"name":"a"}}]}"""),
            Answer("403 Forbidden", """{"kind":"Status","code":403,"reason":"Forbidden","message":"not yet"}"""),
            VersionCheck,
            Answer("200 OK", ""),
            null);
        using var api = server.Open();
        var reports = Channel.CreateUnbounded<string>();
        var informer = new Informer<NodeObject, string>(
            api, NodeObject.Resource, ObjectQuery.All, n => n.Metadata.Name!, TimeProvider.System, new CallbackLogger(text => reports.Writer.TryWrite(text)));
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var running = informer.RunAsync(stop.Token);

        Assert.Contains("can't be watched", await reports.Reader.ReadAsync(stop.Token), StringComparison.Ordinal);
        Assert.EndsWith("the Kubernetes API answers again", await reports.Reader.ReadAsync(stop.Token), StringComparison.Ordinal);
        Assert.Null(informer.Fault);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 2)]
    public async Task Throttling_is_reported_only_when_it_lasts(int throttles, int expectedReports)
    {
        const string Status = """{"kind":"Status","code":429,"reason":"TooManyRequests","message":"storage is (re)initializing"}""";
        using var server = new ScriptedServer(
        [
            Answer("200 OK", """{"metadata":{"resourceVersion":"5"},"items":[]}"""),
            .. Enumerable.Repeat(Answer("429 Too Many Requests", Status), throttles),
            VersionCheck,
            Answer("200 OK", """{"type":"ADDED","object":{"metadata":{"name":"a","resourceVersion":"6"}}}""" + "\n"),
            null,
        ]);
        using var api = server.Open();
        var reports = Channel.CreateUnbounded<string>();
        // A jitter of -1 takes the pauses out.
        var informer = new Informer<NodeObject, string>(
            api, NodeObject.Resource, ObjectQuery.All, n =>
                n.Metadata.Name!, TimeProvider.System, new CallbackLogger(text => reports.Writer.TryWrite(text)), () => -1);
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var running = informer.RunAsync(stop.Token);

        await informer.Changed.UntilAsync(() => informer.Objects.Count == 1, stop.Token);

        Assert.Equal(expectedReports, reports.Reader.Count);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Theory]
    [InlineData(999, "", "limit=1 limit=500")]
    [InlineData(1000, "", "limit=1 resourceVersion=5")]
    [InlineData(1000, "504", "limit=1 resourceVersion=5 resourceVersion=5")]
    [InlineData(1000, "429", "limit=1 resourceVersion=5 resourceVersion=5")]
    [InlineData(1000, "504 504 504 504", "limit=1 resourceVersion=5 resourceVersion=5 resourceVersion=5 resourceVersion=5 limit=500")]
    public async Task Large_lists_use_the_watch_cache_unless_it_lags_behind_etcd(int remaining, string failures, string expectedQueries)
    {
        const string Status = """{"kind":"Status","code":504,"reason":"Timeout","message":"Too large resource version: 5, current: 3"}""";
        using var server = new ScriptedServer(
        [
            Answer("200 OK", $$"""{"metadata":{"resourceVersion":"5","continue":"n","remainingItemCount":{{remaining}} },"items":[{"metadata":{} }]}"""),
            .. failures.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(code => code == "504"
                ? Answer("504 Gateway Timeout", Status, "Retry-After: 0\r\n")
                : Answer("429 Too Many Requests", """{"kind":"Status","code":429,"message":"storage is (re)initializing"}""", "Retry-After: 0\r\n")),
            Answer("200 OK", """{"metadata":{"resourceVersion":"6"},"items":[{"metadata":{"name":"b"}}]}"""),
            null,
        ]);
        using var api = server.Open();
        var informer = new Informer<NodeObject, string>(
            api, NodeObject.Resource, ObjectQuery.All, n => n.Metadata.Name!, TimeProvider.System, NullLogger.Instance)
        { ListsFromCache = true };
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var running = informer.RunAsync(stop.Token);
        while (true)
        {
            var seen = informer.Changed.Count;
            if (informer.Objects.Values.SequenceEqual(["b"]))
                break;
            await informer.Changed.WaitAsync(seen, stop.Token);
        }
        Assert.Equal(expectedQueries.Split(' ').Select(query => $"/api/v1/nodes?{query}"),
            server.Requests.Select(r => r.Split(' ')[1]).Where(r => !r.Contains("watch=", StringComparison.Ordinal)));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Fact]
    public async Task An_absent_kind_is_listed_again_as_soon_as_its_definition_appears()
    {
        using var server = new ScriptedServer(
            Answer("404 Not Found", """{"kind":"Status","code":404,"reason":"NotFound"}"""),
            Answer("200 OK", """{"metadata":{"resourceVersion":"5"},"items":[]}"""),
            Answer("200 OK", """{"type":"ADDED","object":{"metadata":{"name":"networks.fabric.cni.dev","resourceVersion":"6"}}}""" + "\n"),
            Answer("200 OK", """{"metadata":{"resourceVersion":"7"},"items":[{"metadata":{"name":"a"}}]}"""),
            null);
        using var api = server.Open();
        var informer = new Informer<NetworkObject, bool>(api, NetworkObject.Resource, ObjectQuery.All, _ => true, TimeProvider.System, NullLogger.Instance)
        {
            IsOptional = true,
        };
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(45));
        var running = informer.RunAsync(stop.Token);

        await informer.Changed.UntilAsync(() => informer.Objects.Count == 1, stop.Token);

        Assert.Contains("customresourcedefinitions?fieldSelector=metadata.name%3Dnetworks.fabric.cni.dev&watch=true", server.Requests.ElementAt(2),
            StringComparison.Ordinal);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Fact]
    public async Task A_status_update_of_a_Node_is_no_change_for_the_leader()
    {
        const string Node = """{"metadata":{"name":"a","uid":"u","labels":{"zone":"1"}},"spec":{"podCIDRs":["10.244.0.0/24"]}}""";
        using var server = new ScriptedServer(
            Answer("200 OK", $$"""{"metadata":{"resourceVersion":"5"},"items":[{{Node}}]}"""),
            Answer("200 OK", $$"""{"type":"MODIFIED","object":{{Node}} }""" + "\n" + """{"type":"ADDED","object":{"metadata":{"name":"b","uid":"v"}}}""" + "\n"),
            null);
        using var api = server.Open();
        var informer = new Informer<NodeObject, NodeObservation>(api, NodeObject.Resource, ObjectQuery.All, n =>
            new NodeObservation(new NodeName(n.Metadata.Name!), n.Metadata.Uid!, [.. (n.Spec?.PodCIDRs ?? []).Select(cidr => Cidr.Parse(cidr))])
            {
                Labels = n.Metadata.Labels,
            }, TimeProvider.System, NullLogger.Instance);
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(45));
        var running = informer.RunAsync(stop.Token);

        await informer.Changed.UntilAsync(() => informer.Objects.Count == 2, stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        Assert.Equal(2, informer.Changed.Count);
    }

    /// <summary>The lines that an informer logs until it has no fault any more, when an idle watch follows the script.</summary>
    private static async Task<IReadOnlyList<string>> ReportsUntilRecoveryAsync(string[] script)
    {
        using var server = new ScriptedServer([.. script, IdleWatch]);
        using var api = server.Open();
        var (time, reports) = (new FakeTimeProvider(), new ConcurrentQueue<string>());
        var informer = new Informer<NodeObject, string>(
            api, NodeObject.Resource, ObjectQuery.All, n => n.Metadata.Name!, time, new CallbackLogger(reports.Enqueue), () => -1)
        {
            // A watch counts as working once it has lasted a second.
            OnChanged = (_, _) => time.Advance(TimeSpan.FromSeconds(1)),
        };
        using var stop = new CancellationTokenSource();
        var running = informer.RunAsync(stop.Token);

        await LabWait.UntilAsync(() => Task.FromResult(server.Requests.Count > script.Length), "the last watch starts", TimeSpan.FromSeconds(60));
        await LabWait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return Task.FromResult(informer.Fault is null && reports.Count != 1);
        }, "the recovery is reported", TimeSpan.FromSeconds(60));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        return [.. reports];
    }
}
