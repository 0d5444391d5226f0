using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Threading.Channels;
using Fabric.Capture;
using Fabric.Capture.Agent;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.Capture;

/// <summary>How a capture begins and ends on a node, whatever the command does.</summary>
[Trait("Feature", "capture")]
public sealed class CaptureSessionTests : IDisposable, ICapturingNode
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(1);
    private static readonly CaptureRequest s_request = new("5f0c2c1e", "alice", "namespace shop", HasPayload: false, 5, CaptureLimits.DefaultBytes);
    private static readonly CapturePlan s_plan = new(new CaptureEnd(new PodSelector("shop", [], [], SelectsAll: true), [], []), null, [], null, [], false, []);

    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<CaptureEvent> _journal = [];
    private readonly Channel<CapturePlan> _selections = Channel.CreateUnbounded<CapturePlan>();
    private readonly NetworkStream _connection;
    private readonly CaptureChannel _channel;
    private readonly Task _session;
    private readonly TaskCompletionSource _endIsJournalled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string? _journalFault;
    private bool _journalHangs, _hasUsedThreadPool;

    public CaptureSessionTests()
    {
        var address = new UnixDomainSocketEndPoint($"\0fab-t-{Guid.NewGuid():N}");
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(address);
        listener.Listen();
        var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        client.Connect(address);
        _connection = new NetworkStream(client, ownsSocket: true);
        _channel = new CaptureChannel(_connection);
        var accepted = listener.Accept();
        _session = Task.Run(async () =>
        {
            await using var stream = new NetworkStream(accepted, ownsSocket: true);
            await new CaptureSession(new CaptureChannel(stream), this, _time, NullLogger<CaptureSession>.Instance).RunAsync(CancellationToken.None);
        }).WaitAsync(s_deadline);
    }

    object ICapturingNode.PodsVersion => this;

    Task<List<WantedTap>> ICapturingNode.SelectAsync(CapturePlan plan)
    {
        Assert.IsType<CaptureStarted>(Assert.Single(_journal));
        _hasUsedThreadPool |= Thread.CurrentThread.IsThreadPoolThread;
        _selections.Writer.TryWrite(plan);
        return Task.FromResult<List<WantedTap>>([]);
    }

    Task<string?> ICapturingNode.JournalAsync(CaptureEvent e)
    {
        if (_journalFault is null)
            _journal.Enqueue(e);
        if (e is CaptureEnded)
            _endIsJournalled.SetResult();
        return _journalHangs ? new TaskCompletionSource<string?>().Task : Task.FromResult(_journalFault);
    }

    public void Dispose() => _connection.Dispose();

    [Fact]
    public async Task It_follows_a_new_plan_and_ends_when_it_is_told_to()
    {
        await StartAsync();
        await SendAsync(new ClientMessage(Plan: s_plan with { Ports = [53] }));
        while ((await _selections.Reader.ReadAsync().AsTask().WaitAsync(s_deadline)).Ports is not [53])
        {
        }
        await SendAsync(new ClientMessage(Stop: true));

        Assert.Equal(CaptureEndReason.Stopped, (await ReceiveAsync()).Ended);
        await MustEndAsync(CaptureEndReason.Stopped, hangsUp: true);
    }

    [Fact]
    public async Task It_waits_for_packets_outside_the_thread_pool()
    {
        await StartAsync();
        await MustEndAsync(CaptureEndReason.Disconnected, hangsUp: true);

        Assert.False(_hasUsedThreadPool);
    }

    [Fact]
    public async Task The_command_learns_of_the_end_even_if_the_journal_hangs()
    {
        await StartAsync();
        _journalHangs = true;
        await SendAsync(new ClientMessage(Stop: true));
        await _endIsJournalled.Task.WaitAsync(s_deadline);
        _time.Advance(TimeSpan.FromSeconds(3));

        Assert.Equal(CaptureEndReason.Stopped, (await ReceiveAsync()).Ended);
    }

    [Fact]
    public async Task It_ends_with_its_connection()
    {
        await StartAsync();

        await MustEndAsync(CaptureEndReason.Disconnected, hangsUp: true);
    }

    [Fact]
    public async Task It_ends_when_the_command_is_silent()
    {
        await StartAsync(s_request with { MaxSeconds = 3600 });
        _time.Advance(CaptureLimits.ClientTimeout);

        await MustEndAsync(CaptureEndReason.Disconnected, hangsUp: false);
    }

    [Fact]
    public async Task It_ends_after_its_duration_even_if_the_command_does_not_stop_it()
    {
        await StartAsync();
        _time.Advance(TimeSpan.FromSeconds(s_request.MaxSeconds + 10));

        Assert.Equal(CaptureEndReason.TimeLimit, (await ReceiveAsync()).Ended);
        await MustEndAsync(CaptureEndReason.TimeLimit, hangsUp: true);
    }

    [Theory]
    [InlineData(60, 1 << 20, "the disk is full", "the journal can't be written: the disk is full")]
    [InlineData(86_401, 1 << 20, null, "86401 s is not a permitted duration")]
    [InlineData(60, long.MaxValue, null, "is not a permitted size")]
    public async Task Nothing_is_captured_beyond_the_limits_or_without_a_record(int seconds, long bytes, string? journalFault, string error)
    {
        _journalFault = journalFault;
        await SendAsync(new ClientMessage(s_request with { MaxSeconds = seconds, MaxBytes = bytes }, s_plan));

        Assert.Contains(error, (await ReceiveAsync()).Error, StringComparison.Ordinal);
        Assert.False(_selections.Reader.TryPeek(out _));
        Assert.Empty(_journal);
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\n\r\n")]
    [InlineData("M\u0002\0\0\0{}")]
    [InlineData("M\u0001\0\0\0{")]
    public async Task Another_protocol_only_closes_the_connection(string sent)
    {
        await _connection.WriteAsync(System.Text.Encoding.ASCII.GetBytes(sent));

        await _session;
        Assert.Empty(_journal);
    }

    private async Task StartAsync(CaptureRequest? request = null)
    {
        await SendAsync(new ClientMessage(request ?? s_request, s_plan));
        Assert.True((await ReceiveAsync()).IsStarted);
    }

    private Task SendAsync(ClientMessage message) => _channel.WriteAsync(message, CaptureMessageJson.Default.ClientMessage, CancellationToken.None);

    private async Task<AgentMessage> ReceiveAsync() =>
        (await _channel.ReadAsync(CaptureMessageJson.Default.AgentMessage, CancellationToken.None).WaitAsync(s_deadline)).Message!;

    private async Task MustEndAsync(CaptureEndReason reason, bool hangsUp)
    {
        if (hangsUp)
            await _connection.DisposeAsync();
        await _session;
        Assert.Equal(reason, Assert.Single(_journal.OfType<CaptureEnded>()).Reason);
    }
}
