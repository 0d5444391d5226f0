using Fabric.Linux;
using Fabric.Linux.Netlink;
using Microsoft.Extensions.Logging;

namespace Fabric.Capture.Agent;

/// <summary>One capture on this node. It is journalled before the first packet is read, and ends with its limits or its connection.</summary>
/// <remarks>It runs off the event loop. While the command reads slowly, the kernel drops and counts packets, so the agent's memory does not grow.</remarks>
internal sealed class CaptureSession(CaptureChannel channel, ICapturingNode node, TimeProvider time, ILogger<CaptureSession> log)
{
    private const int MaxTextLength = 1024;

    /// <summary>Also the time after which a new pod is noticed.</summary>
    private static readonly TimeSpan s_pollTimeout = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan s_flushInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Finds changed labels and the node's new interfaces.</summary>
    private static readonly TimeSpan s_selectInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The command's clock starts when the other nodes are ready too, and the last packets need time to reach it.</summary>
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(10);

    /// <summary>The command waits for the last message meanwhile, and must not give up first.</summary>
    private static readonly TimeSpan s_journalTimeout = TimeSpan.FromSeconds(3);

    private volatile CapturePlan? _plan;
    private volatile bool _isStopRequested;
    private long _sentBytes;

    /// <param name="aborted">Cancelled when the connection is lost or the agent stops.</param>
    public async Task RunAsync(CancellationToken aborted)
    {
        if (await ReadMessageAsync(aborted) is not { Request: { } request, Plan: { } plan })
            return;
        _plan = plan;
        using var connected = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        var listening = ListenAsync(connected);
        try
        {
            var last = (Validate(request) ?? await JournalStartAsync(request, connected.Token)) is { } refusal
                ? new AgentMessage(Ended: CaptureEndReason.Failed, Error: refusal)
                : await CaptureAndJournalAsync(request, connected.Token);
            if (last.Ended == CaptureEndReason.Disconnected)
                return;
            await channel.WriteAsync(last, CaptureMessageJson.Default.AgentMessage, connected.Token).WaitAsync(s_grace, time, connected.Token);
            // kubectl exec may lose the end of the output if this side closes first.
            await listening.WaitAsync(s_grace, time, aborted);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or TimeoutException)
        {
            // The command is gone, and the capture has ended.
        }
        finally
        {
            await connected.CancelAsync();
            await listening;
        }
    }

    private static string? Validate(CaptureRequest request) =>
        request.MaxSeconds <= 0 || request.MaxSeconds > CaptureLimits.MaxDuration.TotalSeconds ? $"{request.MaxSeconds} s is not a permitted duration"
        : request.MaxBytes is < CaptureLimits.MinBytes or > CaptureLimits.MaxBytes ? $"{request.MaxBytes} bytes is not a permitted size"
        : request.Id.Length + request.User.Length + request.Subject.Length > MaxTextLength ? $"its description exceeds {MaxTextLength} characters"
        : null;

    /// <returns>Null on success; otherwise why the capture must not begin.</returns>
    private async Task<string?> JournalStartAsync(CaptureRequest request, CancellationToken cancellationToken)
    {
        var started = new CaptureStarted(request.Id, request.User, request.Subject, request.HasPayload, request.MaxSeconds, request.MaxBytes);
        if (await node.JournalAsync(started).WaitAsync(cancellationToken) is { } fault)
            return $"a capture must be journalled, and the journal can't be written: {fault}";
        log.LogInformation("{Capture}", started.Summarize());
        return null;
    }

    /// <returns>The last message for the command.</returns>
    private async Task<AgentMessage> CaptureAndJournalAsync(CaptureRequest request, CancellationToken connected)
    {
        var timeLimit = TimeSpan.FromSeconds(request.MaxSeconds) + s_grace;
        // Ends a capture whose command sends heartbeats, but reads nothing.
        using var overdue = new CancellationTokenSource(timeLimit + s_grace, time);
        using var running = CancellationTokenSource.CreateLinkedTokenSource(connected, overdue.Token);
        var taps = new TapSet(request.HasPayload);
        AgentMessage last;
        try
        {
            var capturing = Task.Factory.StartNew(
                () => Capture(taps, timeLimit, request.MaxBytes, running.Token), running.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            last = new AgentMessage(Ended: await capturing);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            last = new AgentMessage(Ended: CaptureEndReason.Disconnected);
        }
        catch (Exception e) when (e is SystemCallException or NetlinkException)
        {
            last = new AgentMessage(Ended: CaptureEndReason.Failed, Error: e.Message);
        }
        finally
        {
            taps.Dispose();
        }
        var ended = new CaptureEnded(request.Id, last.Ended!.Value, [.. taps.Pods.Take(CaptureLimits.MaxInterfacesPerNode)], taps.Packets, taps.Dropped);
        log.LogInformation("{Capture}", ended.Summarize());
        if (await JournalEndAsync(ended) is { } fault)
            log.LogWarning("the end of capture {Id} can't be journalled: {Reason}", request.Id, fault);
        return last;
    }

    /// <returns>Null on success; otherwise why the event may be missing.</returns>
    private async Task<string?> JournalEndAsync(CaptureEnded ended)
    {
        using var overdue = new CancellationTokenSource(s_journalTimeout, time);
        try
        {
            return await node.JournalAsync(ended).WaitAsync(overdue.Token);
        }
        catch (OperationCanceledException)
        {
            return $"the journal did not answer within {s_journalTimeout.TotalSeconds} s";
        }
    }

    /// <summary>Blocks its thread, which must not be the thread pool's: on a small node, a few captures would take all of those.</summary>
    private CaptureEndReason Capture(TapSet taps, TimeSpan timeLimit, long maxBytes, CancellationToken cancellationToken)
    {
        var selection = Select();
        taps.Update(selection.Taps.WaitAsync(cancellationToken).GetAwaiter().GetResult(), filtersChanged: false);
        taps.Outbox.Enqueue((new AgentMessage(IsStarted: true), null));
        var (began, flushed, appliedPlan, isApplied) = (time.GetTimestamp(), time.GetTimestamp(), selection.Plan, true);
        while (!_isStopRequested && _sentBytes < maxBytes && time.GetElapsedTime(began) < timeLimit)
        {
            cancellationToken.ThrowIfCancellationRequested();
            // The selection is not awaited, so that packets are read while the event loop is busy.
            if (isApplied && IsStale(selection))
                (selection, isApplied) = (Select(), false);
            if (!isApplied && selection.Taps.IsCompleted)
            {
                taps.Update(selection.Taps.GetAwaiter().GetResult(), !ReferenceEquals(selection.Plan, appliedPlan));
                (appliedPlan, isApplied) = (selection.Plan, true);
            }
            Send(taps, cancellationToken);
            taps.Read(s_pollTimeout);
            if (time.GetElapsedTime(flushed) >= s_flushInterval)
            {
                taps.Flush();
                flushed = time.GetTimestamp();
            }
        }
        var reason = _isStopRequested ? CaptureEndReason.Stopped : _sentBytes >= maxBytes ? CaptureEndReason.SizeLimit : CaptureEndReason.TimeLimit;
        taps.Update([], filtersChanged: false);
        do
            Send(taps, cancellationToken);
        while (taps.ReadStopped());
        return reason;
    }

    private Selection Select()
    {
        var plan = _plan!;
        return new Selection(plan, node.PodsVersion, time.GetTimestamp(), node.SelectAsync(plan));
    }

    private bool IsStale(Selection selection) => !ReferenceEquals(selection.Plan, _plan) || !ReferenceEquals(selection.PodsVersion, node.PodsVersion)
        || time.GetElapsedTime(selection.Timestamp) >= s_selectInterval;

    private void Send(TapSet taps, CancellationToken cancellationToken)
    {
        while (taps.Outbox.TryDequeue(out var next))
        {
            _sentBytes += next.Packets?.Length ?? 0;
            var sending = next.Message is { } message
                ? channel.WriteAsync(message, CaptureMessageJson.Default.AgentMessage, cancellationToken)
                : channel.WritePacketsAsync(next.Packets, cancellationToken);
            sending.GetAwaiter().GetResult();
        }
    }

    /// <summary>Follows the command's messages, and cancels the source when the command is gone.</summary>
    private async Task ListenAsync(CancellationTokenSource connected)
    {
        while (await ReadMessageAsync(connected.Token) is { } message)
        {
            _plan = message.Plan ?? _plan;
            _isStopRequested |= message.Stop;
        }
        await connected.CancelAsync();
    }

    /// <returns>Null if the connection has ended or is silent.</returns>
    private async Task<ClientMessage?> ReadMessageAsync(CancellationToken cancellationToken)
    {
        using var silence = new CancellationTokenSource(CaptureLimits.ClientTimeout, time);
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, silence.Token);
        try
        {
            return (await channel.ReadAsync(CaptureMessageJson.Default.ClientMessage, reading.Token)).Message;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>The interfaces for a plan and a state of the pods.</summary>
    private sealed record Selection(CapturePlan Plan, object PodsVersion, long Timestamp, Task<List<WantedTap>> Taps);
}
