using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Fabric.Actors;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>The difference between the flows on the bridge and the desired ones.</summary>
/// <param name="Foreign">On the bridge, but not desired in this form.</param>
/// <param name="Missing">Desired, but not on the bridge in this form.</param>
/// <param name="ToRemove">What must be deleted: foreign flows whose key no desired flow replaces.</param>
public sealed record FlowComparison(
    ImmutableArray<PlannedFlow> Foreign, ImmutableArray<PlannedFlow> Missing, ImmutableArray<Flow> ToRemove)
{
    private const int MaxListed = 20;

    public bool IsEqual => Foreign.IsEmpty && Missing.IsEmpty;

    public static FlowComparison Of(ImmutableArray<Flow> actual, ImmutableArray<PlannedFlow> desired)
    {
        var byText = desired.ToDictionary(f => f.Text.Id);
        var installed = new HashSet<long>();
        var foreign = ImmutableArray.CreateBuilder<PlannedFlow>();
        foreach (var flow in actual)
        {
            var planned = PlannedFlow.Of(flow);
            if (byText.ContainsKey(planned.Text.Id))
                installed.Add(planned.Text.Id);
            else
                foreign.Add(planned);
        }
        var missing = desired.Where(f => !installed.Contains(f.Text.Id)).ToImmutableArray();
        var replaced = missing.Select(f => f.Flow.Key).ToHashSet();
        return new FlowComparison(
            foreign.ToImmutable(), missing, [.. foreign.Select(f => f.Flow).Where(f => !replaced.Contains(f.Key))]);
    }

    /// <param name="repairedAt">When the repair was sent; null if there was none.</param>
    public FlowEvent.DriftFound ToDrift(DateTimeOffset? repairedAt) => new(
        Foreign.Length, [.. Foreign.Take(MaxListed).Select(f => f.Text.Text)],
        Missing.Length, [.. Missing.Take(MaxListed).Select(f => f.Text.Text)], repairedAt is not null, repairedAt);

    /// <summary>SHA-256 over the sorted ids of the flows' interned texts, in hexadecimal.</summary>
    public static string Digest(ImmutableSortedSet<long> ids)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Span<byte> bytes = stackalloc byte[8];
        foreach (var id in ids)
        {
            BinaryPrimitives.WriteInt64BigEndian(bytes, id);
            hash.AppendData(bytes);
        }
        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }
}

/// <summary>A flow and its interned text, which identifies it in the journal.</summary>
public sealed record PlannedFlow(Flow Flow, InternedText Text)
{
    public static PlannedFlow Of(Flow flow) => new(flow, InternedText.Of(flow.ToString()));
}

/// <summary>The difference between the programmed flows and a plan.</summary>
/// <param name="Owners">The entities, such as ports and tunnels, whose flows may have changed.</param>
/// <param name="Plan">All desired flows, by owner.</param>
public sealed record FlowChange(
    ImmutableArray<PlannedFlow> Removed,
    ImmutableArray<PlannedFlow> Added,
    ImmutableArray<PersistenceId> Owners,
    ImmutableSortedDictionary<PersistenceId, ImmutableArray<PlannedFlow>> Plan)
{
    public bool IsEmpty => Removed.IsEmpty && Added.IsEmpty;
}
