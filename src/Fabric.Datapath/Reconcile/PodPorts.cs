using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Adds and removes bridge ports for pods' host-side links, for the <see cref="Reconciler"/>. Ports are added concurrently with its passes.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="desired">Gives the newest desired state.</param>
/// <param name="onRestored">Called after ports of running pods were added again.</param>
internal sealed class PodPorts(ISwitch ovs, Func<NodeState> desired, Action<IReadOnlyList<AttachmentId>> onRestored, TimeProvider time)
{
    /// <summary>The longest that a transaction waits for the links of other pods that are being attached.</summary>
    private static readonly TimeSpan MaxWaitForLinks = TimeSpan.FromMilliseconds(100);

    private readonly ChangeSignal _linksChanged = new();
    private readonly HashSet<InterfaceName> _links = [];
    private readonly Dictionary<InterfaceName, string> _refused = [];

    /// <summary>The Interface UUIDs of ports that were removed for a wrong OpenFlow number. Each link gets one more try.</summary>
    private readonly Dictionary<InterfaceName, string> _misnumbered = [];

    /// <summary>Links for which a transaction's wait has timed out. Later transactions do not wait for them.</summary>
    private HashSet<InterfaceName> _timedOut = [];

    private Task _adding = Task.CompletedTask;

    public void OnLinkAdded(InterfaceName name)
    {
        _links.Add(name);
        _linksChanged.Raise();
        _refused.Remove(name);
        _misnumbered.Remove(name);
    }

    public void OnLinkRemoved(InterfaceName name)
    {
        _links.Remove(name);
        _refused.Remove(name);
        _misnumbered.Remove(name);
    }

    /// <summary>Why the port can't be added, or null.</summary>
    public string? RefusalOf(InterfaceName name) => _refused.GetValueOrDefault(name);

    /// <summary>Whether this port is already the replacement of one that got a wrong OpenFlow number.</summary>
    public bool IsReplacement(SwitchPort port) => _misnumbered.TryGetValue(port.Name, out var first) && first != port.InterfaceUuid;

    /// <summary>Tries refused ports again, because the port that had the name may be gone.</summary>
    public void RetryRefused() => _refused.Clear();

    /// <summary>Starts adding the missing ports. <see cref="FinishAddingAsync"/> throws if that fails.</summary>
    public void StartAdding(CancellationToken cancellationToken)
    {
        if (_adding.IsCompletedSuccessfully)
            _adding = AddAsync(cancellationToken);
    }

    public async Task FinishAddingAsync()
    {
        var adding = _adding;
        try
        {
            await adding;
        }
        finally
        {
            // Another task may have been started meanwhile.
            if (ReferenceEquals(_adding, adding))
                _adding = Task.CompletedTask;
        }
    }

    /// <summary>
    /// Removes the ports that are needed neither in <paramref name="state"/>, whose flows are installed, nor in the newest state. Also removes ports
    /// with a wrong OpenFlow number, which the next pass adds again.
    /// </summary>
    /// <remarks>On the kernel datapath, a new port gets the number of another one if that port's interface vanishes in the same moment.</remarks>
    public async Task RemoveStaleAsync(NodeState state, CancellationToken cancellationToken)
    {
        // A port may have been added concurrently, for a state newer than this pass's.
        var newest = desired();
        var misnumbered = ovs.Ports.Values.Where(p => IsMisnumbered(p, newest) && _links.Contains(p.Name) && !IsReplacement(p)).ToList();
        foreach (var port in misnumbered)
            _misnumbered[port.Name] = port.InterfaceUuid;
        var extra = ovs.Ports.Values
            .Where(p => p.Attachment is { } a && !IsDesiredIn(state, a) && !IsDesiredIn(newest, a))
            .Concat(misnumbered)
            .Select(p => p.Name)
            .ToImmutableArray();
        if (extra.Length > 0)
            await ovs.RemovePortsAsync(extra, cancellationToken);
    }

    private async Task AddAsync(CancellationToken cancellationToken)
    {
        var submitted = new HashSet<InterfaceName>();
        // Links that appear while a transaction is under way go into the next one together.
        while (MissingPorts(desired(), submitted).Any())
        {
            await WaitForOtherLinksAsync(cancellationToken);
            var state = desired();
            ImmutableArray<DesiredPort> missing = [.. MissingPorts(state, submitted).Select(p => new DesiredPort(
                p.Request!.HostInterface, p.Request.Attachment, p.OfPort!.Value, p.Request.Mac, p.Request.Pod, PortRecord.Of(p, state).Encode()))];
            if (missing.IsEmpty)
                return;
            submitted.UnionWith(missing.Select(p => p.Name));
            foreach (var (name, reason) in await ovs.AddPortsAsync(missing, cancellationToken))
                _refused[name] = reason;
            var restored = missing.Where(p => state.Ports[p.Attachment].Stage == PortStage.Ready && !_refused.ContainsKey(p.Name)).ToList();
            if (restored.Count > 0)
                onRestored([.. restored.Select(p => p.Attachment)]);
        }
    }

    /// <summary>Waits briefly for other pods' links, to add their ports together: Open vSwitch visits all its ports for each transaction.</summary>
    private async Task WaitForOtherLinksAsync(CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        while (!_timedOut.IsSupersetOf(PendingLinks()))
        {
            if (MaxWaitForLinks - time.GetElapsedTime(began) is { Ticks: > 0 } remaining)
                await _linksChanged.NextAsync(remaining, time, cancellationToken);
            else
                _timedOut = [.. PendingLinks()];
        }
    }

    private IEnumerable<InterfaceName> PendingLinks() => desired().Ports.Values
        .Where(p => p is { Stage: PortStage.Plumbing, OfPort: not null }).Select(p => p.Request!.HostInterface).Where(name => !_links.Contains(name));

    private IEnumerable<PortState> MissingPorts(NodeState state, HashSet<InterfaceName> submitted) => state.Ports.Values
        .Where(p => p.IsDesired && p.OfPort is not null && _links.Contains(p.Request!.HostInterface)
            && !ovs.Ports.ContainsKey(p.Request.HostInterface) && !submitted.Contains(p.Request.HostInterface)
            && !_refused.ContainsKey(p.Request.HostInterface));

    private static bool IsMisnumbered(SwitchPort port, NodeState state) =>
        port is { Attachment: { } attachment, OfPort: { } actual }
        && state.Ports.TryGetValue(attachment, out var desired) && desired is { IsDesired: true, OfPort: { } requested } && actual != requested;

    private static bool IsDesiredIn(NodeState state, AttachmentId attachment) => state.Ports.TryGetValue(attachment, out var port) && port.IsDesired;
}
