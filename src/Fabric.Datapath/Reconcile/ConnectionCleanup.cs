using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>Flushes the connections that an address's next owner would inherit, and those that a changed OpenFlow group has made stale.</summary>
/// <remarks>
/// A flush scans the whole conntrack table, so it runs concurrently with the reconciler's passes. Requests that arrive meanwhile are batched into the
/// next flush. Lives on the event loop.
/// </remarks>
/// <param name="onFlushed">Called when a flush has ended, so that the reconciler can start the next flush.</param>
internal sealed class ConnectionCleanup(ISwitch ovs, FlowPlan plan, Action onFlushed)
{
    private readonly HashSet<(AttachmentId, int)> _flushed = [];
    private readonly List<CtFlush> _stale = [];
    private bool _isRunning;
    private ExceptionDispatchInfo? _failure;

    public bool HasFlushed(PortState port) => _flushed.Contains(KeyOf(port));

    public void Add(IEnumerable<CtFlush> stale) => _stale.AddRange(stale);

    /// <summary>Begins a flush unless one is running.</summary>
    /// <param name="state">A state whose flows are on the bridge, so that no packet creates the connections again.</param>
    /// <exception cref="SwitchException">The last flush has failed. The next call repeats it.</exception>
    public void StartFlush(BridgeEvent.BridgeConfigured bridge, NodeState state, CancellationToken cancellationToken)
    {
        if (_failure is { } failure)
        {
            _failure = null;
            failure.Throw();
        }
        if (_isRunning)
            return;
        _flushed.RemoveWhere(f => !state.Ports.ContainsKey(f.Item1));
        PortState[] ports = [.. state.Ports.Values.Where(p => p.Stage == PortStage.Unplumbing && !HasFlushed(p))];
        if (ports.Length > 0 || _stale.Count > 0)
            _ = FlushAsync(ports, [.. ports.SelectMany(port => AddressesOf(port, bridge, state))], cancellationToken);
    }

    private async Task FlushAsync(PortState[] ports, ImmutableArray<ZonedAddress> addresses, CancellationToken cancellationToken)
    {
        _isRunning = true;
        try
        {
            ImmutableArray<CtFlush> stale = [.. _stale];
            if (!stale.IsEmpty)
                await ovs.FlushConnectionsAsync(stale, cancellationToken);
            _stale.RemoveRange(0, stale.Length);
            if (!addresses.IsEmpty)
                await ovs.FlushConnectionsAsync(addresses, cancellationToken);
            _flushed.UnionWith(ports.Select(KeyOf));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The port stays in the journal, so its connections are flushed after the agent restarts.
            return;
        }
        catch (Exception e)
        {
            // This task is not awaited, so the reconciler gets the exception with its next call.
            _failure = ExceptionDispatchInfo.Capture(e);
        }
        _isRunning = false;
        onFlushed();
    }

    private IEnumerable<ZonedAddress> AddressesOf(PortState port, BridgeEvent.BridgeConfigured bridge, NodeState state)
    {
        // A port whose network the node has left has no zone. Its connections were flushed before the node left.
        if (state.ZoneOf(port, bridge) is not { } networkZone)
            return [];
        int[] zones = [networkZone, .. networkZone == bridge.ConntrackZone ? plan.Sources.SelectMany(source => source.ConntrackZones) : []];
        return zones.SelectMany(_ => port.Addresses, (zone, address) => new ZonedAddress((ushort)zone, address.Address));
    }

    private static (AttachmentId, int) KeyOf(PortState port) => (port.Request!.Attachment, port.Request.Attempt);
}
