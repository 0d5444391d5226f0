using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>Node objects that a test makes and deletes; what followers see may be older than what a reading gives.</summary>
internal sealed class NodeObjects : INodeObjects
{
    private ImmutableSortedDictionary<NodeName, NodeObservation> _stored = ImmutableSortedDictionary<NodeName, NodeObservation>.Empty;
    private ImmutableSortedDictionary<NodeName, NodeObservation>? _seen;
    private int _made;

    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether the API answers.</summary>
    public bool IsReachable { get; set; } = true;

    /// <summary>Whether followers hear of what is done.</summary>
    public bool IsHeard { get; set; } = true;

    /// <summary>What the holder has said last of nodes without an agent.</summary>
    public ImmutableSortedDictionary<NodeName, AbsentAgent> Absent { get; private set; } = ImmutableSortedDictionary<NodeName, AbsentAgent>.Empty;

    public string? UidOf(NodeName node) => _stored.GetValueOrDefault(node)?.ObjectUid;

    public void Put(NodeName node, params string[] podCidrs)
    {
        var uid = UidOf(node) ?? string.Create(CultureInfo.InvariantCulture, $"object-{++_made}");
        Become(_stored.SetItem(node, new NodeObservation(node, uid, [.. podCidrs.Select(c => Cidr.Parse(c))])));
    }

    /// <summary>The object comes to name these addresses.</summary>
    public void SetAddresses(NodeName node, params string[] addresses) =>
        Become(_stored.SetItem(node, _stored[node] with { Addresses = [.. addresses.Select(a => IpAddress.Parse(a))] }));

    /// <summary>The object comes to have these labels, each with an empty value.</summary>
    public void SetLabels(NodeName node, params string[] labels) =>
        Become(_stored.SetItem(node, _stored[node] with { Labels = labels.ToImmutableSortedDictionary(l => l, _ => "", StringComparer.Ordinal) }));

    public void Delete(NodeName node) => Become(_stored.Remove(node));

    public ImmutableSortedDictionary<NodeName, NodeObservation>? Snapshot() => _seen;

    public Task<bool?> IsDeletedAsync(NodeName node, string objectUid, CancellationToken cancellationToken) =>
        Task.FromResult<bool?>(IsReachable ? UidOf(node) != objectUid : null);

    public Task<ImmutableSortedDictionary<Cidr, NodeName>?> ReadReportedPodCidrsAsync(CancellationToken cancellationToken) =>
        Task.FromResult<ImmutableSortedDictionary<Cidr, NodeName>?>(ImmutableSortedDictionary<Cidr, NodeName>.Empty);

    public void SetAbsentAgents(ImmutableSortedDictionary<NodeName, AbsentAgent> absent) => Absent = absent;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        DeliverChanges();
        try
        {
            await new ChangeSignal().WaitAsync(0, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            _seen = null;
        }
    }

    public void DeliverChanges()
    {
        _seen = _stored;
        Changed.Raise();
    }

    private void Become(ImmutableSortedDictionary<NodeName, NodeObservation> stored)
    {
        _stored = stored;
        if (IsHeard)
            DeliverChanges();
    }
}
