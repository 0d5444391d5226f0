using System.IO.Pipelines;
using System.Net;
using System.Text;

namespace Fabric.Remoting.Tests;

/// <summary>An agent answers what another one asks, however long the answer is and however it ends.</summary>
public sealed class QuestionTests : ClusterBench
{
    [Fact]
    public async Task A_long_response_arrives_complete_and_in_order()
    {
        var expected = new byte[(ResponseActor.PartBytes * 5) + 17];
        new Random(1).NextBytes(expected);

        var (status, answer) = await AskAsync(await StartTwoAsync(new Answers(async (question, stream, cancellationToken) =>
        {
            Assert.Equal("/v1/events?limit=5", question);
            foreach (var piece in expected.Chunk(100_000))
                await stream.WriteAsync(piece, cancellationToken);
        })), "/v1/events?limit=5");

        Assert.Equal(200, status);
        Assert.Equal(expected, answer);
    }

    [Fact]
    public async Task An_empty_response_has_its_status()
    {
        var (status, answer) = await AskAsync(await StartTwoAsync(new Answers((_, _, _) => Task.CompletedTask) { Status = 404 }), "");
        Assert.Equal((404, 0), (status, answer.Length));
    }

    [Fact]
    public async Task A_cluster_client_sends_and_serves_requests()
    {
        var system = Echo.Options with { RequestHandler = new Answers(
            (question, stream, cancellationToken) => stream.WriteAsync(Encoding.UTF8.GetBytes(question), cancellationToken).AsTask()) };
        var member = await StartAsync("node-1", seats: 1, system: system);
        await AssertOneAsync(member);
        var client = await StartAsync("node-2", seats: 1, system: system);
        await Wait.UntilAsync(() => client.Cluster.Status is { Slot: null, System: not null }, () => Story([client]));

        foreach (var (from, to) in new[] { (member, client), (client, member) })
        {
            using var answer = new MemoryStream();
            var place = AgentCluster.AddressOf(new IPEndPoint(IPAddress.Loopback, to.Port));
            await RemoteRequest.SendAsync(from.Cluster.Status.System!, place, to.Node, _ => { }, answer, CancellationToken.None);
            Assert.Equal(to.Node, Encoding.UTF8.GetString(answer.ToArray()));
        }
    }

    [Fact]
    public async Task Available_data_is_flushed_before_the_response_completes()
    {
        var go = new TaskCompletionSource();
        var agents = await StartTwoAsync(new Answers(async (_, stream, cancellationToken) =>
        {
            await stream.WriteAsync("first\n"u8.ToArray(), cancellationToken);
            await go.Task;
            await stream.WriteAsync("second\n"u8.ToArray(), cancellationToken);
        }));
        var pipe = new Pipe();
        using var lines = new StreamReader(pipe.Reader.AsStream());
        await using var to = pipe.Writer.AsStream();

        var asked = AskAsync(agents, "", to);
        Assert.Equal("first", await lines.ReadLineAsync().WaitAsync(Wait.Deadline));
        go.SetResult();

        Assert.Equal("second", await lines.ReadLineAsync().WaitAsync(Wait.Deadline));
        await asked;
    }

    [Fact]
    public async Task An_aborted_response_is_not_mistaken_for_a_complete_one()
    {
        var agents = await StartTwoAsync(new Answers(async (_, stream, cancellationToken) =>
        {
            await stream.WriteAsync(new byte[ResponseActor.PartBytes * 2], cancellationToken);
            throw new IOException("the journal is damaged");
        }));

        await Assert.ThrowsAsync<IOException>(() => AskAsync(agents, ""));
    }

    [Fact]
    public async Task A_response_is_cancelled_when_the_requester_stops_reading()
    {
        var given = new TaskCompletionSource();
        var agents = await StartTwoAsync(new Answers(async (_, stream, cancellationToken) =>
        {
            using var end = cancellationToken.Register(given.SetResult);
            while (true)
                await stream.WriteAsync(new byte[100_000], cancellationToken);
        }));

        await Assert.ThrowsAsync<NotSupportedException>(() => AskAsync(agents, "", new MemoryStream(new byte[1], writable: false)));

        await given.Task.WaitAsync(Wait.Deadline);
    }

    [Fact]
    public async Task Requests_above_the_concurrency_limit_are_refused()
    {
        var (go, waiting) = (new TaskCompletionSource(), 0);
        var agents = await StartTwoAsync(new Answers(async (_, _, _) =>
        {
            Interlocked.Increment(ref waiting);
            await go.Task;
        }));
        var asked = Enumerable.Range(0, RequestsActor.MaxRequests).Select(_ => AskAsync(agents, "")).ToArray();
        await Wait.UntilAsync(() => Volatile.Read(ref waiting) == asked.Length, () => $"{waiting}");

        var (status, answer) = await AskAsync(agents, "");
        go.SetResult();

        Assert.Equal(503, status);
        Assert.Contains("too many concurrent requests", Encoding.UTF8.GetString(answer), StringComparison.Ordinal);
        Assert.All(await Task.WhenAll(asked), a => Assert.Equal(200, a.Status));
    }

    private async Task<TestAgent[]> StartTwoAsync(IRemoteRequestHandler answers)
    {
        var system = Echo.Options with { RequestHandler = answers };
        var agents = await Task.WhenAll(StartAsync("node-1", system: system), StartAsync("node-2", system: system));
        await AssertOneAsync(agents);
        return agents;
    }

    private static async Task<(int Status, byte[] Answer)> AskAsync(TestAgent[] agents, string question, Stream? to = null)
    {
        var status = 0;
        using var answer = new MemoryStream();
        var other = Akka.Cluster.Cluster.Get(agents[1].Cluster.Status.System!).SelfAddress;
        await RemoteRequest.SendAsync(agents[0].Cluster.Status.System!, other, question, s => status = s, to ?? answer, CancellationToken.None);
        return (status, answer.ToArray());
    }

    private sealed class Answers(Func<string, Stream, CancellationToken, Task> write) : IRemoteRequestHandler
    {
        public int Status { get; init; } = 200;

        public Task HandleAsync(string request, Action<int> setStatus, Stream response, CancellationToken cancellationToken)
        {
            setStatus(Status);
            return write(request, response, cancellationToken);
        }
    }
}
