using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The lifecycle stage of an attachment (a pod interface).</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PortStage>))]
public enum PortStage
{
    /// <summary>Never attached, or fully detached.</summary>
    Absent,

    /// <summary>Addresses and ofport are being allocated.</summary>
    Requested,

    /// <summary>The veth pair, port and flows are being created.</summary>
    Plumbing,

    /// <summary>The attachment forwards traffic.</summary>
    Ready,

    /// <summary>Its flows, port and pod end are being removed.</summary>
    Unplumbing,

    /// <summary>Removed from the kernel and Open vSwitch. Addresses and ofport are being released.</summary>
    Releasing,
}

/// <summary>A <see cref="Port"/>'s state.</summary>
/// <remarks><c>Attempt</c> grows with each ADD and DEL, so that late results are ignored. <c>IsOrphaned</c>: the pod died without a DEL.</remarks>
/// <param name="Request">The last request; null after detachment.</param>
/// <param name="Assigned">Addresses by pool.</param>
/// <param name="Allocators">
/// The pools and the bridge that may have allocated an address or ofport to this attachment. They are listed as soon as it is requested, because a
/// crash may lose the reply to a successful allocation.
/// </param>
public sealed record PortState(
    PortStage Stage,
    int Attempt,
    PortEvent.AttachmentRequested? Request,
    ImmutableSortedDictionary<PersistenceId, PortEvent.AddressAssigned> Assigned,
    OfPort? OfPort,
    PortEvent.AttachmentReady? Ready,
    [property: JsonPropertyName("holdings")] ImmutableSortedSet<PersistenceId> Allocators,
    int Retries,
    bool IsOrphaned = false)
{
    public static PortState Absent { get; } = new(PortStage.Absent, 0, null,
        ImmutableSortedDictionary<PersistenceId, PortEvent.AddressAssigned>.Empty, null, null,
        ImmutableSortedSet<PersistenceId>.Empty, 0);

    /// <summary>The attachment's addresses, IPv4 first.</summary>
    [JsonIgnore]
    public ImmutableArray<AddressPrefix> Addresses
    {
        get
        {
            if (Request is null)
                return [];
            if (Request.DelegatedAddresses.Length > 0)
                return Request.DelegatedAddresses;
            return [.. Assigned.Values.Select(a => a.Address).OrderBy(a => a.Address)];
        }
    }

    /// <summary>Whether the veth pair, port and flows should exist.</summary>
    [JsonIgnore]
    public bool IsDesired => Stage is PortStage.Plumbing or PortStage.Ready;

    /// <summary>Whether all required addresses and the ofport have been allocated.</summary>
    [JsonIgnore]
    public bool IsFullyAllocated => Request is not null && (OfPort is not null || Request.UserBridge is not null) && Assigned.Count == Request.Pools.Length;

    /// <summary>Applies an event of the port's stream; shared with <see cref="NodeState"/>, so that both see the same port.</summary>
    public PortState Apply(PortEvent e) => e switch
    {
        PortEvent.AttachmentRequested requested => AdvanceIfComplete(Absent with
        {
            Stage = PortStage.Requested,
            Attempt = requested.Attempt,
            Request = requested,
            Allocators = [requested.Bridge, .. requested.Pools],
        }),
        PortEvent.AddressAssigned assigned => AdvanceIfComplete(this with
        {
            Assigned = Assigned.SetItem(assigned.Pool, assigned),
        }),
        PortEvent.OfPortAssigned assigned => AdvanceIfComplete(this with { OfPort = assigned.OfPort }),
        // The Ready property keeps the original MAC, which a repeated ADD returns.
        PortEvent.MacChanged changed => WithRequest(r => r with { Mac = changed.Mac }),
        PortEvent.MtuChanged changed => WithRequest(r => r with { MtuBytes = changed.MtuBytes }),
        PortEvent.LinkRepaired => this,
        PortEvent.AddressesLeased { Lease: var lease } =>
            WithRequest(r => r with { DelegatedAddresses = lease.Addresses, Routes = lease.Routes, Delegated = lease.IpamResult }),
        PortEvent.UserBridgePortChanged changed => WithRequest(r => r with { UserBridge = changed.Port }),
        PortEvent.ChainsChanged changed => WithRequest(r => r with { Chains = changed.Config }),
        PortEvent.AttachmentReady ready => this with { Stage = PortStage.Ready, Ready = ready },
        PortEvent.AttachmentFailed failed => this with { Stage = PortStage.Unplumbing, Attempt = failed.Attempt, Ready = null },
        PortEvent.AttachmentOrphaned => this with { IsOrphaned = true },
        PortEvent.DetachRequested detach => this with { Stage = PortStage.Unplumbing, Attempt = detach.Attempt, Ready = null },
        PortEvent.PortUnplumbed => this with { Stage = PortStage.Releasing, Retries = 0 },
        PortEvent.DetachDelayed delayed => this with { Attempt = delayed.Attempt, Retries = Retries + 1 },
        PortEvent.DetachRetried retried => this with { Attempt = retried.Attempt },
        PortEvent.AllocationReleased released => this with { Allocators = Allocators.Remove(released.Allocator) },
        PortEvent.Detached => Absent with { Attempt = Attempt },
        _ => throw new System.Diagnostics.UnreachableException(e.ToString()),
    };

    /// <summary>Updates the stored request. It may be missing if the journal has dropped that event.</summary>
    private PortState WithRequest(Func<PortEvent.AttachmentRequested, PortEvent.AttachmentRequested> change) =>
        Request is { } request ? this with { Request = change(request) } : this;

    private static PortState AdvanceIfComplete(PortState state) =>
        state.Stage == PortStage.Requested && state.IsFullyAllocated ? state with { Stage = PortStage.Plumbing } : state;
}

/// <summary>
/// A ready attachment as one line of JSON, kept with its port in Open vSwitch. A node that lost its journal rebuilds the attachment from it.
/// </summary>
/// <param name="Network">The virtual network as the node had joined it; null on the default network.</param>
public sealed record PortRecord(
    PortEvent.AttachmentRequested Request, ImmutableArray<PortEvent.AddressAssigned> Assigned, OfPort OfPort,
    NetworkEvent.NetworkJoined? Network = null)
{
    /// <summary>The address pool blocks (CIDRs) that contain its addresses, except each pool's first block; null if there are no others.</summary>
    public ImmutableArray<PoolBlock>? Blocks { get; init; }

    public PoolBlock? BlockOf(PortEvent.AddressAssigned assigned) => Blocks?.FirstOrDefault(block => block.Cidr.Contains(assigned.Address.Address));

    /// <summary>The record of a port whose addresses and ofport are allocated.</summary>
    public static PortRecord Of(PortState port, NodeState state) => new(port.Request!, [.. port.Assigned.Values], port.OfPort!.Value,
        port.Request!.Virtual is { } v ? state.Networks.GetValueOrDefault(v.Network) : null)
    {
        Blocks = port.Assigned.Values.Select(state.AddedBlockOf).OfType<PoolBlock>().ToImmutableArray() is [_, ..] added ? added : null,
    };

    public string Encode() => JsonSerializer.Serialize(this, NodeStateJson.Default.PortRecord);

    /// <returns>Null if this version can't read the text as a record.</returns>
    public static PortRecord? TryDecode(string text)
    {
        try
        {
            return JsonSerializer.Deserialize(text, NodeStateJson.Default.PortRecord);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
