using System.Collections.Immutable;
using Fabric.Agent.CniSpec;
using Fabric.Messages;

namespace Fabric.Agent.CniServer;

/// <summary>Lets a feature give pods on the default network addresses outside the node's pod CIDRs. Used on the event loop.</summary>
public interface IPodAddressSource
{
    /// <summary>Called for each interface on Fabric's bridge, before its attachment is journalled.</summary>
    /// <param name="desired">The attachment as it would be without the feature.</param>
    /// <returns>Both null to leave the attachment unchanged.</returns>
    ValueTask<(AddressGrant? Grant, CniError? Error)> GrantAsync(
        CniRequest request, PortEvent.AttachmentRequested desired, CancellationToken cancellationToken);

    /// <summary>Called when the ADD has succeeded or failed.</summary>
    void OnAddCompleted(AttachmentId attachment);
}

/// <summary>The pools and addresses that a feature has chosen for a pod's interface.</summary>
/// <param name="Pools">At most one of each IP family.</param>
/// <param name="Addresses">The addresses to request from them; empty for any.</param>
/// <param name="Mac">Used unless the pod asks for another.</param>
public sealed record AddressGrant(ImmutableArray<PersistenceId> Pools, ImmutableArray<IpAddress> Addresses, MacAddress? Mac = null);
