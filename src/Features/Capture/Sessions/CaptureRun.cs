using System.Text.Json;
using System.Threading.Channels;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Runs one capture on all its nodes, and feeds the file. A node that fails is reported, and the others go on.</summary>
/// <param name="notify">Receives the messages for the user.</param>
internal sealed class CaptureRun(IClusterAccess access, CaptureRequest request, CaptureFile file, TimeProvider time, Action<string> notify)
{
    /// <summary>With batches of 256 KiB, a slow disk or reader holds up the nodes once 16 MiB are waiting.</summary>
    private const int MaxWaitingReports = 64;

    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the first node that is ready waits for the others.</summary>
    private static readonly TimeSpan s_startTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(3);

    /// <summary>How long the nodes get for their last packets. An interrupted command is killed after 10 s.</summary>
    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(15), s_interruptedStopTimeout = TimeSpan.FromSeconds(5);

    private readonly Channel<NodeReport> _reports = Channel.CreateBounded<NodeReport>(MaxWaitingReports);
    private readonly Dictionary<NodeName, NodeProgress> _nodes = [];
    private readonly List<Task> _connections = [];
    private readonly HashSet<IpAddress> _sourceAddresses = [], _targetAddresses = [];
    private readonly List<string> _warnings = [];
    private PlannedCapture _planned = null!;
    private PlannedCapture? _newer;
    private string _sentPlan = "";
    private bool _hasNewAddresses;
    private long? _firstStarted, _began, _ended;

    /// <summary>Called on every tick; it gives a reason to end the capture, or null.</summary>
    public Func<CaptureEndReason?> CheckOutput { get; init; } = () => null;

    /// <summary>From the moment when the nodes were ready, until now or the end.</summary>
    public TimeSpan Duration => _began is { } began ? time.GetElapsedTime(began, _ended ?? time.GetTimestamp()) : TimeSpan.Zero;

    /// <summary>What was not captured, apart from whole nodes.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>The nodes whose packets are needed, but are missing or incomplete.</summary>
    public IEnumerable<UnresponsiveNode> FailedNodes =>
        _nodes.Where(node => node.Value is { IsNeeded: true, Error: not null }).Select(node => new UnresponsiveNode(node.Key, node.Value.Error!));

    /// <summary>Makes the nodes follow a newer plan. Any thread.</summary>
    public void Update(PlannedCapture planned) => Volatile.Write(ref _newer, planned);

    /// <param name="stop">Ends the capture in order.</param>
    /// <exception cref="IOException">The file can't be written.</exception>
    public async Task<CaptureEndReason> RunAsync(PlannedCapture planned, CancellationToken stop)
    {
        using var connected = new CancellationTokenSource();
        try
        {
            Apply(planned, connected.Token);
            CaptureEndReason? reason;
            while ((reason = EndReason(stop)) is null)
            {
                await ReceiveAsync();
                if (Interlocked.Exchange(ref _newer, null) is { } newer)
                    Apply(newer, connected.Token);
                if (_hasNewAddresses)
                    SendPlan();
                foreach (var node in _nodes.Values.Where(IsDueForRetry))
                    Connect(node, connected.Token);
                AnnounceStart();
            }
            await StopAsync(stop);
            return reason.Value;
        }
        finally
        {
            await connected.CancelAsync();
            await Task.WhenAll(_connections).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private CaptureEndReason? EndReason(CancellationToken stop) =>
        stop.IsCancellationRequested ? CaptureEndReason.Stopped
        : file.ReachedLimit ?? CheckOutput() ?? (Duration.TotalSeconds >= request.MaxSeconds ? CaptureEndReason.TimeLimit
        : HasNoNodeLeft() ? CaptureEndReason.Failed
        : null);

    /// <summary>Standby nodes alone are worth waiting for only if no needed node has failed from the start.</summary>
    private bool HasNoNodeLeft() => _nodes.Count > 0 && !_nodes.Values.Any(node => node.WasLost) && (_nodes.Values.All(node => node.HasEnded)
        || (_nodes.Values.Where(node => node.IsNeeded).ToList() is [_, ..] needed && needed.TrueForAll(node => node is { HasEnded: true, HasStarted: false })));

    private void Apply(PlannedCapture planned, CancellationToken connected)
    {
        if (_began is not null && planned.NameAddresses.Except(_targetAddresses).Any())
            Warn("the destination got a new address, and the packets of its first few seconds may be missing");
        // Clients may go on using an address that the name no longer has.
        _targetAddresses.UnionWith(planned.NameAddresses);
        _planned = planned;
        SendPlan();
        foreach (var name in planned.Nodes.Concat(planned.StandbyNodes).Where(name => !_nodes.ContainsKey(name)))
        {
            if (_nodes.Count == CaptureLimits.MaxNodes)
            {
                Warn($"node {name} is not captured: a capture runs on at most {CaptureLimits.MaxNodes} nodes");
                continue;
            }
            Connect(_nodes[name] = new NodeProgress(name), connected);
        }
        foreach (var node in planned.Nodes.Select(_nodes.GetValueOrDefault).OfType<NodeProgress>())
            MarkNeeded(node);
    }

    private bool IsDueForRetry(NodeProgress node) => node is { WasLost: true, HasEnded: true } && time.GetElapsedTime(node.EndedAt) >= s_retryDelay;

    private void Connect(NodeProgress node, CancellationToken connected)
    {
        var capture = new NodeCapture(node.Name, access, time);
        (node.Capture, node.HasStarted, node.HasEnded) = (capture, false, false);
        capture.Send(new ClientMessage(request, CurrentPlan()));
        _connections.RemoveAll(connection => connection.IsCompleted);
        _connections.Add(Task.Run(() => capture.RunAsync(_reports.Writer, connected), connected));
    }

    /// <summary>The agents report a new pod's addresses seconds before the planner finds them.</summary>
    private CapturePlan CurrentPlan() => _planned.Plan with
    {
        Source = _planned.Plan.Source.WithAddresses(_sourceAddresses), Target = _planned.Plan.Target?.WithAddresses(_targetAddresses),
    };

    private void SendPlan()
    {
        _hasNewAddresses = false;
        var message = new ClientMessage(Plan: CurrentPlan());
        var json = JsonSerializer.Serialize(message, CaptureMessageJson.Default.ClientMessage);
        if (json == _sentPlan)
            return;
        _sentPlan = json;
        foreach (var node in _nodes.Values.Where(node => !node.HasEnded))
            node.Capture.Send(message);
    }

    /// <summary>Handles the reports of one tick.</summary>
    private async Task ReceiveAsync()
    {
        using var tick = new CancellationTokenSource(s_tick, time);
        try
        {
            while (true)
            {
                Handle(await _reports.Reader.ReadAsync(tick.Token));
                file.Flush();
            }
        }
        catch (OperationCanceledException)
        {
            file.Flush();
        }
    }

    private void Handle(NodeReport report)
    {
        var (name, node) = (report.From.Node, _nodes[report.From.Node]);
        // A packet that only the first node has would look as if it had been lost.
        if (report.Packets is { } packets && _began is not null)
            file.AddPackets(name, packets);
        if (report.Message is not { } message)
            return;
        if (message.Opened is { } opened)
            AddInterface(node, opened);
        foreach (var drops in message.Drops ?? [])
            file.SetDrops(name, drops);
        if (message.Warning is { } warning)
            Warn($"node {name}: {warning}");
        if (message.IsStarted)
            (node.HasStarted, _firstStarted) = (true, _firstStarted ?? time.GetTimestamp());
        if (message.IsStarted && node is { WasLost: true, IsNeeded: true })
            notify($"node {name} is captured again");
        if (message.Ended is not { } reason)
            return;
        End(node, message.Error);
        node.WasLost |= reason == CaptureEndReason.Disconnected && node.HasStarted;
    }

    private void AddInterface(NodeProgress node, CapturedInterface opened)
    {
        MarkNeeded(node);
        var name = file.AddInterface(node.Name, opened);
        _sourceAddresses.UnionWith(opened.IsSource ? opened.Addresses : []);
        _targetAddresses.UnionWith(opened.IsTarget ? opened.Addresses : []);
        _hasNewAddresses = true;
        if (_began is not null)
            notify($"now also capturing on {name}");
    }

    private void MarkNeeded(NodeProgress node)
    {
        if (node is { IsNeeded: false, Error: { } error })
            notify($"node {node.Name} is not captured: {error}");
        node.IsNeeded = true;
    }

    private void End(NodeProgress node, string? error)
    {
        (node.HasEnded, node.EndedAt, node.Error) = (true, time.GetTimestamp(), node.Error ?? error);
        // The attempts to get a lost node back fail silently.
        if (node.IsNeeded && error is not null && (node.HasStarted || !node.WasLost))
            notify($"node {node.Name} is {(node.HasStarted ? "no longer" : "not")} captured: {error}");
    }

    private void Warn(string warning)
    {
        if (_warnings.Contains(warning))
            return;
        _warnings.Add(warning);
        notify(warning);
    }

    private void AnnounceStart()
    {
        var areAllReady = _nodes.Values.All(node => node.HasStarted || node.HasEnded);
        if (_began is not null || HasNoNodeLeft() || !(areAllReady || (_firstStarted is { } first && time.GetElapsedTime(first) >= s_startTimeout)))
            return;
        _began = time.GetTimestamp();
        var places = file.Interfaces.IsEmpty ? "no interface yet" : DiagnosisText.List(file.Interfaces.Select(known => known.Name));
        notify($"capturing on {places}, for {request.MaxSeconds} s or until Ctrl-C");
    }

    private async Task StopAsync(CancellationToken interrupted)
    {
        var began = time.GetTimestamp();
        _ended = began;
        foreach (var node in _nodes.Values)
            node.Capture.Send(new ClientMessage(Stop: true));
        while (_nodes.Values.Any(node => node is { HasStarted: true, HasEnded: false })
            && time.GetElapsedTime(began) < (interrupted.IsCancellationRequested ? s_interruptedStopTimeout : s_stopTimeout))
        {
            await ReceiveAsync();
        }
        foreach (var node in _nodes.Values.Where(node => !node.HasEnded))
            End(node, node.HasStarted ? "its last packets and counts did not arrive in time" : "its agent did not answer in time");
    }

    private sealed class NodeProgress(NodeName name)
    {
        public NodeName Name => name;

        /// <summary>The newest connection.</summary>
        public NodeCapture Capture { get; set; } = null!;

        /// <summary>False for a standby node that has had nothing to capture.</summary>
        public bool IsNeeded { get; set; }

        public bool HasStarted { get; set; }

        public bool HasEnded { get; set; }

        public long EndedAt { get; set; }

        /// <summary>Whether a running capture has lost its connection, as when the agent restarts. The node is then connected again.</summary>
        public bool WasLost { get; set; }

        /// <summary>The first reason why packets are missing.</summary>
        public string? Error { get; set; }
    }
}
