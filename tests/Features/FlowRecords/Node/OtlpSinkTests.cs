using System.Net;
using System.Text;
using Fabric.Agent.Endpoints;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Time.Testing;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class OtlpSinkTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));

    public void Dispose() => _deadline.Dispose();

    [Fact]
    public async Task A_collector_gets_OTLP_logs_and_its_refusal_is_a_failure()
    {
        var (status, requests) = (503, new List<string>());
        await using var collector = await CollectorAsync(AnswerAsync);
        using var sink = SinkTo(collector);
        TrafficRecord[] batch = [.. Enumerable.Repeat(Record(Direct with { Ingress = Denial }), ExportQueue.BatchSize)];

        Assert.Contains("503", (await Assert.ThrowsAnyAsync<IOException>(() => sink.SendAsync(batch, _deadline.Token))).Message, StringComparison.Ordinal);
        status = 200;
        await sink.SendAsync(batch, _deadline.Token);

        Assert.StartsWith("/v1/logs application/x-protobuf", requests[^1], StringComparison.Ordinal);
        Assert.Equal(batch.Length, requests[^1].AsSpan().Count("shop/web-1 -> shop/db-0 tcp/5432 denied"));
        Assert.All((string[])["k8s.node.name", "destination.k8s.pod.name", "NetworkPolicy shop/db"], text => Assert.Contains(text, requests[^1], StringComparison.Ordinal));

        async Task AnswerAsync(HttpContext context)
        {
            requests.Add($"{context.Request.Path} {context.Request.ContentType} {await BodyAsync(context)}");
            context.Response.StatusCode = status;
        }
    }

    [Theory]
    [InlineData(400, "", "3 refused: the collector answers with HTTP status 400")]
    [InlineData(500, "0802120278790a", "3 refused: the collector answers with HTTP status 500: xy")]
    [InlineData(200, "0a06080212027879", "2 refused: the collector has rejected some records: xy")]
    [InlineData(200, "0a0412027879", "sent")]
    [InlineData(200, "ffff", "sent")]
    [InlineData(429, "", "again after 70 s")]
    [InlineData(503, "", "again after 70 s")]
    public async Task A_collectors_answer_means_what_OTLP_specifies(int status, string body, string expected)
    {
        await using var collector = await CollectorAsync(context =>
        {
            (context.Response.StatusCode, context.Response.ContentType, context.Response.Headers.RetryAfter) = (status, "application/x-protobuf", "70");
            return context.Response.Body.WriteAsync(Convert.FromHexString(body)).AsTask();
        });
        using var sink = SinkTo(collector);

        var failure = await Xunit.Record.ExceptionAsync(() => sink.SendAsync([.. Enumerable.Repeat(Record(Direct), 3)], _deadline.Token));

        Assert.Equal(expected, failure switch
        {
            RecordsRefusedException refused => $"{refused.Count} refused: {refused.Message}",
            RetryAfterException retry => $"again after {retry.Delay.TotalSeconds} s",
            _ => failure?.Message ?? "sent",
        });
    }

    [Fact]
    public async Task The_answer_of_a_slow_collector_counts()
    {
        await using var collector = await CollectorAsync(async context =>
        {
            await BodyAsync(context);
            _time.Advance(TimeSpan.FromSeconds(9));
            context.Response.StatusCode = 400;
        });
        using var sink = SinkTo(collector);

        await Assert.ThrowsAsync<RecordsRefusedException>(() => sink.SendAsync([Record(Direct)], _deadline.Token));
    }

    [Fact]
    public async Task A_collector_that_hangs_fails_the_batch_and_does_not_hold_up_the_next()
    {
        var (arrived, requests) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new List<string>());
        await using var collector = await CollectorAsync(async context =>
        {
            requests.Add(await BodyAsync(context));
            if (arrived.TrySetResult())
                await new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        });
        using var sink = SinkTo(collector);

        var first = sink.SendAsync([Record(Direct with { Port = 81 })], _deadline.Token);
        await arrived.Task.WaitAsync(_deadline.Token);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("the collector did not answer within 10 s", (await Assert.ThrowsAsync<IOException>(() => first)).Message);

        await sink.SendAsync([Record(Direct with { Port = 82 })], _deadline.Token);
        Assert.Equal([(1, 0), (0, 1)], requests.Select(body => (body.AsSpan().Count("tcp/81"), body.AsSpan().Count("tcp/82"))));
    }

    [Fact]
    public async Task A_broken_connection_fails_the_batch_without_waiting_for_the_timeout()
    {
        await using var collector = await CollectorAsync(async context =>
        {
            await BodyAsync(context);
            // The connection ends before the announced body.
            context.Response.ContentLength = 100;
            await context.Response.Body.WriteAsync(new byte[1]);
        });
        using var sink = SinkTo(collector);

        await Assert.ThrowsAsync<IOException>(() => sink.SendAsync([Record(Direct)], _deadline.Token));
    }

    [Fact]
    public async Task Each_of_many_batches_is_one_request()
    {
        var counts = new List<int>();
        await using var collector = await CollectorAsync(async context => counts.Add((await BodyAsync(context)).AsSpan().Count("tcp/5432")));
        using var sink = SinkTo(collector);
        int[] sizes = [.. Enumerable.Range(0, 50).Select(number => ExportQueue.BatchSize - number)];

        foreach (var size in sizes)
            await sink.SendAsync([.. Enumerable.Repeat(Record(Direct), size)], _deadline.Token);

        Assert.Equal(sizes, counts);
    }

    private static async Task<string> BodyAsync(HttpContext context)
    {
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize = null;
        using var body = new StreamReader(context.Request.Body, Encoding.Latin1);
        return await body.ReadToEndAsync();
    }

    private Task<HttpSocket> CollectorAsync(RequestDelegate answer) => HttpSocket.ListenAsync(new IPEndPoint(IPAddress.Loopback, 0), answer, _deadline.Token);

    private OtlpSink SinkTo(HttpSocket collector) => new(FlowExportTarget.Parse(collector.Address).Url, A, _time);
}
