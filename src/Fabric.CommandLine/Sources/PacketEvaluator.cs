using System.Collections.Immutable;
using Fabric.History;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Unixctl;

namespace Fabric.CommandLine.Sources;

/// <summary>Traces a packet through OpenFlow tables: with the running Open vSwitch, with a temporary one, or in this process.</summary>
public sealed class PacketEvaluator : IAsyncDisposable
{
    private readonly IPacketTracer _tracer;
    private readonly ScratchSwitch? _scratch;

    /// <summary>The local node and its Open vSwitch run directory; null if the query is about the past.</summary>
    private readonly (NodeName Node, string RunDirectory)? _liveSwitch;

    private PacketEvaluator(string name, IPacketTracer tracer, ScratchSwitch? scratch, (NodeName Node, string RunDirectory)? live = null) =>
        (Name, _tracer, _scratch, _liveSwitch) = (name, tracer, scratch, live);

    public string Name { get; }

    /// <summary>Uses the local Open vSwitch for the local node, and evaluates other nodes' flows in this process.</summary>
    /// <exception cref="CommandException">Open vSwitch is not running.</exception>
    public static PacketEvaluator ForLiveSwitch(NodeName local, string runDir)
    {
        try
        {
            return new PacketEvaluator("this machine's Open vSwitch", new SwitchTracer(local, UnixctlClient.Find(runDir), new RecordedTracer()), null,
                (local, runDir));
        }
        catch (UnixctlException e)
        {
            throw new CommandException(ExitCode.Unreachable,
                [e.Message, "Set its run directory with --ovs-run-dir, or use --at -1s to trace the flows recorded in the journal"], e);
        }
    }

    /// <summary>Evaluates recorded flows in this process, without a startup delay.</summary>
    public static PacketEvaluator ForRecordedFlows() => new("Fabric's own evaluation of the flows of that time", new RecordedTracer(), null);

    /// <summary>Starts a private Open vSwitch. On a host without one, Fabric evaluates the same flows itself.</summary>
    /// <param name="warn">Receives the reason for that fallback.</param>
    public static async Task<PacketEvaluator> StartScratchSwitchAsync(Action<string> warn, CancellationToken cancellationToken)
    {
        var folder = Directory.CreateTempSubdirectory("fabric-").FullName;
        try
        {
            var scratch = await ScratchSwitch.StartAsync(folder, TimeProvider.System, cancellationToken);
            return new PacketEvaluator("an Open vSwitch with the flows of that time", new ScratchTracer(scratch), scratch);
        }
        catch (ScratchSwitchException e)
        {
            warn(e.IsNotInstalled
                ? "fabric: Open vSwitch's programs are not available to this command, so it evaluates the flows itself"
                : $"fabric: {e.Message}; the flows are evaluated without Open vSwitch");
            if (Directory.Exists(folder))
                Directory.Delete(folder, recursive: true);
            return ForRecordedFlows();
        }
    }

    /// <exception cref="CommandException">Open vSwitch could not answer.</exception>
    public async Task<Exchange> TraceAsync(ImmutableArray<PastNode> nodes, PacketQuery query, CancellationToken cancellationToken)
    {
        try
        {
            return await new ExchangeSimulator(_tracer).SimulateAsync(await WithConntrackAsync(nodes, cancellationToken), query, cancellationToken);
        }
        catch (Exception e) when (e is UnixctlException or ScratchSwitchException or Ovs.OpenFlow.OpenFlowException)
        {
            throw new CommandException(ExitCode.Failure, $"{Name} could not trace the packet: {e.Message}", e);
        }
    }

    private async Task<ImmutableArray<PastNode>> WithConntrackAsync(ImmutableArray<PastNode> nodes, CancellationToken cancellationToken) =>
        _liveSwitch is { } live && nodes.FirstOrDefault(n => n.Name == live.Node) is { } local
            ? nodes.Replace(local, local with { Conntrack = await ConntrackLoad.ReadAsync(local.State, live.RunDirectory, Sysctl.Proc, cancellationToken) })
            : nodes;

    public async ValueTask DisposeAsync()
    {
        if (_scratch is not null)
            await _scratch.DisposeAsync();
    }
}
