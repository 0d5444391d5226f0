using Fabric.Datapath.Pipeline;
using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Simulation;

/// <summary>The bridge as far as DNS answers go: the lease, the addresses' flows, and a connection whose agent may die between any two messages.</summary>
/// <param name="delivered">Gets each frame that reaches a pod's port, and whether the agent has released it.</param>
internal sealed class DnsBridge(SimulationRun run, Action<uint, ReadOnlyMemory<byte>, bool> delivered)
{
    private readonly Dictionary<FlowKey, Flow> _flows = [];
    private Channel? _channel;
    private TimeSpan _leaseEnd;

    /// <summary>The probability that the agent is killed before one of its messages takes effect.</summary>
    public double CrashRate { get; set; }

    public IEnumerable<(IpAddress Source, IpAddress Target)> Allowed =>
        _flows.Keys.Select(key => AddressFlows.ParseMatch(key.Match)!.Value).Where(flow => flow.IsValid).Select(flow => (flow.Source, flow.Target));

    /// <summary>The port and the seconds of each throttle, in their order.</summary>
    public List<(uint Port, int Seconds)> Throttles { get; } = [];

    public bool IsHolding => run.Loop.Now < _leaseEnd;

    public bool IsConnected => _channel is { IsAlive: true };

    public DnsConnector ConnectorOf(SimulatedProcess process) =>
        (_, received, _) => Task.FromResult<IDnsChannel>(_channel = new Channel(this, run, process, received));

    /// <summary>An answer arrives for a pod.</summary>
    public void Forward(uint port, byte[] frame, bool isTrusted)
    {
        var isHeld = IsHolding && isTrusted;
        if (!isHeld)
            delivered(port, frame, false);

        var metadata = Match.Any.Reg(RegisterLayout.OutPort, port).Reg(DnsLayout.IsHeld, isHeld ? 1u : 0);
        _channel?.Receive(new PacketIn((byte)DnsLayout.AnswerTable, 0, metadata) { Frame = frame, Length = frame.Length });
    }

    private void AddThrottle(Flow flow)
    {
        if (flow is { Table: (byte)DnsLayout.AnswerTable, Actions: [ControllerAction toAgent] })
            Throttles.Add((DnsFlows.PortOfAnswerMeter(toAgent.MeterId)!.Value, flow.HardTimeout));
    }

    private void Apply(FlowMod change)
    {
        if (change == DnsFlows.EndLease)
            _leaseEnd = default;
        else if (DnsFlows.IsTemporary(change.Flow))
            AddThrottle(change.Flow);
        else if (change.Command == FlowModCommand.Add)
            _flows[change.Flow.Key] = change.Flow;
        else
            _flows.Remove(change.Flow.Key);
    }

    private void Apply(PacketOut packet)
    {
        if (packet.Actions is [LearnAction lease, ..])
            _leaseEnd = run.Loop.Now + TimeSpan.FromSeconds(lease.HardTimeout);
        else
            delivered(((OutputAction)packet.Actions[0]).Port.Value, packet.Frame, true);
    }

    private sealed class Channel(DnsBridge bridge, SimulationRun run, SimulatedProcess process, Action<PacketIn> received) : IDnsChannel
    {
        private readonly Queue<PacketIn> _inFlight = [];

        public bool IsAlive => process.IsAlive;

        /// <summary>A connection keeps the packets' order, while the loop runs simultaneous work in any order.</summary>
        public void Receive(PacketIn packet)
        {
            _inFlight.Enqueue(packet);
            process.Post(_ => received(_inFlight.Dequeue()), null);
        }

        public async Task<IReadOnlyList<Flow>> DumpAsync(CancellationToken cancellationToken)
        {
            await PassAsync();
            return [.. bridge._flows.Values];
        }

        public async Task SendAsync(IReadOnlyList<FlowMod> changes, IReadOnlyList<PacketOut> packets, CancellationToken cancellationToken)
        {
            await PassAsync();
            foreach (var change in changes.TakeWhile(_ => Survives()))
                bridge.Apply(change);
            foreach (var packet in packets.TakeWhile(packet => packet.Actions is [LearnAction, ..] ? process.IsAlive : Survives()))
                bridge.Apply(packet);

            // This crash comes after the release, and before the journal has the answer.
            _ = changes.Count > 0 && Survives();
            await PassAsync();
        }

        public Task<IReadOnlyList<MeterStatistics>> ReadMetersAsync(CancellationToken cancellationToken) => Task.FromResult<IReadOnlyList<MeterStatistics>>([]);

        public Task DrainAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public ValueTask DisposeAsync() => default;

        private bool Survives()
        {
            if (process.IsAlive && run.Random.Chance(bridge.CrashRate))
                process.Crash();
            return process.IsAlive;
        }

        private Task PassAsync() => Task.Delay(TimeSpan.FromMilliseconds(run.Random.Between(1, 3)), process.Time);
    }
}
